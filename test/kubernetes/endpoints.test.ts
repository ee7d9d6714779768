/** Clusters before Kubernetes 1.21 list their pods in Endpoints, which omit terminating pods. `kubernetes-1.18.test.ts` uses a real one. */
import { describe, expect, it } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { createScene } from '../support/cis/scene.ts';
import {
  ENDPOINTS_PATH,
  endpointsOf,
  SLICES_PATH,
  serveEndpoints,
} from '../support/kubernetes/endpoints.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { findGateway, useWatchedSites } from '../support/kubernetes/watched-site.ts';

const POOL = '/k8s/Shared/web_80_shop';
const PODS = ['10.244.11.5', '10.244.12.5'];
const OLD_POD = '10.244.13.7';
const DNS = endpointsOf('dns', ['10.244.11.2']);

type Members = Parameters<typeof putPool>[2] & object;

const toMembers = (addresses: readonly string[]) =>
  addresses.map((address) => ({ address, port: 8080 }));
const UNANSWERED_MEMBER = {
  address: OLD_POD,
  port: 8080,
  connections: 9,
  traffic: 'unanswered',
} as const;

async function createShop(pods: readonly string[], members: Members, notReadyNodes: number[] = []) {
  const scene = await createScene({
    units: [{ isAnswering: (ip) => ip !== OLD_POD }],
    notReadyNodes,
  });
  serveEndpoints(scene.api, [DNS, endpointsOf('web', pods)]);
  putPool(scene.device, POOL, members);
  putVirtualServer(scene.device, `${POOL}_vs`, { pool: POOL });
  return scene;
}

describe('doctor', () => {
  it.each<[string, string[], Members]>([
    ['does not answer pings', PODS, toMembers([...PODS, OLD_POD])],
    ['does not answer clients', PODS, [...toMembers(PODS), UNANSWERED_MEMBER]],
    ['was the last pod of its Service', [], toMembers([OLD_POD])],
  ])('only warns about a member that may be terminating, and %s', async (_, pods, members) => {
    const { setup } = await createShop(pods, members);
    const { code, failedIds, find } = await setup.diagnose();
    expect([code, failedIds]).toEqual([0, []]);
    expect(find('bigip-pool-members')).toMatchObject({
      status: 'warn',
      message: expect.stringContaining(OLD_POD),
    });
  });

  it('says that it cannot tell a terminating pod from one that is gone, if nothing tests the only member', async () => {
    const { device, setup } = await createShop(PODS, toMembers([OLD_POD]));
    device.fail({ path: 'util/ping', answer: 'role', times: 100 });
    expect(await setup.doctor()).toEndWith(0, { stdout: ['may be a terminating pod'] });
  });

  it.each<[string, Members, number[]]>([
    ['the pool has none of the ready pods', toMembers([OLD_POD]), []],
    ['its node is NotReady', [...toMembers(PODS), UNANSWERED_MEMBER], [13]],
  ])('fails for a dead member if %s', async (_, members, notReadyNodes) => {
    const { setup } = await createShop(PODS, members, notReadyNodes);
    expect((await setup.diagnose()).failedIds).toContain('bigip-pools');
  });

  describe('with an empty pool of an Ingress', () => {
    const INGRESS_POOL = '/k8s/ingress_shop_web';
    const UNREADY_PODS = endpointsOf('web', [], PODS);
    /** Endpoints that a user has written often have no `targetRef`. */
    const UNREADY_ADDRESSES = {
      ...UNREADY_PODS,
      subsets: [{ notReadyAddresses: PODS.map((ip) => ({ ip })), ports: [{ port: 8080 }] }],
    };

    async function createEmptyPools(endpoints: typeof DNS, pools = [INGRESS_POOL]) {
      const scene = await createScene();
      serveEndpoints(scene.api, [DNS, endpoints]);
      for (const pool of pools) {
        putPool(scene.device, pool, []);
        putVirtualServer(scene.device, `${pool}_vs`, { pool });
      }
      return scene;
    }

    it.each([
      ['refer to pods', UNREADY_PODS, 'pods-not-ready', 'No pod is ready'],
      [
        'refer to no pod',
        UNREADY_ADDRESSES,
        'empty-without-service',
        'no ready pod is listed for its Service',
      ],
    ])(
      'says that no pod is ready if the unready addresses %s',
      async (_, endpoints, problem, message) => {
        const scene = await createEmptyPools(endpoints);

        const { code, text } = await scene.run();
        expect(code).toBe(0);
        expect(text).toContain(message);
        expect(text).not.toContain('no Service');

        const { pools } = JSON.parse((await scene.setup.doctor(['-o', 'json'])).stdout);
        expect(pools).toMatchObject([{ service: 'shop/web', state: 'warning', problem }]);
      },
    );

    it('does not deny a ready pod beside addresses that refer to no pod', async () => {
      const { subsets = [] } = endpointsOf('web', ['10.244.13.5']);
      const scene = await createEmptyPools({
        ...UNREADY_ADDRESSES,
        subsets: [...subsets, ...UNREADY_ADDRESSES.subsets],
      });
      expect((await scene.run()).text).toContain('although ready pods are listed for shop/web.');
    });

    it('says nothing about the pods if the Endpoints were not read', async () => {
      const scene = await createEmptyPools(UNREADY_PODS);
      scene.api.lists.delete(ENDPOINTS_PATH);

      const { code, text } = await scene.run();
      expect(code).toBe(0);
      expect(text).toContain('The pool is empty, and the endpoints of its Service were not read');
      expect(text).not.toMatch(/no Service (was|is)|no ready pod/);
    });

    it('still says that another pool has no Service', async () => {
      const scene = await createEmptyPools(UNREADY_ADDRESSES, [
        INGRESS_POOL,
        '/k8s/ingress_shop_old',
      ]);

      const { text } = await scene.run();
      expect(text).toContain(`in pool ${INGRESS_POOL}, and no ready pod is listed for shop/web.`);
      expect(text).toContain(
        'in pool /k8s/ingress_shop_old, and no Service is known to belong to it.',
      );
    });
  });

  it('gives the same result from a support bundle', async () => {
    const { setup } = await createShop(PODS, [...toMembers(PODS), UNANSWERED_MEMBER]);
    expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
    expect(await setup.run(['doctor', '--from', 'case.tar.gz'])).toEndWith(0, {
      stdout: [OLD_POD],
    });
  });

  it.each(['endpoints', 'services'])(
    'names the missing permission to list %s',
    async (resource) => {
      const { api, setup } = await createShop(PODS, toMembers(PODS));
      api.listFailures.set(`/api/v1/${resource}`, 403);
      const { code, find } = await setup.diagnose();
      expect([code, find('bigip-pool-members')]).toMatchObject([
        0,
        { status: 'skip', message: expect.stringContaining(`no permission to list ${resource} (`) },
      ]);
    },
  );

  it.each([200, 403])(
    'requests no Endpoints after status %i for EndpointSlices',
    async (status) => {
      const { api, setup } = await createShop(PODS, toMembers(PODS));
      api.lists.set(SLICES_PATH, []);
      if (status !== 200) api.listFailures.set(SLICES_PATH, status);
      await setup.diagnose();
      const countRequests = (path: string) =>
        api.requestedUrls.filter((url) => url.startsWith(`${path}?`)).length;
      expect(['/api/v1/services', ENDPOINTS_PATH].map(countRequests)).toEqual([1, 0]);
    },
  );
});

