import { expect, it } from 'vitest';
import { CIS_ROUTES, diagnoseApplications, members, WEB_PODS } from '../application-site.ts';

const route = (network: string, gateway: string) => ({
  path: `/Common/via-${gateway}`,
  network,
  gateway,
  description: null,
});

it.each([
  [
    'names the wrong and the right gateway of a route',
    [route('10.244.11.0/24', '10.1.10.111'), ...CIS_ROUTES.slice(1)],
    'because the route to 10.244.11.0/24 points to 10.1.10.111 instead of 10.1.10.11.',
  ],
  [
    'names the node to which a wrong gateway belongs',
    [route('10.244.11.0/24', '10.1.10.12'), ...CIS_ROUTES.slice(1)],
    'points to 10.1.10.12 (node-12) instead of 10.1.10.11.',
  ],
  [
    'gives one example if several routes have a wrong gateway',
    [
      route('10.244.11.0/24', '10.1.10.111'),
      route('10.244.12.0/24', '10.1.10.112'),
      ...CIS_ROUTES.slice(2),
    ],
    'no correct routes to these subnets. For example, the route to 10.244.11.0/24 points to',
  ],
  [
    'calls a route missing if only a wider route covers the subnet',
    [route('10.244.0.0/16', '10.1.10.1'), ...CIS_ROUTES.slice(1)],
    'because it is missing a route to 10.244.11.0/24',
  ],
])('%s', (_, routes, message) => {
  const { problem } = diagnoseApplications({
    device: { routes, members: members(WEB_PODS, 'down') },
  });
  expect(problem?.message).toContain(message);
});
