// A Service with one replica rolls out. Its new pod is ready, but the pool, which has no monitor, still holds only the old one.

import { expect, it } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { createScene, type Scene } from '../support/cis/scene.ts';

const NEW_POD = '10.244.11.5';
const OLD_POD = '10.244.12.99';
const CONDITION = 'once the terminating pods stop, unless the pool is updated';

type Members = NonNullable<Parameters<typeof putPool>[2]>;

function publish({ device }: Scene, service: string, members: Members): void {
  const pool = `/k8s/Shared/${service}_80_shop`;
  putPool(device, pool, members);
  putVirtualServer(device, `${pool}_vs`, { pool });
}

async function startRollout(
  member: Partial<Members[number]> = {},
  options: Parameters<typeof createScene>[0] = {},
) {
  const scene = await createScene(options);
  scene.addService('web', [NEW_POD, OLD_POD]);
  publish(scene, 'web', [{ address: OLD_POD, port: 8080, ...member }]);
  return scene;
}

it('says that requests fail once the old pod stops, and keeps the status', async () => {
  const scene = await startRollout();

  const { code, text } = await scene.run();
  expect(code).toBe(2);
  expect(text).toContain(`Traffic may be lost: requests to shop/web fail ${CONDITION}.`);
  expect(text).toContain('That is normal for a moment during a rollout.');
  expect(text).not.toMatch(/all requests|serves no client|No member serves/);

  expect(JSON.parse((await scene.setup.doctor(['-o', 'json'])).stdout)).toMatchObject({
    verdict: { traffic: 'lost' },
    pools: [{ state: 'lost', loss: 'all', problem: 'all-down' }],
  });
  expect(await scene.run('trace', 'shop/web')).toMatchObject({
    code: 2,
    text: expect.stringContaining(`Service shop/web loses requests ${CONDITION}.`),
  });
});

it('passes once the pool also has the new pod', async () => {
  const scene = await createScene();
  scene.addService('web', [NEW_POD, OLD_POD]);
  publish(
    scene,
    'web',
    [NEW_POD, OLD_POD].map((address) => ({ address, port: 8080 })),
  );
  expect(await scene.run()).toMatchObject({
    code: 0,
    text: expect.not.stringContaining(CONDITION),
  });
});

it.each<[string, () => Promise<Scene>]>([
  ['a monitor marks the old pod as down', () => startRollout({ state: 'down' })],
  ['clients get no reply', () => startRollout({ connections: 9, traffic: 'unanswered' })],
  ["the old pod's node is NotReady", () => startRollout({}, { notReadyNodes: [12] })],
  [
    'the old pod is gone',
    () =>
      startRollout(
        { address: '10.244.12.7' },
        { units: [{ isAnswering: (ip) => ip !== '10.244.12.7' }] },
      ),
  ],
])('still says that all requests fail if %s', async (_, start) => {
  expect(await (await start()).run()).toMatchObject({
    code: 2,
    text: expect.stringContaining('Traffic is lost: all requests to shop/web fail.'),
  });
});

it('still says that all requests fail if the old pod has no route', async () => {
  const scene = await startRollout(
    {},
    { units: [{ isAnswering: (ip) => !ip.startsWith('10.244.12.') }] },
  );
  scene.device.drop('net/route/~Common~node-12');
  expect((await scene.run()).text).toContain('Traffic is lost: all requests to shop/web fail.');
});

it('tells the rollout from the outage of another application', async () => {
  const scene = await startRollout();
  scene.addService('api', ['10.244.13.6']);
  publish(scene, 'api', []);

  expect((await scene.run()).text).toContain(
    `Traffic is lost: all requests to shop/api fail, and requests to shop/web fail ${CONDITION}.`,
  );
});
