import { expect, it } from 'vitest';
import { connectAwaitedNetwork } from '../../../../../src/core/plan/bigip/vxlan/awaited-subnet.ts';
import { buildEditedSite, IN_SYNC_DEVICE } from './states.ts';

it('keeps the device, and so its forwarding table, if no self IP awaits a podCIDR', () => {
  expect(connectAwaitedNetwork(IN_SYNC_DEVICE, buildEditedSite())).toBe(IN_SYNC_DEVICE);
});
