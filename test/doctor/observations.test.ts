// Each observation proves one thing, and the report says what was read. The expected results are model-labelled.
import { describe, expect, it } from 'vitest';
import { putVirtualServer } from '../support/bigip/applications.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { createScene, type Scene } from '../support/cis/scene.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';

const WEB_PODS = ['10.244.11.5', '10.244.12.5'];
const API_PODS = ['10.244.11.6', '10.244.12.6', '10.244.13.6'];
const NODE_IPS = ['10.1.10.11', '10.1.10.12', '10.1.10.13'];
const WEB_POOL = '/k8s/Shared/web_80_shop';

const UP = { state: 'up' };
const DOWN = { state: 'down' };
const REPLYING = { connections: 9, traffic: 'both' };
const UNANSWERED = { connections: 9, traffic: 'unanswered' };
const NOT_READY = { ready: false };

const toMembers = (addresses: readonly string[], ...fields: object[]) =>
  addresses.map((address) => Object.assign({ address, port: 8080 }, ...fields));

/** Adds a pool with a virtual server that uses SNAT automap. */
function publish(
  device: BigIpSimulator,
  pool: string,
  members: readonly object[],
  { destination = '192.0.2.80:80', ipProtocol = 'tcp', ...settings }: Record<string, unknown> = {},
) {
  const [, partition, ...names] = pool.split('/');
  const name = { partition, subPath: names.slice(0, -1).join('/'), name: names.at(-1) };
  device.put('ltm/pool', { ...name, ...settings, members });
  putVirtualServer(device, `${pool}_vs`, {
    pool,
    destination: `${destination}`,
    ipProtocol: `${ipProtocol}`,
  });
}

/** Adds `shop/web`, beside an application that works on every node. */
async function createShop(...options: Parameters<typeof createScene>) {
  const scene = await createScene(...options);
  scene.addService('web', WEB_PODS);
  addWorkingApi(scene);
  return scene;
}

function addWorkingApi(scene: Scene, pods = API_PODS) {
  scene.addService('api', pods);
  for (const device of scene.devices)
    publish(device, '/k8s/Shared/api_80_shop', toMembers(pods, UP), {
      destination: '192.0.2.81:80',
    });
}

async function expectReport(
  scene: Scene,
  args: string[],
  code: number,
  parts: string[],
  absentParts: string[] = [],
) {
  const { code: actualCode, text } = await scene.run(...args);
  expect(actualCode, text).toBe(code);
  for (const part of parts) expect(text).toContain(part);
  for (const part of absentParts) expect(text).not.toContain(part);
}

const TRACE = ['trace', 'shop/web'];

