// Runs `watch` in the site of the manual's examples.
import { createInterface } from 'node:readline';
import { withShop } from './recorded-shop.mjs';

const TIMEOUT_MS = 60_000;

/** Runs `watch` until `work` has finished. `waitForLine` returns the next log line that matches a pattern, without its time. */
export function watchShop(site, work) {
  return withShop({ ...site, hasSiteFile: true }, async ({ start, disguise, cluster }) => {
    const { child, result } = start('watch --listen 127.0.0.1:0');
    const timeout = setTimeout(() => child.kill(), TIMEOUT_MS);
    const lines = createInterface({ input: child.stderr })[Symbol.asyncIterator]();

    const waitForLine = async (pattern) => {
      for (let next = await lines.next(); !next.done; next = await lines.next()) {
        if (pattern.test(next.value)) return disguise(next.value.replace(/^\S+ /, ''));
      }
      throw new Error(`watch did not log ${pattern}:\n${(await result).stderr}`);
    };
    try {
      return await work({ cluster, waitForLine });
    } finally {
      clearTimeout(timeout);
      child.kill();
      await result;
    }
  });
}
