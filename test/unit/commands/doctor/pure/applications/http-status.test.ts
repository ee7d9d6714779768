import { describe, expect, it } from 'vitest';
import type { PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import type { DownReason } from '../../../../../../src/core/model/state.ts';
import {
  CIS_ROUTES,
  diagnoseApplications,
  HTTP_PORT,
  members,
  NODE_IPS,
  service,
  WEB_PODS,
} from '../application-site.ts';

const NOT_FOUND = '/Common/http: Response Code: 404 (Not Found)';
const UNAVAILABLE = '/Common/http: Response Code: 503 (Service Unavailable)';
const NO_CONNECTION = '/Common/http: Unable to connect';
const DEADLINE = 'No successful responses received before deadline.';
const NETWORK_CAUSES = /network policy|firewall|hypervisor|rp_filter|kube-proxy|doctor ping/;

function giveReason(downMembers: readonly PoolMember[], text: string): DownReason[] {
  return downMembers.map((member) => ({ ...member, cause: 'member-monitor', text }));
}

function diagnoseDownPool(text: string) {
  const downMembers = members(WEB_PODS, 'down');
  return diagnoseApplications({
    device: { members: downMembers },
    pings: { downReasons: giveReason(downMembers, text) },
  });
}

describe('a pool whose members all fail their monitor', () => {
  it.each([
    [NOT_FOUND, /status 404.*wrong path or a missing Host header/],
    ['http: Response Code: 400', /status 400.*wrong path or a missing Host header/],
    [UNAVAILABLE, /status 503.*The application reports an error/],
    ['Response Code: 500 (Internal Server Error).', /status 500.*The application reports an error/],
    ['/Common/http: Response Code: 200 (OK)', /status 200.*receive string/],
    ['/Common/http: Response Code: 302 (Found)', /status 302.*receive string/],
    [`${UNAVAILABLE}; Response Code: 200 (OK)`, /status 503/],
    [`/Common/other: Response Code: 200 (OK) ${NOT_FOUND}`, /status 404/],
  ])('is lost without a network cause if the reason is "%s"', (reason, advice) => {
    const { traffic, problem, fix, text } = diagnoseDownPool(reason);
    expect([traffic, problem?.id, problem?.status]).toEqual(['lost', 'bigip-pools', 'fail']);
    expect(fix).toMatch(advice);
    expect(fix).not.toMatch(NETWORK_CAUSES);
    expect(text).not.toContain('No pod on');
  });

  it.each([
    `${NO_CONNECTION}; Response Code: 200 (OK)`,
    `${NOT_FOUND}; Unable to connect`,
    `${UNAVAILABLE}; ${DEADLINE}`,
    `${NOT_FOUND} /Common/tcp: ${DEADLINE}`,
    `${NOT_FOUND}...`,
    '/Common/http: Response Code: 4040',
    '/Common/http_404: HTTP 404',
  ])('keeps the network causes if the reason is "%s"', (reason) => {
    const { text, fix } = diagnoseDownPool(reason);
    expect(text).toContain('No pod on node-11, node-12 is up');
    expect(fix).toContain('A host firewall');
    expect(fix?.replace(reason, DEADLINE)).toBe(diagnoseDownPool(DEADLINE).fix);
  });

  it('does not blame the network for pings that the answering pods ignore', () => {
    const downMembers = members(WEB_PODS, 'down');
    const { traffic, text } = diagnoseApplications({
      device: { members: downMembers },
      pings: {
        answers: Object.fromEntries(WEB_PODS.map((ip) => [ip, false])),
        downReasons: giveReason(downMembers, NOT_FOUND),
      },
    });
    expect(traffic).toBe('lost');
    expect(text).toContain('pods reachable on 2/3 nodes');
    expect(text).not.toMatch(/network policy|firewall|no pod replied/);
  });

  it('keeps the network causes for the members without a status', () => {
    const answering = members(['10.244.11.2'], 'down');
    const silent = members(['10.244.12.2'], 'down');
    const { traffic, problem, fix } = diagnoseApplications({
      device: { members: [...answering, ...silent] },
      pings: {
        downReasons: [...giveReason(answering, NOT_FOUND), ...giveReason(silent, NO_CONNECTION)],
      },
    });
    expect(traffic).toBe('lost');
    expect(problem?.message).toContain('No pod on node-12 is up');
    expect(fix).toMatch(
      /^The monitor of 10\.244\.11\.2 gets HTTP status 404.*\n.*another reason: 10\.244\.12\.2\.\n.*Unable to connect/,
    );
    expect(fix).toMatch(/A host firewall[\s\S]*doctor ping 10\.244\.12\.2/);
  });

  it('still reports missing routes, because the status cannot come from the pods', () => {
    const downMembers = members(WEB_PODS, 'down');
    const { traffic, text } = diagnoseApplications({
      device: { members: downMembers, routes: CIS_ROUTES.slice(2) },
      pings: { downReasons: giveReason(downMembers, UNAVAILABLE) },
    });
    expect(traffic).toBe('lost');
    expect(text).toContain('No correct route to node-11, node-12');
    expect(text).not.toContain('address and port answer');
  });

  it('names the wrong port of members that answer with a status', () => {
    const ports = [HTTP_PORT, { ...HTTP_PORT, name: 'admin', port: 90, targetPort: 9090 }];
    const downMembers = members(WEB_PODS, 'down', { port: 9090 });
    const { fix } = diagnoseApplications({
      services: [service('web', WEB_PODS, { ports })],
      device: { members: downMembers },
      pings: { downReasons: giveReason(downMembers, NOT_FOUND) },
    });
    expect(fix).toContain('port 9090, but the targetPort for port 80 of shop/web is 8080');
  });

  it('does not blame the firewall of nodes whose node ports answer', () => {
    const downMembers = members(NODE_IPS, 'down', { port: 30080 });
    const { traffic, fix } = diagnoseApplications({
      services: [service('web', WEB_PODS, { ports: [{ ...HTTP_PORT, nodePort: 30080 }] })],
      cis: { poolMemberType: 'nodeport', makesRoutes: false },
      device: { members: downMembers },
      pings: { downReasons: giveReason(downMembers, NOT_FOUND) },
    });
    expect(traffic).toBe('lost');
    expect(fix).toContain('HTTP status 404');
    expect(fix).not.toMatch(NETWORK_CAUSES);
  });
});

describe('a node whose pods are all down, while their pool is up on another node', () => {
  const downPods = ['10.244.12.2', '10.244.12.3'];
  const downMembers = members(downPods, 'down');
  const diagnoseReasons = (downReasons: readonly DownReason[]) =>
    diagnoseApplications({
      services: [service('web', ['10.244.11.2', ...downPods])],
      device: { members: [...members(['10.244.11.2'], 'up'), ...downMembers] },
      pings: { downReasons },
    });

  it('is not condemned if its pods answer with a status', () => {
    const { traffic, problem, fix } = diagnoseReasons(giveReason(downMembers, UNAVAILABLE));
    expect([traffic, problem?.status]).toEqual(['verified', 'warn']);
    expect(problem?.message).toMatch(/marks 10\.244\.12\.2, 10\.244\.12\.3 in .* as down/);
    expect(fix).not.toMatch(NETWORK_CAUSES);
  });

  it('is not a cause for a silent pod if another of its pods answers with a status', () => {
    const { problem, fix } = diagnoseReasons(giveReason(downMembers.slice(0, 1), UNAVAILABLE));
    expect(problem?.status).toBe('warn');
    expect(fix).toMatch(/Other pods on the same nodes respond.*\n1\. A network policy/);
    expect(fix).not.toContain('A host firewall');
  });

  it('is condemned if the status stands beside a connection error', () => {
    const { traffic, problem } = diagnoseReasons(
      giveReason(downMembers, `${NO_CONNECTION}; Response Code: 200 (OK)`),
    );
    expect([traffic, problem?.status]).toEqual(['lost', 'fail']);
    expect(problem?.message).toContain('marks every pool member on node-12 as down');
  });

  it('is condemned if the status comes from a node monitor', () => {
    const reasons = giveReason(downMembers, NOT_FOUND);
    const { traffic } = diagnoseReasons(
      reasons.map((reason) => ({ ...reason, cause: 'node-monitor' })),
    );
    expect(traffic).toBe('lost');
  });
});