describe('client packets that get no answer', () => {
  it('are a loss in an unmonitored pool, which a network policy may cause', async () => {
    const scene = await createShop();
    publish(scene.device, WEB_POOL, toMembers(WEB_PODS, UNANSWERED));
    await expectReport(scene, [], 2, ['all requests to shop/web fail', 'A network policy']);
    await expectReport(scene, TRACE, 2, ['loses all requests', 'A network policy']);
  });

  it('are a loss although the monitors are up, and the report names the floating self IP', async () => {
    const scene = await createShop();
    const trafficGroup = '/Common/traffic-group-1';
    const { vlan } = scene.device.list('net/self')[0] ?? {};
    scene.device.put('net/self', {
      name: 'floating',
      address: '10.1.10.250/24',
      vlan,
      trafficGroup,
    });
    publish(scene.device, WEB_POOL, toMembers(WEB_PODS, UP, UNANSWERED));
    await expectReport(scene, [], 2, ['Traffic is lost', 'the floating self IP 10.1.10.250,']);
  });

  it('outweigh the readiness of a pod whose node died together with CIS', async () => {
    const isAnswering = (ip: string) => !/^10\.244\.12\.|\.12$/.test(ip);
    const scene = await createScene({
      units: [{ isAnswering }],
      notReadyNodes: [12],
      cisReplicas: 0,
    });
    const conditions = { '10.244.12.5': { ready: false, terminating: true } };
    scene.addService('web', WEB_PODS, { conditions });
    publish(scene.device, WEB_POOL, [
      ...toMembers(['10.244.11.5'], REPLYING),
      ...toMembers(['10.244.12.5'], UNANSWERED),
    ]);
    await expectReport(scene, [], 2, [
      'some requests to shop/web fail',
      'These nodes are NotReady: node-12',
    ]);
  });

  it('do not turn a rollout into a loss', async () => {
    const scene = await createScene();
    scene.addService('web', [...WEB_PODS, '10.244.13.99']);
    publish(scene.device, WEB_POOL, [
      ...toMembers(WEB_PODS, REPLYING),
      ...toMembers(['10.244.13.99', '10.244.13.7'], UNANSWERED),
    ]);
    expect(await scene.readVerdict()).toMatchObject({ code: 0, traffic: 'verified' });
  });

  it('do not turn a rollout into a loss while the monitor of a terminating pod lags', async () => {
    const scene = await createScene();
    scene.addService('web', ['10.244.11.5', '10.244.12.99']);
    publish(scene.device, WEB_POOL, [
      ...toMembers(['10.244.11.5'], UP),
      ...toMembers(['10.244.12.99'], UP, UNANSWERED),
    ]);
    expect(await scene.readVerdict()).toMatchObject({ code: 0, traffic: 'verified' });
  });

  it.each([
    ['is not ready', WEB_PODS, {}, 'Their pods are not ready'],
    ['is gone', ['10.244.11.5'], UP, 'members whose pods are gone'],
  ])('blame no firewall if the pod %s', async (_, pods, monitorState, cause) => {
    const scene = await createScene({ cisReplicas: 0 });
    scene.addService('web', pods, { conditions: { '10.244.12.5': NOT_READY } });
    publish(scene.device, WEB_POOL, [
      ...toMembers(['10.244.11.5'], monitorState),
      ...toMembers(['10.244.12.5'], monitorState, UNANSWERED),
    ]);
    await expectReport(scene, [], 2, [cause, 'CIS is not running'], ['firewall']);
  });

  it('are a loss in a pool of CIS that has only the addresses of replaced nodes', async () => {
    const scene = await createScene({ cisReplicas: 0 });
    scene.addService('web', WEB_PODS, { nodePort: 30080 });
    const members = toMembers(['10.1.10.91', '10.1.10.92'], UNANSWERED, { port: 30080 });
    publish(scene.device, WEB_POOL, members);
    await expectReport(scene, [], 2, ['all requests to shop/web fail']);
  });

  it.each([
    ['a TCP monitor', 0, '/Common/tcp', 'has members that send no packets back'],
    ['an ICMP monitor', 2, '/Common/gateway_icmp', 'some requests to shop/web fail'],
  ])(
    'beside a sibling that replies, with %s that is up, give status %i',
    async (_, code, monitor, verdict) => {
      const scene = await createShop();
      const members = [
        ...toMembers(['10.244.11.5'], UP, REPLYING),
        ...toMembers(['10.244.12.5'], UP, UNANSWERED),
      ];
      publish(scene.device, WEB_POOL, members, { monitor });
      await expectReport(scene, [], code, [verdict]);
    },
  );

  describe.each(['automap', 'none'] as const)('with the SNAT setting %s', (snat) => {
    async function createPool(counters: object) {
      const scene = await createShop();
      publish(scene.device, WEB_POOL, toMembers(WEB_PODS, UP, counters));
      putVirtualServer(scene.device, `${WEB_POOL}_vs`, { pool: WEB_POOL, ipProtocol: 'tcp', snat });
      return scene;
    }

    it('are a warning with both readings if no client connects', async () => {
      const scene = await createPool({ connections: 9, traffic: 'resets' });
      const readings = 'Either requests fail, or the packets belong to connections that have ended';
      await expectReport(
        scene,
        [],
        0,
        ['Change nothing unless requests fail', readings],
        ['Clients get no'],
      );
      await expectReport(scene, TRACE, 0, [], ['loses']);
    });

    it.each([
      ['clients connect', UNANSWERED],
      ['the members have never replied', { connections: 0, traffic: 'resets' }],
    ])('are a loss if %s', async (_, counters) => {
      await expectReport(await createPool(counters), [], 2, ['all requests to shop/web fail']);
    });
  });

  it('do not push a member that is down out of the verdict, if no client connects', async () => {
    const scene = await createShop();
    const idle = { connections: 9, traffic: 'resets' };
    for (const [index, name] of ['db-a', 'db-b', 'db-c'].entries()) {
      const pods = [`10.244.11.${20 + index}`];
      const destination = `192.0.2.${90 + index}:80`;
      scene.addService(name, pods);
      publish(scene.device, `/k8s/Shared/${name}_80_shop`, toMembers(pods, UP, idle), {
        destination,
      });
    }
    const members = [...toMembers(['10.244.11.5'], UP), ...toMembers(['10.244.12.5'], DOWN)];
    publish(scene.device, WEB_POOL, members);

    const verdict = 'Needs attention: shop/web has members that are down, shop/db-a has members';
    await expectReport(scene, [], 0, [verdict]);
  });

  it.each([
    ['standby', 0],
    ['active', 2],
  ] as const)('give a unit that is %s the status %i', async (failoverState, code) => {
    const scene = await createShop({ units: [{ failoverState }] });
    publish(scene.device, WEB_POOL, toMembers(WEB_PODS, UP, UNANSWERED));
    const { code: actualCode, text } = await scene.run();
    expect([actualCode, text.includes('gets none back')], text).toEqual([code, code === 2]);
  });

  describe('behind a virtual server with direct server return', () => {
    async function createPool(otherServer?: Parameters<typeof putVirtualServer>[2]) {
      const scene = await createShop();
      publish(scene.device, WEB_POOL, toMembers(WEB_PODS, UP, { traffic: 'unanswered' }));
      const common = { pool: WEB_POOL, ipProtocol: 'tcp' };
      const direct = { ...common, snat: 'none', translateAddress: 'disabled' } as const;
      putVirtualServer(scene.device, `${WEB_POOL}_vs`, direct);
      if (otherServer) {
        const fields = { ...common, destination: '192.0.2.82:80', ...otherServer };
        putVirtualServer(scene.device, `${WEB_POOL}_other`, fields);
      }
      return scene;
    }

    it.each([
      ['alone', undefined],
      ['beside a disabled one that translates addresses', { isDisabled: true }],
    ])('are normal if it is %s', async (_, otherServer) => {
      const scene = await createPool(otherServer);
      await expectReport(scene, [], 0, ['Traffic is verified'], ['gets none back', 'Enable SNAT']);
      const condition = 'With address translation, the nodes must route replies';
      await expectReport(scene, TRACE, 0, [condition], ['gets none back', 'Enable SNAT']);
    });

    it('are a warning beside an idle one that translates addresses', async () => {
      const scene = await createPool({ translateAddress: 'enabled' });
      await expectReport(scene, [], 0, ['whose replies bypass the BIG-IP'], ['Enable SNAT']);
    });
  });

  it('are ignored if a further sample does not confirm them', async () => {
    const scene = await createShop();
    publish(scene.device, WEB_POOL, toMembers(WEB_PODS, UNANSWERED, { busyReads: 2 }));
    await expectReport(scene, [], 0, ['Traffic is verified'], ['gets none back']);
  });

  it('are ignored with UDP', async () => {
    const scene = await createShop();
    publish(scene.device, WEB_POOL, toMembers(WEB_PODS, UNANSWERED), { ipProtocol: 'udp' });
    await expectReport(scene, [], 0, ['Traffic is verified'], ['gets none back']);
  });

  it('are ignored on the UDP port of a Service, if the virtual server takes any protocol', async () => {
    const scene = await createScene();
    const ports = [
      { name: 'syslog', protocol: 'UDP', port: 514, targetPort: 514, nodePort: 30514 },
      { name: 'metrics', protocol: 'TCP', port: 9100, targetPort: 9100, nodePort: 30100 },
    ];
    scene.api.addObjects([
      serviceOf('syslog', { type: 'NodePort', ports }),
      sliceOf('syslog', { '10.244.11.5': 'node-11' }),
    ]);
    const members = toMembers(NODE_IPS, UNANSWERED, { port: 30514 });
    publish(scene.device, '/Common/syslog', members, { ipProtocol: 'any' });
    await expectReport(scene, [], 0, ['1 pool serves all its members'], ['gets none back']);
  });

  it('are sampled in a bounded number of pools, and always in those of a trace', async () => {
    const scene = await createShop();
    for (let index = 10; index < 50; index++) {
      const pods = [`10.244.11.${index}`];
      scene.addService(`app${index}`, pods);
      const settings = { destination: `192.0.2.${index}:80` };
      publish(
        scene.device,
        `/k8s/Shared/app${index}_80_shop`,
        toMembers(pods, index % 2 ? UP : {}),
        settings,
      );
    }
    publish(scene.device, WEB_POOL, toMembers(['10.244.11.5'], UNANSWERED));

    await expectReport(scene, [], 0, ['The client traffic of 26 pools on bigip-1 was not checked']);
    const statisticsRequests = scene.device.requests.filter(({ path }) =>
      path.endsWith('/members/stats'),
    );
    expect(statisticsRequests).toHaveLength(1 + 10 + 5);
    await expectReport(scene, TRACE, 2, ['loses all requests']);
  });
});

