import { describe, expect, it } from 'vitest';
import { BACKEND_TYPE, buildFlannelAnnotations } from '../../../../src/core/flannel/annotations.ts';
import { checkLeases } from '../../../../src/core/leases/rules.ts';
import type { KubeNode } from '../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../src/core/model/state.ts';
import { planApply } from '../../../../src/core/plan/apply.ts';
import type { Site } from '../../../../src/core/site/site.ts';
import { checkDocument } from '../../../../src/core/validate/document.ts';
import { WATCH_STATE } from '../../../support/readings.ts';
import {
  BIGIP_MAC,
  diagnoseSite,
  host,
  kubeNode,
  macOf,
  NOT_READ,
  read,
  trace,
} from '../../commands/doctor/pure/observations.ts';
import { BIGIP, buildSite, buildSnapshot, NETWORK, node } from '../../snapshots.ts';

const ROUTED = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' };
const withPort = (Port: number) => ({ ...NETWORK, Backend: { Type: 'vxlan', Port } });
const kubernetesSite = (parts = {}) => buildSite({ subnetManager: 'kubernetes', ...parts });

function worker(n: number, publicIP = `10.1.10.${n}`, backend = 'vxlan'): KubeNode {
  const annotations = { ...buildFlannelAnnotations(publicIP, macOf(n)), [BACKEND_TYPE]: backend };
  return kubeNode(n, { podCIDRs: [`10.244.${n}.0/24`], kubelet: 'v1.31.2', annotations });
}

function findingsOf(rule: string, site: Site, observed: Partial<ObservedState> = {}) {
  const defaults = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read([worker(11)]),
    bigips: new Map(),
  };
  const { findings } = planApply(site, { ...defaults, ...observed }, () => true);
  return findings.filter((finding) => finding.rule === rule);
}

describe('vxlan-port-assumed', () => {
  it.each([
    ['only a node list is given', {}],
    ['the ConfigMap is unreadable', { flannelConfig: createReading(null) }],
    ['the ConfigMap is invalid', { flannelConfig: createReading('{') }],
  ])('is reported when %s', (_, observed) => {
    expect(findingsOf('vxlan-port-assumed', kubernetesSite(), observed)).toMatchObject([
      { severity: 'warning', place: 'nodes' },
    ]);
  });

  it.each([
    ['the site file sets the port', kubernetesSite({ network: withPort(8472) }), {}],
    [
      'the ConfigMap was read',
      kubernetesSite(),
      { flannelConfig: createReading(JSON.stringify(NETWORK)) },
    ],
    ['there is no tunnel', kubernetesSite({ bigips: [ROUTED] }), {}],
    ['the leases are in etcd', buildSite(), {}],
    ['watch is running', kubernetesSite(), WATCH_STATE],
  ])('is not reported when %s', (_, site, observed) => {
    expect(findingsOf('vxlan-port-assumed', site, observed)).toEqual([]);
  });

  it('is named by doctor only when packets through the tunnel get no reply', () => {
    const pings = trace().pings.map((ping) => ({ ...ping, received: 0 }));
    const lost = trace({ pings, moved: { sent: 9, received: 0, unsent: 0, misrouted: 0 } });
    const bigipNode = kubeNode(100, {
      name: 'bigip-1',
      podCIDR: '10.244.100.0/24',
      podCIDRs: ['10.244.100.0/24'],
      annotations: buildFlannelAnnotations('10.1.10.245', BIGIP_MAC),
      isReady: null,
    });
    const parts = { site: kubernetesSite(), nodes: read([worker(11), worker(12), bigipNode]) };
    const silent = diagnoseSite({
      ...parts,
      bigip: NOT_READ,
      host: read(host({ traces: [lost] })),
    });

    const packets = silent.checks.filter(({ id }) => id === 'packets');
    expect(JSON.stringify(packets)).toContain('assumed to be 8472');
    expect(JSON.stringify(diagnoseSite(parts).checks)).not.toContain('assumed');
  });
});

describe('vxlan-port', () => {
  const managed = { ...BIGIP, management: { url: 'https://bigip-1.example.com' } };
  const listRuleIds = (parts: object) => {
    const header = { apiVersion: 'flannel-bigip/v1', kind: 'Site', name: 'site-a' };
    const text = JSON.stringify({ ...header, network: withPort(4789), ...parts });
    return checkDocument(text, 'site.json', { api: 'v3' }).findings.map(({ rule }) => rule);
  };

  it('is reported only if apply cannot set the port', () => {
    expect(listRuleIds({ bigips: [BIGIP] })).toContain('vxlan-port');
    expect(listRuleIds({ bigips: [managed] })).toEqual([]);
  });

  it('can still be ignored for a managed BIG-IP', () => {
    const ignore = [{ rule: 'vxlan-port', reason: 'Talos' }];
    expect(listRuleIds({ bigips: [managed], ignore })).toEqual([]);
  });
});

describe('lease-other-backend with leases in Kubernetes', () => {
  const nodes = read([worker(11, '10.1.10.11', 'wireguard'), worker(12)]);

  it('names a node that the tunnel does not reach, and its backend', () => {
    expect(findingsOf('lease-other-backend', kubernetesSite(), { nodes })).toMatchObject([
      {
        severity: 'warning',
        object: 'node-11',
        message: expect.stringContaining('wireguard'),
        fix: expect.stringContaining('can interrupt traffic'),
      },
    ]);
  });

  it('is not reported with static routes', () => {
    const site = kubernetesSite({ bigips: [ROUTED] });
    expect(findingsOf('lease-other-backend', site, { nodes })).toEqual([]);
  });
});

describe('node-address-in-network', () => {
  const rule = 'node-address-in-network';
  const nodes = read([worker(11), worker(12, '10.244.200.12')]);

  it('is a warning in a plan and in doctor', () => {
    const site = kubernetesSite();
    expect(findingsOf(rule, site, { nodes })).toMatchObject([
      { object: 'node-12', fix: expect.stringContaining('cut off') },
    ]);
    const { checks } = diagnoseSite({ site, nodes });
    expect(checks.filter((check) => check.rule === rule)).toMatchObject([{ status: 'warn' }]);
  });

  it('is reported for a lease in etcd', () => {
    const keys = buildSnapshot({ leases: [node(11), node(12, { PublicIP: '10.244.200.12' })] });
    expect([...checkLeases(keys).values()].flat()).toMatchObject([{ rule, severity: 'warning' }]);
    const { checks } = diagnoseSite({ keys });
    expect(checks.filter((check) => check.rule === rule)).toMatchObject([{ status: 'warn' }]);
  });
});
