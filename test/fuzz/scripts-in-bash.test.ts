// Builds scripts from the ways in which people write flannel's config, and compares `validate` with what real bash gives to etcdctl.

import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { checkDocument } from '../../src/core/validate/document.ts';
import { readScript } from '../../src/core/validate/shell/etcd-writes.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const GOOD_VALUE = '10.244.10.0';
const BAD_VALUES = ['10.9.0.0', 'changeme'];
const PUT = 'etcdctl put /coreos.com/network/config';

/** Records the value like etcdctl, which takes it from the argument after the key or from its input, and rejects further arguments. */
const RECORDING_ETCDCTL = `#!/bin/sh
case $# in
  2) cat > delivered ;;
  3) printf %s "$3" > delivered ;;
  *) exit 1 ;;
esac
`;

const json = (subnetMin: string) =>
  `{"Network": "10.244.0.0/16", "SubnetMin": "${subnetMin}", "Backend": {"Type": "vxlan"}}`;
const inDoubleQuotes = (text: string) => `"${text.replaceAll('"', '\\"')}"`;

/** Each gives `MIN` the last value, or seems to. The first value is the one that a reader of the assignment sees. */
const VARIABLE_FORMS: readonly ((first: string, last: string) => string)[] = [
  (_, last) => `MIN=${last}`,
  (_, last) => `export MIN="${last}"`,
  (_, last) => `MIN=\${MIN:-${last}}`,
  (_, last) => `FIRST=${last}\nMIN=$FIRST`,
  (_, last) => `log() { echo "$@" >&2; }\nMIN=${last}\nlog "$MIN"`,
  (first, last) => `MIN=${first}\nMIN=${last}`,
  (first, last) => `MIN=${first}\nset_min() { MIN=${last}; }\nset_min`,
  (first, last) => `MIN=${first}\nmapfile -t MIN <<< ${last}`,
  (first, last) => `MIN=${first}\nread -r MIN <<< ${last}`,
  (first, last) => `MIN=${first}\ndeclare -n alias=MIN\nprintf -v alias %s ${last}`,
  (first, last) => `load() { . ./site.env; }\necho MIN=${last} > site.env\nMIN=${first}\nload`,
  (first, last) => `load() { eval "$1"; }\nMIN=${first}\nload 'MIN=${last}'`,
  (first, last) => `echo MIN=${last} > site.env\nMIN=${first}\n. ./site.env`,
  (first) => `unused() { MIN=${first}; }`,
  (first) => `(MIN=${first})`,
  (_, last) => `N=9\n((N += ${last === GOOD_VALUE ? 235 : 0}))\nMIN=10.$N.10.0`,
  (_, last) => `N=244\nlet N-=${last === GOOD_VALUE ? 0 : 235}\nMIN=10.$N.10.0`,
];