describe('an observation that proves only the path', () => {
  const ICMP = { monitor: '/Common/gateway_icmp' };

  it('does not make node ports serve whose Service has no ready pod', async () => {
    const scene = await createScene();
    const conditions = Object.fromEntries(WEB_PODS.map((ip) => [ip, NOT_READY]));
    scene.addService('web', WEB_PODS, { nodePort: 30080, conditions });
    publish(scene.device, '/Common/front', toMembers(NODE_IPS, UP, { port: 30080 }), ICMP);
    await expectReport(scene, [], 0, ['Down: shop/web has no ready pod', '0/3']);
    await expectReport(scene, TRACE, 2, ['has no serving member']);
  });

  it('does not hide a node port that no Service has', async () => {
    const scene = await createScene();
    scene.addService('web', WEB_PODS, { nodePort: 30080 });
    publish(scene.device, '/Common/front', toMembers(NODE_IPS, UP, { port: 31999 }), ICMP);
    expect(await scene.readVerdict()).toMatchObject({
      code: 0,
      message: expect.stringContaining('/Common/front uses a node port that no Service has'),
    });
    await expectReport(scene, [], 0, ['doctor trace http://192.0.2.80/ --probe']);
  });

  it.each([
    ['an ICMP monitor', 2, UP, ICMP],
    ['counters that grow in both directions', 2, REPLYING, {}],
    ['a TCP monitor', 0, UP, { monitor: '/Common/tcp' }],
  ])(
    'on a port that the Service does not list, %s gives status %i',
    async (_, code, fields, settings) => {
      const scene = await createShop();
      publish(scene.device, WEB_POOL, toMembers(WEB_PODS, fields, { port: 80 }), settings);
      await expectReport(scene, [], code, ['wrong port']);
    },
  );
});

