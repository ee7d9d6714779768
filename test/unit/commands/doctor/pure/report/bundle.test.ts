import { expect, it } from 'vitest';
import {
  BUNDLE_KIND,
  BUNDLE_VERSION,
  createBundleRecord,
  decodeObservedState,
} from '../../../../../../src/commands/doctor/pure/bundle/bundle.ts';
import { parseBundleRecord } from '../../../../../../src/commands/doctor/pure/bundle/parse-bundle.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import {
  createFailedReading,
  createReading,
  NOT_REQUESTED,
} from '../../../../../../src/core/model/reading.ts';
import { unwrapReadResult } from '../../../../../../src/core/model/state.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { device, diagnoseSite, failed, host, kubeNode, read } from '../observations.ts';

/** What a bundle carries from one machine to another. */
function carried(seen: ReturnType<typeof diagnoseSite>) {
  const record = parseBundleRecord(
    JSON.parse(JSON.stringify(createBundleRecord('site: text', seen, ['s3cret']))),
  );
  if (typeof record === 'string') throw new Error(record);
  return record;
}

it('a support bundle gives the same check results as the live site', () => {
  const seen = diagnoseSite({
    ...{ host: read(host({ flanneld: 'stopped' })), nodes: failed('no route') },
    pods: createFailedReading('it was not allowed'),
  });
  const { checks } = diagnose({ ...seen, observed: decodeObservedState(carried(seen)) });
  expect(checks).toEqual(seen.checks);
});

it('a support bundle omits secrets, labels and unrelated annotations', () => {
  const subnetEnv = { path: '/run/flannel/subnet.env', text: 'FLANNEL_MTU=1450\nTOKEN=s3cret\n' };
  const annotations = { ...kubeNode(11).annotations, 'example.com/note': 'theirs' };
  const nodes = read([kubeNode(11, { annotations, labels: { team: 'theirs' } }), kubeNode(12)]);
  const text = JSON.stringify(carried(diagnoseSite({ nodes, host: read(host({ subnetEnv })) })));
  expect(text).toContain('FLANNEL_MTU=1450');
  expect(text).not.toMatch(/s3cret|theirs/);
});

it('fills in podCIDRs from podCIDR when reading an old support bundle', () => {
  const old = [kubeNode(11, { podCIDR: '10.244.11.0/24' }), kubeNode(12)].map((node) => {
    const { podCIDRs: _, ...rest } = node;
    return rest as typeof node;
  });
  const { nodes } = decodeObservedState(carried(diagnoseSite({ nodes: read(old) })));
  expect(unwrapReadResult(nodes).map(({ podCIDRs }) => podCIDRs)).toEqual([['10.244.11.0/24'], []]);
});

it('expands the virtual server paths in a support bundle from release 0.2', () => {
  const unit = { ...device(), automap: ['/k8s/web'] as unknown as DeviceState['automap'] };
  const { bigips } = decodeObservedState(carried(diagnoseSite({ bigip: read(unit) })));
  const reading = bigips.get('bigip-1');
  expect(reading?.state === 'read' && reading.value.device.automap).toEqual([
    { path: '/k8s/web', trafficGroup: '/Common/traffic-group-1', rules: [], pool: null },
  ]);
});

it.each([
  ['standby', null],
  ['active', device().mac],
])('reads the MAC of a floating tunnel on a unit that is %s as %s', (failoverState, mac) => {
  const selfIps = device().selfIps.map((selfIp) => ({
    ...selfIp,
    trafficGroup: '/Common/traffic-group-1',
  }));
  const unit = { ...device(), failoverState, selfIps };
  const { bigips } = decodeObservedState(carried(diagnoseSite({ bigip: read(unit) })));
  const reading = bigips.get('bigip-1');
  expect(reading?.state === 'read' && reading.value.device.mac).toBe(mac);
});

it("a support bundle stores flannel's network config, which shows the VXLAN port", () => {
  const flannelConfig = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan","Port":4789}}';
  const seen = diagnoseSite({});
  const bundle = carried({
    ...seen,
    observed: { ...seen.observed, flannelConfig: createReading(flannelConfig) },
  });
  expect(decodeObservedState(bundle).flannelConfig).toEqual(createReading(flannelConfig));
});

it('a support bundle stores Services, empty pools and LTM policies', () => {
  const services = [{ name: 'shop/web', ports: [], labelledPool: '/shop/front/web' }];
  const pools = {
    emptyPools: ['/k8s/web'],
    policies: [{ path: '/k8s/shop', pools: ['/k8s/web'] }],
  };
  const seen = diagnoseSite({ bigip: read({ ...device(), ...pools }) });
  const decoded = decodeObservedState(
    carried({ ...seen, observed: { ...seen.observed, services: createReading(services) } }),
  );

  expect(decoded.services).toEqual(createReading(services));
  expect(decoded.bigips.get('bigip-1')).toMatchObject({ value: { device: pools } });
});

it('a support bundle without Services does not claim that the cluster has none', () => {
  const seen = diagnoseSite({});
  const observed = { ...seen.observed, services: NOT_REQUESTED };
  const { services } = decodeObservedState(carried({ ...seen, observed }));
  expect(services).toEqual(createFailedReading('the support bundle does not include them'));
});

it.each(['/h&apikey=SECRET', '/h'])(
  "reads the monitor's path %s of an earlier release as /h",
  (path) => {
    const device = {
      automap: [],
      monitors: [{ path: '/Common/web', request: { method: 'GET', path } }],
    };
    const bigips = [['bigip-1', { state: 'read', value: { device } }]];
    const text = JSON.stringify({
      apiVersion: BUNDLE_VERSION,
      kind: BUNDLE_KIND,
      site: '',
      bigips,
    });
    expect(JSON.stringify(parseBundleRecord(JSON.parse(text)))).toBe(text.replace(path, '/h'));
  },
);
