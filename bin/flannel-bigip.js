#!/usr/bin/env node
// Starts the bundle in dist/. A fresh clone has no bundle until it is built.

// npm only warns about an older Node.js. The command still runs, because a node may need `node pin-mac` to boot with its MAC.
const { node: nodeVersion } = process.versions;
if (Number.parseInt(nodeVersion, 10) < 26) {
  console.error(
    `warning: flannel-bigip needs Node.js 26 or later, but this is ${nodeVersion}. Commands can fail until you upgrade Node.js.`,
  );
}

const { start } = await import('../dist/start.js').catch((error) => {
  const isBundleMissing =
    error.code === 'ERR_MODULE_NOT_FOUND' && /dist.start\.js/.test(error.message);
  if (!isBundleMissing) throw error;
  console.error('error: flannel-bigip has not been built yet. Run `npm ci` first.');
  process.exit(1);
});

await start();