describe('the report shows the difference that it read', () => {
  it.each([
    ['with', DOWN],
    ['without', {}],
  ])('names the nodes that have the pods of a Local Service, %s a monitor', async (_, fields) => {
    const scene = await createScene();
    scene.addService('web', ['10.244.13.5'], { nodePort: 30080, isLocal: true });
    publish(
      scene.device,
      '/Common/front',
      toMembers(NODE_IPS.slice(0, 2), fields, { port: 30080 }),
    );
    for (const args of [[], TRACE])
      await expectReport(scene, args, 2, [
        'externalTrafficPolicy: Local',
        'not members of pool /Common/front: node-13',
      ]);
  });

  it.each([
    ['with', DOWN, UP],
    ['without', {}, {}],
  ])(
    'names the standby that has the right members, %s a monitor',
    async (_, oldFields, newFields) => {
      const isAnswering = (ip: string) => !ip.endsWith('.77');
      const scene = await createShop({
        units: [
          { hostname: 'a.example.com', peer: 'b.example.com', isAnswering },
          {
            hostname: 'b.example.com',
            peer: 'a.example.com',
            failoverState: 'standby',
            underlay: '10.1.10.246/24',
          },
        ],
      });
      const [active, standby] = scene.devices as [BigIpSimulator, BigIpSimulator];
      publish(active, WEB_POOL, toMembers(['10.244.11.77', '10.244.12.77'], oldFields));
      publish(standby, WEB_POOL, toMembers(WEB_PODS, newFields));
      for (const args of [[], TRACE])
        await expectReport(
          scene,
          args,
          2,
          ['the standby unit, has the right members', 'ConfigSync'],
          ['log of CIS'],
        );
    },
  );

  it.each([
    [1, ['10.42.1.5', '10.42.2.5']],
    [0, ['10.42.1.5', '10.42.2.5']],
    [0, ['10.244.11.77', '10.244.12.77']],
  ])(
    'with %i replicas of CIS, says that another cluster may serve the members %j',
    async (cisReplicas, addresses) => {
      const scene = await createScene({ cisReplicas });
      for (const number of [11, 12])
        scene.device.put('net/route', {
          name: `node-${number}`,
          network: `${addresses[number - 11]?.replace(/\d+$/, '0')}/24`,
          gw: `10.1.10.1${number}`,
        });
      scene.addService('web', ['10.244.13.5']);
      scene.api.logs.set('kube-system/cis', []);
      scene.api.addObjects([
        {
          apiVersion: 'cis.f5.com/v1',
          kind: 'VirtualServer',
          metadata: { name: 'web', namespace: 'shop', labels: { f5cr: 'true' } },
          spec: {
            virtualServerAddress: '192.0.2.80',
            pools: [{ service: 'web', servicePort: 80 }],
          },
        },
      ]);
      publish(scene.device, WEB_POOL, toMembers(addresses, UP));

      for (const args of [['-o', 'json'], TRACE]) {
        const { text } = await scene.run(...args);
        expect(text).toMatch(/another cluster may serve/i);
        expect(text).not.toMatch(
          /has stopped|Start the|start it|Scale the|scale deployment|rollout restart/,
        );
      }
    },
  );

  it('does not recommend a ConfigSync from a standby whose members are no pods', async () => {
    const scene = await createShop({
      units: [
        { hostname: 'a.example.com', peer: 'b.example.com' },
        {
          hostname: 'b.example.com',
          peer: 'a.example.com',
          failoverState: 'standby',
          underlay: '10.1.10.246/24',
        },
      ],
    });
    const [active, standby] = scene.devices as [BigIpSimulator, BigIpSimulator];
    publish(active, WEB_POOL, toMembers(['10.244.11.5'], UP));
    publish(standby, WEB_POOL, toMembers(['10.244.11.77', '10.244.12.77'], UP));
    await expectReport(scene, [], 0, ['is missing from pool'], ['has the right members']);
  });

  it.each([UP, DOWN])(
    'does not recommend starting CIS if one pool of its partition has foreign members that are $state',
    async (state) => {
      const scene = await createShop({ cisReplicas: 0 });
      publish(scene.device, WEB_POOL, toMembers(['10.42.1.5', '10.42.2.5'], state));
      const { text } = await scene.run('-o', 'json');
      expect(text).toContain('Another cluster may serve the partition k8s');
      expect(text).not.toMatch(/Start the|Scale the|rollout restart/);
    },
  );

  it("says what starting CIS does, if the partition is this cluster's", async () => {
    const scene = await createShop({ cisReplicas: 0 });
    await expectReport(scene, [], 0, [
      'scale deployment/cis --replicas=1',
      'it replaces its whole partition',
    ]);
  });
});

