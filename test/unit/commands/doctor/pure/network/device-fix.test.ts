import { describe, expect, it } from 'vitest';
import type { FlanneldProcess, HostState } from '../../../../../../src/core/model/host.ts';
import { BIGIP, buildSite } from '../../../../snapshots.ts';
import { diagnoseSite, host, macOf, read } from '../observations.ts';

const RECREATE = [
  'ip link del flannel.1',
  `ip link add flannel.1 address ${macOf(11)} type vxlan id 1 local 10.1.10.11 dev eth0 dstport 8472 nolearning`,
];

function running(release: string | null): FlanneldProcess {
  return { since: '2026-01-01T00:00:00.000Z', release, complaint: null };
}

function findFix(flanneld: HostState['flanneld'], state: Partial<HostState> = {}) {
  const links = host().links.map((link) => ({
    ...link,
    vxlan: link.vxlan && { ...link.vxlan, port: 4789 },
  }));
  const { checks } = diagnoseSite({ host: read(host({ links, flanneld, ...state })) });
  return checks.find(({ id }) => id === 'linux-device')?.remediation;
}

describe('the fix for a device with wrong settings', () => {
  it.each(['0.7.1', 'v0.27.3'])('does not stop flanneld %s', (release) => {
    expect(findFix(running(release))).toMatchObject({
      commands: [...RECREATE, 'systemctl restart flanneld'],
      interrupts: expect.stringMatching(/Docker restarts too\.$/),
    });
  });

  it.each([
    ['is v0.27.4', running('v0.27.4')],
    ['has an unknown release', running(null)],
    ['is not visible', 'unseen'],
  ] as const)('stops only flanneld if it %s', (_, flanneld) => {
    expect(findFix(flanneld)).toMatchObject({
      commands: [
        'systemctl stop flanneld --job-mode=ignore-dependencies',
        ...RECREATE,
        'systemctl restart flanneld',
      ],
      interrupts: expect.stringMatching(/Docker restarts too.*BindsTo=/),
    });
  });

  it('starts the units that stop with flanneld, and names them in the impact', () => {
    const unitsBoundToFlanneld = ['docker.service', 'kubelet.service'];
    const fix = findFix(running(null), { unitsBoundToFlanneld });

    expect(fix?.commands.slice(-2)).toEqual([
      'systemctl restart flanneld',
      'systemctl start docker.service kubelet.service',
    ]);
    expect(fix?.interrupts).toContain('docker.service, kubelet.service');
  });

  it.each([
    ['no running unit is bound to flanneld', null, []],
    ['flanneld needs no stop', 'v0.27.3', ['docker.service']],
  ])('starts no other unit if %s', (_, release, unitsBoundToFlanneld) => {
    const fix = findFix(running(release), { unitsBoundToFlanneld });

    expect(fix?.commands.at(-1)).toBe('systemctl restart flanneld');
    expect(fix?.interrupts).toMatch(/Docker restarts too\.$/);
  });

  it.each(['v0.20.0', 'v0.28.9', null])('deletes the pod of flanneld %s last', (release) => {
    expect(findFix({ ...running(release), isPod: true })).toMatchObject({
      commands: [
        ...RECREATE,
        'kubectl delete pod -A -l app=flannel --field-selector spec.nodeName=node-11',
        "kubectl delete pod -A -l 'app!=flannel,k8s-app in (canal,flannel)' --field-selector spec.nodeName=node-11",
      ],
      interrupts: expect.not.stringContaining('BindsTo='),
    });
  });
});

describe('the start of a stopped flanneld', () => {
  const withoutDevice = host().links.filter(({ vxlan }) => !vxlan);
  function findStartFix(links: HostState['links'], bigip: object = BIGIP) {
    const site = buildSite({ bigips: [bigip] });
    const { checks } = diagnoseSite({ site, host: read(host({ links, flanneld: 'stopped' })) });
    return checks.find(({ id }) => id === 'linux-flanneld')?.remediation;
  }

  it('says what a new MAC needs if the device is gone', () => {
    expect(findStartFix(withoutDevice)).toMatchObject({
      commands: ['systemctl start flanneld'],
      interrupts: expect.stringMatching(
        /MAC may change.*restart CIS.*apply --only nodes --kubeconfig.*annotate every Node/,
      ),
    });
  });

  it.each([{ cis: false }, { podRoutes: true }])('needs no restart of CIS with %j', (settings) => {
    const { interrupts } = findStartFix(withoutDevice, { ...BIGIP, ...settings }) ?? {};
    expect(interrupts).toMatch(/MAC may change.*`flannel-bigip apply`/);
    expect(interrupts).not.toContain('CIS');
  });

  it('interrupts nothing if the device still exists, and so keeps its MAC', () => {
    expect(findStartFix(host().links)?.interrupts).toBe('nothing');
  });

  it('interrupts nothing for a BIG-IP with static routes, which needs no MAC', () => {
    const routed = { name: BIGIP.name, mode: 'static-routes', publicIP: BIGIP.publicIP };
    expect(findStartFix(withoutDevice, routed)?.interrupts).toBe('nothing');
  });
});

it("the fix that copies the lease's MAC warns about another node with the same address", () => {
  const links = host().links.map((link) => (link.vxlan ? { ...link, mac: macOf(12) } : link));
  const { checks } = diagnoseSite({ host: read(host({ links })) });
  expect(checks.find(({ id }) => id === 'linux-device')).toMatchObject({
    remediation: { commands: [expect.stringContaining(macOf(11)), 'flannel-bigip node repair'] },
    advice: expect.stringMatching(
      /^Do not run .* if another node also has the address 10\.1\.10\.11.*--iface/,
    ),
  });
});
