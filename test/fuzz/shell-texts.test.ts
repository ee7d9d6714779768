import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect } from 'vitest';
import { readFlanneldEnvironment } from '../../src/core/flannel/flanneld-environment.ts';
import { quoteShellWord } from '../../src/util/shell-quote.ts';
import { malformed } from './malformed.ts';
import { fuzz } from './runs.ts';

const ENVIRONMENTS = [
  'FLANNELD_ETCD_ENDPOINTS=https://10.1.10.1:2379,https://10.1.10.2:2379\nFLANNELD_ETCD_PREFIX=/x\n',
  'FLANNEL_ETCD="http://127.0.0.1:2379"\nFLANNEL_ETCD_KEY="/atomic.io/network"\n',
  "export FLANNEL_OPTIONS='--etcd-endpoints=https://a:2379 -etcd-prefix /y'\n# comment\n",
  'DAEMON_ARGS="-etcd-cafile=/a\\ b -etcd-password=\'x\' \\\n --etcd-username u"\n',
];

const lines = fc.oneof(
  malformed(ENVIRONMENTS),
  fc
    .array(
      fc.constantFrom(
        'FLANNEL_OPTIONS=',
        '"',
        "'",
        '\\',
        '\n',
        ' ',
        'x',
        '$',
        '#',
        '--etcd-prefix=',
      ),
      { maxLength: 400 },
    )
    .map((parts) => parts.join('')),
);

/** Names that a user might choose. NUL is excluded, because an argument cannot contain it. */
const words = fc
  .string({
    unit: fc.oneof(
      fc.constantFrom(...` \t\n\r'"\\$!=-7é\u00a0\u200b`),
      fc.string({ unit: 'binary' }),
    ),
  })
  .filter((word) => !word.includes('\0'));

describe('text that shells and systemd read', () => {
  fuzz('survives shell quoting unchanged', words, 100, (word) => {
    const script = `printf %s ${quoteShellWord(word)}`;
    // Node.js passes a socket as standard input, which can make bash run the user's ~/.bashrc for every word.
    expect(execFileSync('bash', ['--norc', '-c', script], { encoding: 'utf8' })).toBe(word);
  });

  fuzz(
    'yields only known string settings when parsed as an environment file',
    lines,
    300,
    (text) => {
      const settings = readFlanneldEnvironment(text);
      const known = ['endpoints', 'prefix', 'ca', 'cert', 'key', 'user', 'password'];
      expect(Object.keys(settings).filter((name) => !known.includes(name))).toEqual([]);
      expect(Object.values(settings).filter((value) => typeof value !== 'string')).toEqual([]);
    },
  );
});