describe('false alarms', () => {
  it('one pod with two ports does not condemn its node', async () => {
    const scene = await createScene();
    scene.addService('web', ['10.244.11.5', '10.244.13.5'], { targetPorts: [8080, 8443] });
    for (const [pool, port] of [
      [WEB_POOL, 8080],
      ['/k8s/Shared/web_81_shop', 8443],
    ] as const) {
      const members = [
        ...toMembers(['10.244.11.5'], UP, { port }),
        ...toMembers(['10.244.13.5'], DOWN, { port }),
      ];
      publish(scene.device, pool, members, { destination: `192.0.2.80:${port}` });
    }
    await expectReport(
      scene,
      [],
      0,
      ['Needs attention: shop/web has members that are down'],
      ['Nothing responds'],
    );
  });

  it('unanswered pings alone leave the traffic unverified', async () => {
    const scene = await createScene({
      units: [{ isAnswering: (ip) => !ip.startsWith('10.244.') }],
    });
    scene.addService('web', WEB_PODS);
    publish(scene.device, WEB_POOL, toMembers(WEB_PODS));
    expect(await scene.readVerdict()).toMatchObject({ code: 2, traffic: 'not-verified' });
    await expectReport(scene, [], 2, ['only ignore pings', '--probe'], ['Traffic is lost']);
    await expectReport(scene, TRACE, 2, ['is not verified', 'only ignore pings']);
  });

  it("an account that cannot see CIS's partition leaves the traffic unverified", async () => {
    const restrictions = { partitions: [] };
    const scene = await createShop({
      units: [{ restrictions }],
      cisArgs: ['--static-routing-mode=true'],
    });
    for (const number of [11, 12, 13]) {
      scene.device.drop(`net/route/~Common~node-${number}`);
      const route = { network: `10.244.${number}.0/24`, gw: `10.1.10.${number}` };
      scene.device.put('net/route', {
        partition: 'k8s',
        name: `k8s-node-${number}-${route.gw}`,
        ...route,
      });
    }
    expect(await scene.readVerdict()).toMatchObject({ code: 2, traffic: 'not-verified' });
  });
});

