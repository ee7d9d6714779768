import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { formatChecks } from '../../../../src/commands/doctor/output/text-full.ts';
import type { Check } from '../../../../src/commands/doctor/pure/check.ts';
import { formatCutover } from '../../../../src/commands/migrate/output/cutover.ts';
import { formatFindingLines } from '../../../../src/io/output/plan/plan-text.ts';
import { writeWrapped } from '../../../../src/io/output/terminal/write-wrapped.ts';
import { PLAIN } from './plain.ts';

const on = (width: number | null) => ({ ...PLAIN, width });

describe('on a narrow terminal', () => {
  it('wraps the findings of a plan with a hanging indent', () => {
    const problem = {
      rule: 'key-unreadable',
      severity: 'error',
      message: 'no BIG-IP of this site reaches it while the tunnel is down',
      fix: 'remove it, then run apply --rewrite for nodes that missed it',
    } as const;
    expect(formatFindingLines([problem], on(50))).toEqual([
      [
        '  x error: no BIG-IP of this site reaches it while',
        '    the tunnel is down [key-unreadable]',
      ].join('\n'),
      ['      remove it, then run apply --rewrite for', '      nodes that missed it'].join('\n'),
    ]);
  });

  const checks: readonly Check[] = [
    { id: 'etcd-reachable', status: 'pass', message: 'etcd v3 answers', subjects: [] },
    {
      id: 'etcd-range',
      status: 'fail',
      message: 'the allocation range overlaps the subnet of bigip-1',
      subjects: [],
      expected: 'SubnetMax below 10.244.100.0',
      found: 'SubnetMax 10.244.255.0 in the network config',
      remediation: {
        commands: ['flannel-bigip apply --endpoints https://10.1.10.151:2379'],
        interrupts: "No traffic is interrupted, unless Docker's unit requires flanneld's.",
      },
      advice: 'flanneld reads its config only when it starts, so restart each.',
    },
  ];

  it('wraps the checks of doctor within their column', () => {
    expect(formatChecks(checks, on(60)).split('\n')).toEqual([
      'etcd',
      '  ok   etcd-reachable      etcd v3 answers',
      '  FAIL etcd-range          the allocation range overlaps the',
      '                           subnet of bigip-1',
      '',
      'First failure: etcd-range',
      '  the allocation range overlaps the subnet of bigip-1',
      '  expected: SubnetMax below 10.244.100.0',
      '  found:    SubnetMax 10.244.255.0 in the network config',
      '',
      '  To fix it, run:',
      '    flannel-bigip apply --endpoints https://10.1.10.151:2379',
      '  Impact of the fix: No traffic is interrupted, unless',
      "  Docker's unit requires flanneld's.",
      '  flanneld reads its config only when it starts, so restart',
      '  each.',
      '  Then run doctor again to check for remaining problems.',
      '',
      '1 failure, 0 warnings, 1 passed',
    ]);
  });

  it('prints a check below its id if there is no room beside it', () => {
    expect(formatChecks(checks, on(40)).split('\n').slice(0, 5)).toEqual([
      'etcd',
      '  ok   etcd-reachable',
      '    etcd v3 answers',
      '  FAIL etcd-range',
      '    the allocation range overlaps the',
    ]);
  });

  it('wraps the steps of a cutover without breaking a command', () => {
    const plan = {
      from: 'v2',
      to: 'v3',
      prefix: '/p',
      nodes: [],
      excluded: [],
      isPrepared: true,
      shortest: null,
    } as const;
    const lines = formatCutover(plan, on(60)).split('\n');
    expect(lines.slice(lines.findIndex((line) => line.startsWith('4.')))).toEqual([
      '4. After each batch, run `flannel-bigip list --etcd-api v3`',
      '   and check that each node has the same subnet as before.',
      '5. When every node has been migrated, set `etcd.api: v3` in',
      '   the site file, and run `flannel-bigip diff`.',
      '6. A day later, when all node leases in the v2 store have',
      '   expired, run `flannel-bigip migrate --retire v2`.',
    ]);
  });

  it('does not wrap an indented command', () => {
    const stream = new PassThrough({ encoding: 'utf8' });
    const text =
      'To roll back, run:\n  flannel-bigip restore a.json && flannel-bigip remove bigip-1';
    writeWrapped(Object.assign(stream, { isTTY: true, columns: 24 }), text, {});
    expect(stream.read()).toBe(`${text}\n`);
  });

  it('wraps each line of a message between words', () => {
    const stream = new PassThrough({ encoding: 'utf8' });
    const terminal = Object.assign(stream, { isTTY: true, columns: 24 });
    writeWrapped(terminal, '\nMigrated and read back: 4 keys.\nDone.', {});
    expect(stream.read()).toBe('\nMigrated and read back:\n  4 keys.\nDone.\n');
  });
});
