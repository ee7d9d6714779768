import { describe, expect, it } from 'vitest';
import { formatAdviceWithFlags } from '../../../../../../src/cli/suggested-command.ts';
import { addEtcdFlags } from '../../../../../../src/commands/doctor/pure/diagnose.ts';
import { createNoPingSentError } from '../../../../../../src/commands/doctor/pure/ping.ts';
import { skipHostUnlessNode } from '../../../../../../src/commands/doctor/pure/scope.ts';
import { advise, citeCommand, citeNodeCommand } from '../../../../../../src/core/model/advice.ts';
import type { HostState } from '../../../../../../src/core/model/host.ts';
import { buildSite } from '../../../../snapshots.ts';
import { diagnoseSite, failed, host, idsOf, link, type Parts, read } from '../observations.ts';

const UNIT = { name: 'flannel.service', usesEtcd: true };
const KUBERNETES_UNIT = { ...UNIT, usesEtcd: false };
const RUNNING = { since: '2026-01-01T00:00:00.000Z', release: null, complaint: null };

function findCheck(id: string, state: Partial<HostState>) {
  return diagnoseSite({ host: read(host(state)) }).checks.find((check) => check.id === id);
}

describe('a host without a lease or a flannel device', () => {
  function diagnoseNewHost(state: Partial<HostState>, parts: Parts = {}) {
    const newHost = host({
      links: [link('eth0', { addresses: [{ address: '192.0.2.7', length: 24 }] })],
      subnetEnv: { path: '/run/flannel/subnet.env', text: null },
      flanneld: 'stopped',
      traces: null,
      ...state,
    });
    return diagnoseSite({ host: read(newHost), ...parts });
  }
  const findNodeCheck = (state: Partial<HostState>, parts?: Parts) =>
    diagnoseNewHost(state, parts).checks.find(({ id }) => id === 'linux-node');

  function findSkipReason(state: Partial<HostState>, parts?: Parts) {
    const { observed, site } = diagnoseNewHost(state, parts);
    const { host: skipped } = skipHostUnlessNode(observed, site, false);
    return skipped.state === 'skipped' ? skipped.why : null;
  }

  it.each(['flanneld', 'flannel'])('is sent to the log of %s.service', (name) => {
    const { checks } = diagnoseNewHost({ flanneldUnit: { ...UNIT, name: `${name}.service` } });

    expect(idsOf(checks, 'fail')).toEqual(['linux-node']);
    expect(checks.find(({ id }) => id === 'linux-node')).toMatchObject({
      message: 'flanneld has no lease on this host, and flannel.1 does not exist.',
      advice: expect.stringContaining(`\`journalctl -u ${name}\``),
    });
    expect(JSON.stringify(checks)).not.toMatch(/not a node|systemctl/);
  });

  it.each([
    ['has no unit', {}],
    ['has a unit that does not use etcd', { flanneldUnit: KUBERNETES_UNIT }],
  ])('is not a node if it %s', (_, state) => {
    expect(findNodeCheck(state)).toMatchObject({
      message: expect.stringMatching(/^This host is not a node/),
      advice: 'Run this command on a node of the cluster.',
    });
  });

  it('is sent only to a unit with --kube-subnet-mgr if the leases are in Kubernetes', () => {
    const site = { ...buildSite(), subnetManager: 'kubernetes' } as const;
    expect(findNodeCheck({ flanneldUnit: UNIT }, { site })?.message).toContain('not a node');
    expect(findNodeCheck({ flanneldUnit: KUBERNETES_UNIT }, { site })?.advice).toContain(
      'journalctl',
    );
  });

  it('skips its checks unless they are requested, and points to the log', () => {
    expect(findSkipReason({ flanneldUnit: UNIT })).toMatch(/no lease.*`journalctl -u flannel`/);
  });

  it.each([
    ['it has no unit', {}, {}],
    ['the leases are unknown', { flanneldUnit: UNIT }, { etcd: failed('Connection refused') }],
    ['flanneld runs, perhaps behind NAT', { flanneldUnit: UNIT, flanneld: RUNNING }, {}],
  ])('skips its checks without a claim about its lease if %s', (_, state, parts) => {
    expect(findSkipReason(state, parts)).toMatch(/^This host is not a flannel node/);
  });

  it('is sent to the log by doctor ping only if it has a unit', () => {
    const bigip = { name: 'bigip-1', selfIP: '10.244.100.10', publicIP: '10.1.10.245' };
    const findFix = (state: Partial<HostState>) =>
      String(createNoPingSentError(diagnoseNewHost(state), [bigip]).fix);

    expect(findFix({ flanneldUnit: UNIT })).toContain('`journalctl -u flannel`');
    expect(findFix({})).toMatch(/^Run this command on a node\./);
    expect(findFix({})).not.toContain('journalctl');
  });

  it.each([{}, { flanneldUnit: UNIT }])(
    'is sent to the host checks by doctor ping: %j',
    (state) => {
      const bigip = { name: 'bigip-1', selfIP: '10.244.100.10', publicIP: '10.1.10.245' };
      const { fix } = createNoPingSentError(diagnoseNewHost(state), [bigip]);
      expect(String(fix)).toContain('`flannel-bigip doctor --only host`');
    },
  );
});

describe('a node with flannel.service', () => {
  it('starts that unit, and points to its log', () => {
    expect(findCheck('linux-flanneld', { flanneld: 'stopped', flanneldUnit: UNIT })).toMatchObject({
      remediation: { commands: ['systemctl start flannel'] },
      advice: expect.stringContaining('If flanneld stops again, run `journalctl -u flannel` to'),
    });
  });

  it.each([
    ['the bundle has no unit', {}],
    ['that unit does not use etcd', { flanneldUnit: KUBERNETES_UNIT }],
  ])('starts flanneld.service if %s', (_, state) => {
    const check = findCheck('linux-flanneld', { flanneld: 'stopped', ...state });
    expect(check?.remediation?.commands).toEqual(['systemctl start flanneld']);
  });

  it('names that unit in the commands and in the impact of the fix for the device', () => {
    const links = host().links.filter(({ vxlan }) => !vxlan);
    const state = { links, flanneld: RUNNING, flanneldUnit: UNIT };

    expect(findCheck('linux-device', state)?.remediation).toMatchObject({
      commands: [
        'systemctl stop flannel --job-mode=ignore-dependencies',
        expect.stringMatching(/^ip link add/),
        'systemctl restart flannel',
      ],
      interrupts: expect.stringMatching(/requires flannel\.service.*BindsTo=flannel\.service/),
    });
  });

  it.each(['watch subnets: index cleared', "Couldn't fetch network config"])(
    'fails for the log entry "%s", like a node with flanneld.service',
    (complaint) => {
      const findStatus = (state: Partial<HostState>) =>
        findCheck('linux-flanneld', { flanneld: { ...RUNNING, complaint }, ...state })?.status;

      expect(findStatus({ flanneldUnit: UNIT })).toBe('fail');
      expect(findStatus({ flanneldUnit: { ...UNIT, name: 'flanneld.service' } })).toBe('fail');
      expect(findStatus({})).toBe('fail');
    },
  );
});

it.each([
  ['this host', citeCommand('node repair'), true],
  ['no other node', citeNodeCommand('node repair'), false],
])("passes the unit's etcd to a command for %s", (_, command, hasFlag) => {
  const diagnosis = { ...diagnoseSite(), nextStep: advise`${command}` };
  const { nextStep = '' } = addEtcdFlags(diagnosis, { prefix: '/overlay' });
  expect(formatAdviceWithFlags(nextStep, {}).includes('--prefix /overlay')).toBe(hasFlag);
});
