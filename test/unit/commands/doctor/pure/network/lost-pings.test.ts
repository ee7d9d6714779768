import { expect, it } from 'vitest';
import { hasLostRequestedPing } from '../../../../../../src/commands/doctor/pure/ping.ts';
import { diagnoseSite, host, NOT_READ, type Parts, read, trace } from '../observations.ts';

const POD = '10.244.12.2';
const lossyPings = trace().pings.map((ping) => ({ ...ping, received: 2 }));

it.each<[string, Parts, boolean]>([
  ['every ping has a reply', {}, false],
  ['this host is no node', { host: NOT_READ }, false],
  ['only a pod that was not named is silent', { silent: ['10.244.11.2'] }, false],
  ['the BIG-IP has sent no ping', { pings: { answers: {} } }, false],
  ['the pod does not reply to the BIG-IP', { silent: [POD] }, true],
  [
    'this node loses a packet',
    { host: read(host({ traces: [trace({ pings: lossyPings })] })) },
    true,
  ],
])('doctor ping tells whether a ping was lost if %s', (_, parts, isLost) => {
  expect(hasLostRequestedPing(diagnoseSite({ requestedPodIPs: [POD], ...parts }))).toBe(isLost);
});
