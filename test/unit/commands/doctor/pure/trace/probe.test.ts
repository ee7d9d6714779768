import { describe, expect, it } from 'vitest';
import { planProbes } from '../../../../../../src/commands/doctor/pure/trace/probe/probe-plan.ts';
import { evaluateProbe } from '../../../../../../src/commands/doctor/pure/trace/probe/probe-result.ts';

/** Plans the probes for some hosts on one virtual server. Each host has its own pool. */
function plan(destination: string, hosts = ['shop.example.com'], memberCount = 1) {
  const listener = { path: '/Common/web', destination, protocol: 'tcp' };
  const requests = hosts.map((host) => ({ listener, scheme: 'https', host, path: null }));
  const pools = requests.map((request) => ({
    requests: [request],
    application: { pool: { path: request.host }, members: Array(memberCount).fill({}), pods: null },
    virtualServers: [],
    possibleServers: [],
    traffic: { device: { automap: [] } },
  }));
  return planProbes({ requests, pools } as never);
}

const listHosts = (length: number) => Array.from({ length }, (_, index) => `h${index}.example.com`);

describe('the plan of --probe', () => {
  it.each([
    ['169.254.169.254:80', 'link-local'],
    ['169.254.0.1%2:80', 'link-local'],
    ['::ffff:a9fe:a9fe.80', 'link-local'],
    ['fe80::1.443', 'link-local'],
    ['fd00:ec2::254.80', 'metadata'],
    ['100.100.100.200:80', 'metadata'],
    ['224.0.0.1:80', 'multicast'],
    ['ff02::1.443', 'multicast'],
    ['0.0.0.0:80', 'wildcard'],
  ])('sends nothing to %s', (destination, kind) => {
    expect(plan(destination)).toMatchObject([
      { count: 0, skippedBecause: expect.stringContaining(kind) },
    ]);
  });

  it.each([
    [0, 2],
    [3, 6],
    [40, 10],
  ])('has, for %i members, %i requests', (memberCount, count) => {
    expect(plan('2001:db8::5.443', undefined, memberCount)).toMatchObject([
      { address: '2001:db8::5', port: 443, count },
    ]);
  });

  it('sends nothing for a host that no URL can have', () => {
    expect(plan('192.0.2.80:443', ['shop example.com'])).toMatchObject([{ count: 0 }]);
  });

  it('shares fifty requests among the hosts, and names those that get none', () => {
    const listCounts = (hostCount: number) =>
      plan('192.0.2.80:443', listHosts(hostCount), 9).map(({ count }) => count);
    expect(listCounts(10)).toEqual(Array(10).fill(5));
    expect(listCounts(26)).toEqual([...Array(25).fill(2), 0]);
    expect(plan('192.0.2.80:443', listHosts(26)).at(-1)?.skippedBecause).toContain('at most 50');
  });
});

describe('the result of --probe', () => {
  const evaluateReset = (destination: string, host: string) =>
    plan(destination, [host]).map((probe) =>
      evaluateProbe(probe, [{ outcome: 'reset', milliseconds: 1 }]),
    );

  it('only warns about a host that was invented to match a wildcard', () => {
    expect(evaluateReset('192.0.2.80:443', '*.example.com')).toMatchObject([
      { status: 'warn', probe: { target: 'https://www.example.com/' } },
    ]);
  });

  it('names a route domain as a caveat', () => {
    expect(evaluateReset('192.0.2.80%2:443', 'shop.example.com')).toMatchObject([
      { status: 'fail', message: expect.stringContaining('route domain 2') },
    ]);
  });
});
