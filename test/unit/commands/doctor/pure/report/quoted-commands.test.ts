import { expect, it } from 'vitest';
import { suggestFloatingSelfIp } from '../../../../../../src/core/plan/bigip/vxlan/floating-self-ip.ts';
import { CIS_ROUTES, diagnoseApplications, members, WEB_PODS } from '../application-site.ts';

const DOWN_MEMBERS = members(WEB_PODS, 'down');

it('quotes the name of a route in a tmsh command for the shell', () => {
  const routes = CIS_ROUTES.map((route, index) => ({
    ...route,
    path: `/Common/pods$${index}`,
    ...(index === 0 && { gateway: '10.1.10.12' }),
  }));
  const { text } = diagnoseApplications({
    cis: { makesRoutes: false },
    device: { routes, members: DOWN_MEMBERS },
  });
  expect(text).toContain("tmsh modify net route 'pods$0' gw 10.1.10.11");
});

it('quotes the namespace and name of the CIS Deployment', () => {
  const { fix } = diagnoseApplications({
    cis: { namespace: 'a b', name: 'c;d' },
    device: { routes: CIS_ROUTES.slice(1), members: DOWN_MEMBERS },
  });
  expect(fix).toContain("kubectl -n 'a b' logs deployment/'c;d'");
});

it('quotes the VLAN and traffic group of a floating self IP', () => {
  const { line } = suggestFloatingSelfIp({ selfIps: [] }, '/Common/a&b', '/Common/c*');
  expect(line).toContain("vlan '/Common/a&b' traffic-group '/Common/c*'");
});