describe('watch, with unmonitored members behind a default route,', () => {
  const startDevice = useBigipSimulators();
  const { createSite, startWatch } = useWatchedSites();

  async function createRollout(members = [...PODS, OLD_POD]) {
    const device = await startDevice();
    device.put('net/route', { name: 'default', network: 'default', gw: '10.1.10.1' });
    putPool(device, POOL, toMembers(members));
    putVirtualServer(device, `${POOL}_vs`, { pool: POOL });
    const nodes = [11, 12, 13].map((number) => leaseNode(number, number));
    const { site, server } = await createSite([device], nodes);
    serveEndpoints(server, [DNS, endpointsOf('web', PODS)]);
    return { device, site, server };
  }

  it.each([
    ['beside most ready pods', [...PODS, OLD_POD]],
    ['beside one ready pod', ['10.244.11.5', OLD_POD]],
    ['that is the only member', [OLD_POD]],
  ])('does not withhold the route to a terminating pod %s', async (_, members) => {
    const { device, site } = await createRollout(members);
    const watch = await startWatch(site);
    expect(await watch.until('the route', () => findGateway(device, 13))).toBe('10.1.10.13');
    expect(watch.listRecords('"risk"')).toEqual([]);
  });

  it('withholds the route to a virtual machine', async () => {
    const { device, site } = await createRollout();
    putPool(device, '/Common/machines', [{ address: '10.244.13.77' }]);
    putVirtualServer(device, '/Common/legacy', { pool: '/Common/machines' });
    const watch = await startWatch(site);
    await watch.untilLogged('"risk":"foreign-members-diverted"');
    expect(findGateway(device, 13)).toBeUndefined();
  });
});
