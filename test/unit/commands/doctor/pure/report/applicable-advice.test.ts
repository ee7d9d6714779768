import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { SILENCE_CAUSES } from '../../../../../../src/commands/doctor/pure/causes/silence-causes.ts';
import { planApply } from '../../../../../../src/core/plan/apply.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  CIS_ROUTES,
  diagnoseApplications,
  members,
  NODES,
  observeApplications,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';
import { buildClusterSite, flannelNode } from '../node-cluster.ts';
import { failed, kubeNode } from '../observations.ts';

const UP_MEMBERS = members(WEB_PODS, 'up');

describe('advice', () => {
  it("does not mention a pool that is not this cluster's", () => {
    const foreignMembers = members(['172.16.1.1'], 'down', { pool: '/Common/vms' });
    const { problem, text } = diagnoseApplications({
      device: { members: [...UP_MEMBERS, ...foreignMembers], emptyPools: ['/other/Shared/empty'] },
    });
    expect(problem).toBeUndefined();
    expect(text).not.toMatch(/vms|\/other\//);
  });

  it('does not concern the arguments of CIS while the BIG-IP is unread', () => {
    const { text } = diagnoseApplications({
      cis: { tunnel: 'overlay', agent: 'cccl' },
      observed: { bigips: new Map([['bigip-1', failed('Connection refused.')]]) },
    });
    const otherSections = text.replace(/^CIS\n(?: {2}- .*\n)+/m, '');
    expect(otherSections).not.toContain('CIS');
  });

  it.each([
    ['an empty pool', { device: { emptyPools: [WEB_POOL] } }],
    [
      'a retired pool',
      {
        device: {
          members: members(['10.244.11.77'], 'down', { pool: '/Common/old' }),
          automap: [{ path: '/Common/vs', pool: null, rules: [], trafficGroup: '' }],
        },
      },
    ],
    [
      'a Node without flannel',
      {
        nodes: [
          ...NODES.map((n) => flannelNode(n)),
          kubeNode(14, { podCIDRs: ['10.244.14.0/24'], annotations: {} }),
        ],
        device: { members: [...UP_MEMBERS, ...members(['10.244.14.2'], 'down')] },
      },
    ],
  ])('on %s does not mention a site file that does not exist', (_, parts) => {
    const { problem, text } = diagnoseApplications(parts);
    expect(problem).toBeDefined();
    expect(text).not.toMatch(/site file|ignorePools|ignoreNodes|flannel-bigip init/);
  });

  it('says how to create a site file if it offers a command that needs one', () => {
    const { text } = diagnoseApplications({
      device: { members: UP_MEMBERS, routes: CIS_ROUTES.slice(0, 2) },
    });
    expect(text).toMatch(
      /flannel-bigip apply[\s\S]*does not exist yet.*\n +flannel-bigip init --bigip URL/,
    );
  });

  it.each([
    ['says', 'asks for an edit of one', '10.9.9.9/1', /Set publicIP: 10.9.9.9/, true],
    ['does not say', 'changes only the BIG-IP', '10.1.10.245/30', /^Change the netmask/, false],
  ])('%s how to create a site file if the fix %s', (_, __, address, expectedFix, hasHint) => {
    const { fix, text } = diagnoseApplications({
      device: {
        members: members(WEB_PODS, 'down'),
        routes: [],
        selfIps: [
          {
            path: '/Common/internal',
            address,
            vlan: '/Common/internal',
            allowService: 'none',
            trafficGroup: '',
          },
        ],
      },
    });
    expect(String(fix)).toMatch(expectedFix);
    expect(String(fix)).not.toContain('apply');
    expect(text.includes('Some of the advice needs a site file')).toBe(hasHint);
  });

  it('does not suggest watch for a site that reads a node list', () => {
    const site = buildClusterSite();
    const observations = observeApplications({
      site: { ...site, kubernetes: { ...site.kubernetes, nodeList: 'nodes.json' } },
      device: { members: UP_MEMBERS, routes: CIS_ROUTES.slice(0, 2), hasOnboarding: true },
    });
    const { checks } = diagnose(observations);
    const { findings } = planApply(observations.site, observations.observed, () => true);
    const advice = [
      ...checks.map((check) => check.advice),
      ...findings.map(({ fix }) => String(fix)),
    ].join('\n');
    expect(advice).toContain('current node list');
    expect(advice).not.toContain('watch');
  });

  it('has no NetworkPolicy rule if no self IP faces the nodes', () => {
    expect(diagnoseApplications({ device: { selfIps: [] } }).text).not.toContain('from: [');
  });
});

it('the manual lists the same causes of silent pods as doctor, in the same order', () => {
  const page = readFileSync(
    new URL('../../../../../../docs/troubleshooting.md', import.meta.url),
    'utf8',
  );
  const section = page.split(/^## /m).find((text) => text.startsWith('The route is correct')) ?? '';
  const titles = [...section.matchAll(/^\d+\. \*\*(.+?)\.?\*\*/gm)].map(([, title]) => title);
  expect(titles).toEqual(SILENCE_CAUSES.map(({ title }) => title));
});