/** Each writes a config with the literal value or with `$MIN`, or tries to. `first` is a value that the script may replace. */
const WRITE_FORMS: readonly ((value: string, first: string) => string)[] = [
  (value) => `${PUT} '${json(value)}'`,
  (value) => `${PUT} \\\n  ${inDoubleQuotes(json(value))}`,
  () => `${PUT} ${inDoubleQuotes(json('$MIN'))}`,
  () => `${PUT} '${json(`'"$MIN"'`)}'`,
  () => `${PUT} <<EOF\n${json('$MIN')}\nEOF`,
  () => `${PUT} <<'EOF'\n${json('$MIN')}\nEOF`,
  () => `cat <<EOF | ${PUT}\n${json('$MIN')}\nEOF`,
  (value) => `${PUT} <<EOF\n${json(`\`echo ${value}\``)}\nEOF`,
  () => `cat > c.json <<EOF\n${json('$MIN')}\nEOF\n${PUT} < c.json`,
  () => `bash <<EOF\n${PUT} '${json('$MIN')}'\nEOF`,
  () => `CONFIG=${inDoubleQuotes(json('$MIN'))}\n${PUT} "$CONFIG"`,
  (value) => `echo '${json(value)}' | ${PUT}`,
  (value) => `echo '${json(`'${value}'`)}' > c.json\n${PUT} "$(cat c.json)"`,
  (value) => `echo -e '${json(value).replace(', ', ',\\n')}' > c.json\n${PUT} < c.json`,
  (value) => `printf '${json('%s')}' ${value} | ${PUT}`,
  (value) => `printf '%s\\n' '${json(value)}' | ${PUT}`,
  (value) => `FORMAT='${json('%s')}'\n${PUT} "$(printf "$FORMAT" ${value})"`,
  (value, first) => `echo '${json(first)}' | sed s/${first}/${value}/ | ${PUT}`,
  (value, first) => `T='${json(first)}'\n${PUT} "$(echo "$T" | sed s/${first}/${value}/)"`,
  (value, first) => `T='${json(first)}'\n${PUT} "\${T/${first}/${value}}"`,
  (value, first) =>
    `cat > c.json <<EOF\n${json(first)}\nEOF\nsed -i s/${first}/${value}/ c.json\n${PUT} < c.json`,
  (value, first) =>
    `fill() { sed s/${first}/${value}/ "$1"; }\necho '${json(first)}' > t\ncp t u\n${PUT} "$(fill u)"`,
  (value, first) =>
    `template() { echo '${json(first)}'; }\ntemplate | sed s/${first}/${value}/ | ${PUT}`,
  (value) =>
    `C='${json(value).split(' "Backend"')[0]}'\nC+=' "Backend": {"Type": "vxlan"}}'\n${PUT} "$C"`,
  (value) => `run() { eval "$@"; }\nrun ${PUT} '${json(value)}'`,
  (value) => `${PUT} ‘${json(value)}’`,
  (value) => `${PUT} “${json(value)}”`,
  (value) => `${PUT} \\ \n  '${json(value)}'`,
  (value) => `etcdctl put \\ \n  /coreos.com/network/config '${json(value)}'`,
  (value) => `${PUT} "${json(value)}"`,
  (value) => `CONFIG='${json(value)}'\n${PUT} '$CONFIG'`,
  (value) => `CONFIG='${json(value)}'\n${PUT} $CONFIG`,
  (value) => `export CONFIG='${json(value)}'\nsh -c '${PUT} "$CONFIG"'`,
  (value) => `echo '${json(value)}' > c.json\n${PUT} $(cat c.json)`,
];

/** Each surrounds the script with something that does not change what it writes. */
const SURROUNDINGS: readonly ((script: string, otherValue: string) => string)[] = [
  (script) => script,
  (script, otherValue) => `# ${PUT} '${json(otherValue)}'\n${script}`,
  (script, otherValue) => `true  # it was: ${PUT} '${json(otherValue).slice(0, -1)}'\n${script}`,
  (script) => `main() {\n${script}\n}\nmain`,
  (script) => `echo a | sed s/a/b/ > unrelated.txt\n${script}`,
  (script) => `${script}\nexit 0\n)( archive`,
];

/** Runs each script in a folder of its own, and returns the value that etcdctl got from it, parsed. One shell starts all of them, which is faster. */
function runInBash(scripts: readonly string[]): unknown[] {
  const cwd = temporaryFolder({ etcdctl: RECORDING_ETCDCTL });
  chmodSync(path.join(cwd, 'etcdctl'), 0o755);
  for (const [index, script] of scripts.entries()) {
    mkdirSync(path.join(cwd, String(index)));
    writeFileSync(path.join(cwd, String(index), 'setup.sh'), script);
  }
  const runAll = 'for folder in */; do (cd "$folder" && exec bash setup.sh); done; true';
  execFileSync('bash', ['-c', runAll], {
    cwd,
    env: { PATH: `${cwd}:${process.env['PATH']}` },
    stdio: 'ignore',
  });

  return scripts.map((_, index) => {
    try {
      return JSON.parse(readFileSync(path.join(cwd, String(index), 'delivered'), 'utf8'));
    } catch {
      return null;
    }
  });
}

it('reports no error about a config that bash delivers valid, and fully accepts no other', async () => {
  const values = fc.constantFrom(GOOD_VALUE, GOOD_VALUE, ...BAD_VALUES);
  const anyScript = fc
    .tuple(
      fc.constantFrom(...VARIABLE_FORMS),
      fc.constantFrom(...WRITE_FORMS),
      fc.constantFrom(...SURROUNDINGS),
      values,
      values,
    )
    .map(
      ([assign, write, surround, first, last]) =>
        `#!/bin/bash\n${surround(`${assign(first, last)}\n${write(last, first)}`, first)}\n`,
    );

  const scripts = await fc.sample(anyScript, {
    seed: Number(process.env['FUZZ_SEED'] ?? 1),
    numRuns: Number(process.env['SCRIPT_RUNS'] ?? 500),
  });
  const deliveredValues = runInBash(scripts);

  const outcomes = new Set<string>();
  for (const [index, script] of scripts.entries()) {
    const { findings, uncheckedParts = [] } = checkDocument(script, 'setup.sh', { readScript });
    const contentErrors = findings.filter(({ rule }) => rule !== 'no-network-config');
    const isFullyAccepted = findings.length === 0 && uncheckedParts.length === 0;

    if (isDeepStrictEqual(deliveredValues[index], JSON.parse(json(GOOD_VALUE))))
      expect(contentErrors, script).toEqual([]);
    else expect(isFullyAccepted, script).toBe(false);
    if (contentErrors.length > 0) outcomes.add('error');
    else outcomes.add(isFullyAccepted ? 'valid' : 'not checked');
  }
  expect([...outcomes].toSorted()).toEqual(['error', 'not checked', 'valid']);
});
