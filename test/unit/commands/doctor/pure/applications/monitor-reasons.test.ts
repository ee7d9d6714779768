import { describe, expect, it } from 'vitest';
import { isHealthy } from '../../../../../../src/commands/doctor/pure/check.ts';
import { selectFollowUpPings } from '../../../../../../src/commands/doctor/pure/paths/ping-rounds.ts';
import { selectProbeTargets } from '../../../../../../src/commands/doctor/pure/paths/probe-targets.ts';
import type { Monitor, PoolMember } from '../../../../../../src/core/model/bigip/objects.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  diagnoseApplications,
  members,
  observeApplications,
  service,
  WEB_PODS,
  WEB_POOL,
} from '../application-site.ts';

const MONITOR = '/Common/web';
const REQUEST = { method: 'GET', path: '/health' };
const NO_VERSION = { request: REQUEST, sendDefect: 'no-version' } as const;
const DEADLINE = `${MONITOR}: No successful responses received before deadline.`;
const MALFORMED = "The monitor's send string is malformed";
const API_POOL = '/k8s/Shared/api_8080_shop';
const API_PODS = ['10.244.11.3', '10.244.12.3'];

/** Returns the advice for a pool whose members are all down with the same reason, although they reply to pings. */
function advise(
  fields: Partial<Monitor>,
  text: string,
  otherMembers: readonly PoolMember[] = [],
  rule = [MONITOR],
) {
  const downMembers = members(WEB_PODS, 'down');
  const { fix } = diagnoseApplications({
    services: [service('web', WEB_PODS), service('api', API_PODS)],
    device: {
      members: [...downMembers, ...otherMembers],
      monitorRules: [WEB_POOL, API_POOL].map((pool) => ({ pool, monitors: rule })),
      monitors: [{ path: MONITOR, type: 'http', needsReply: true, ...fields }],
    },
    pings: {
      answers: Object.fromEntries(WEB_PODS.map((ip) => [ip, true])),
      downReasons: downMembers.map((member) => ({ ...member, cause: 'member-monitor', text })),
    },
  });
  return fix ?? '';
}

describe('a send string', () => {
  const BAD_REQUEST = `${MONITOR}: Response Code: 400`;

  it.each([
    [NO_VERSION, 'has no HTTP version'],
    [{ sendDefect: 'no-request' } as const, 'is not an HTTP request'],
  ])(
    'with %j is the first cause of status 400, and of a failure without a status',
    (fields, problem) => {
      expect(advise(fields, BAD_REQUEST)).toContain(
        `answer. The send string of ${MONITOR} ${problem}`,
      );
      expect(advise(fields, BAD_REQUEST)).not.toContain('wrong path');
      expect(advise(fields, DEADLINE)).toContain(
        `1. ${MALFORMED}. The send string of ${MONITOR} ${problem}`,
      );
    },
  );

  it('is not called malformed if it is a valid request, or if the status is 404', () => {
    expect(advise({ request: REQUEST }, BAD_REQUEST)).toContain('wrong path or a missing Host');
    expect(advise({ request: REQUEST }, DEADLINE)).not.toMatch(/malformed|Unlike the monitor/);
    expect(advise(NO_VERSION, `${MONITOR}: Response Code: 404`)).toContain('wrong path');
  });

  it('is no cause if the monitor has no receive string, or is up in another pool', () => {
    expect(advise({ ...NO_VERSION, needsReply: false }, DEADLINE)).not.toContain(MALFORMED);
    expect(advise(NO_VERSION, DEADLINE, members(API_PODS, 'up', { pool: API_POOL }))).not.toContain(
      MALFORMED,
    );
  });

  it('differs from the request of the printed command, which says so', () => {
    expect(advise(NO_VERSION, BAD_REQUEST)).toMatch(
      /curl sends an HTTP version.*\n {2}curl .*--http1\.0/,
    );
    expect(advise({ sendDefect: 'no-request' }, DEADLINE)).toContain('curl sends a valid request');
  });
});