describe('observations with two readings', () => {
  it('monitors that pick the leader of a database', async () => {
    const scene = await createScene();
    for (const [index, name] of ['orders', 'users'].entries()) {
      const pods = [11, 12, 13].map((node) => `10.244.${node}.${20 + index}`);
      scene.addService(name, pods);
      const members = [...toMembers(pods.slice(0, 1), UP), ...toMembers(pods.slice(1), DOWN)];
      publish(scene.device, `/k8s/Shared/${name}_80_shop`, members, {
        destination: `192.0.2.${index + 1}:5432`,
      });
    }
    for (const args of [[], ['trace', 'shop/orders']])
      await expectReport(
        scene,
        args,
        2,
        ['answer pings', 'the leader of a database', 'own client', ':5432/ --probe'],
        ['Nothing responds', 'Traffic is lost'],
      );
  });

  it('members that are gone beside a terminating pod', async () => {
    const scene = await createScene({ units: [{ isAnswering: (ip) => !/\.7\d$/.test(ip) }] });
    scene.addService('web', ['10.244.11.5', '10.244.12.99']);
    publish(
      scene.device,
      WEB_POOL,
      toMembers(['10.244.11.5', ...[1, 2, 3, 4].map((host) => `10.244.12.7${host}`)]),
    );
    for (const args of [[], TRACE])
      await expectReport(scene, args, 0, ['rollout', 'stuck', '--probe']);
  });

  it('the pool of an application that was uninstalled', async () => {
    const scene = await createShop({ units: [{ isAnswering: (ip) => !ip.endsWith('.77') }] });
    publish(scene.device, '/Common/blog', toMembers(['10.244.11.77'], DOWN));
    await expectReport(scene, [], 2, [
      'Either the application is broken, or it was uninstalled',
      'ignore',
    ]);
  });

  it('members of lower priority that serve all clients', async () => {
    const scene = await createShop();
    const members = [
      ...toMembers(WEB_PODS, DOWN, { priorityGroup: 10 }),
      ...toMembers(['10.42.1.5'], UP, { priorityGroup: 1 }),
    ];
    publish(scene.device, WEB_POOL, members, { minActiveMembers: 1 });
    for (const args of [[], TRACE])
      await expectReport(
        scene,
        args,
        2,
        ['is served only by members of lower priority', 'drained on purpose', '--probe'],
        ['all requests'],
      );
  });
});

it('a green doctor says that it sent no request, and offers to send some', async () => {
  const scene = await createScene();
  addWorkingApi(scene);
  await expectReport(scene, [], 0, [
    'doctor sent no client request',
    'doctor trace http://192.0.2.81/ --probe --bigip',
  ]);
});
