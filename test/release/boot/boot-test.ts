import { beforeAll, describe, test } from 'vitest';
import { startApiServer } from '../../support/kubernetes/api-server.ts';
import { requireCapability } from '../../support/vitest/required-programs.ts';
import { buildImage, explainMissingGuestSupport } from './image.ts';
import { BootSite } from './site.ts';

/** These limits only end a run that hangs. */
const IMAGE_TIMEOUT_MS = 30 * 60_000;
const TEST_TIMEOUT_MS = 10 * 60_000;

let imageLayers = '';

/** Defines a test that gets a site of its own. If it fails, the guests' logs are printed. */
export const it = test.extend<{ site: BootSite }>({
  site: async ({ task }, use) => {
    const site = new BootSite(imageLayers, await startApiServer());
    try {
      await site.start();
      await use(site);
      if (task.result?.state !== 'fail') return;
      for (const guest of site.guests) console.error(await guest.readLog().catch(String));
    } finally {
      await site.stop();
    }
  },
});

/** Defines tests that boot guests. They run concurrently, because they mostly wait for timeouts. */
export function describeBoots(name: string, defineTests: () => void): void {
  const options = { concurrent: true, timeout: TEST_TIMEOUT_MS };
  describe(name, { ...options, ...requireCapability(explainMissingGuestSupport()) }, () => {
    beforeAll(async () => {
      imageLayers = await buildImage();
    }, IMAGE_TIMEOUT_MS);
    defineTests();
  });
}