describe('the causes that need a connection', () => {
  const AFTER_CONNECTING = /TLS|expects their response|send string/;

  it.each([
    `${MONITOR}: Unable to connect`,
    `${MONITOR}: Unable to connect. /Common/tcp: Unable to connect.`,
  ])('are omitted for "%s"', (reason) => {
    expect(advise(NO_VERSION, reason)).toContain(
      'Check that they listen on port 8080, which is the targetPort',
    );
    expect(advise(NO_VERSION, reason)).not.toMatch(AFTER_CONNECTING);
  });

  it.each([DEADLINE, `${MONITOR}: Unable to connect; Response Code: 200`])(
    'remain for "%s"',
    (reason) => {
      expect(advise(NO_VERSION, reason)).toMatch(/send string[\s\S]*expects their response.*TLS/);
    },
  );
});

describe('a status', () => {
  it('may be old if its monitor has no receive string', () => {
    const fix = advise({ needsReply: false }, `${MONITOR}: Response Code: 503`);
    expect(fix).toMatch(/503"\. The status may be from an earlier check[\s\S]*possible causes/);
  });

  it.each(['/Common/unread: Response Code: 503', 'Response Code: 503'])(
    'counts if "%s" can come from another monitor',
    (reason) => {
      const fix = advise({ needsReply: false }, reason, [], [MONITOR, '/Common/unread']);
      expect(fix).toContain('The application reports an error');
    },
  );
});

describe('a status from a node whose pods ignore pings', () => {
  /** The members on node-12 are down with the status. Each list of pods is one Service with its pool. */
  function diagnoseWithPings(podLists: readonly string[][], silent: RegExp, status = 200) {
    const poolMembers = podLists.flatMap((pods, index) =>
      pods.flatMap((ip) =>
        members([ip], ip.includes('.12.') ? 'down' : 'up', {
          pool: `/k8s/Shared/app${index}_8080_shop`,
        }),
      ),
    );
    const downMembers = poolMembers.filter(({ monitored }) => monitored === 'down');
    const text = `${MONITOR}: Response Code: ${status}`;
    const downReasons = downMembers.map((member) => ({
      ...member,
      cause: 'member-monitor' as const,
      text,
    }));
    const site = {
      services: podLists.map((pods, index) => service(`app${index}`, pods)),
      device: {
        members: poolMembers,
        monitorRules: poolMembers.map(({ pool }) => ({ pool, monitors: [MONITOR] })),
        monitors: [{ path: MONITOR, type: 'http', needsReply: true }],
      },
    };
    const ping = (ips: readonly string[]) =>
      Object.fromEntries(ips.map((ip) => [ip, !silent.test(ip)]));
    const firstRound = {
      answers: ping(downMembers.map(({ address }) => address)),
      drops: null,
      failure: null,
    };
    const observations = observeApplications({ ...site, pings: firstRound });
    const followUpIPs = [...diagnose(observations).trafficByBigip.values()].flatMap((traffic) =>
      selectFollowUpPings(selectProbeTargets(traffic, observations.observed), firstRound),
    );

    const parts = {
      ...site,
      pings: { answers: { ...firstRound.answers, ...ping(followUpIPs) }, downReasons },
    };
    const { checks } = diagnose(observeApplications(parts));
    return { checks, text: diagnoseApplications(parts).text.replace(/\s+/g, ' ') };
  }
  const SINGLE_PODS = [['10.244.11.2'], ['10.244.12.2'], ['10.244.12.3'], ['10.244.13.2']];

  it('does not verify the node if the pods of other Services reply', () => {
    const { text } = diagnoseWithPings(SINGLE_PODS, /\.12\b/);
    expect(text).toContain('2/3 nodes (2 verified by health monitor)');
    expect(text).toContain('Pods on node-12 do not reply to pings');
  });

  it('verifies the node if all pods ignore pings', () => {
    expect(diagnoseWithPings(SINGLE_PODS, /^10\.244\./).text).toContain(
      '3 verified by health monitor',
    );
  });

  it.each([200, 503])(
    'fails no check if a policy drops the pings of one Service, and the status is %i',
    (status) => {
      for (const otherPod of ['10.244.13.2', '10.244.11.3']) {
        const { checks } = diagnoseWithPings([WEB_PODS, [otherPod]], /^10\.244\.1[12]\.2$/, status);
        expect(isHealthy(checks)).toBe(true);
      }
    },
  );
});
