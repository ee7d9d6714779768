#!/usr/bin/env node
// npm installs the package on an older Node.js too. That is no error here, because a cluster node keeps its MAC only if
// `flannel-bigip node pin-mac` runs at boot.
const { node: nodeVersion } = process.versions;
if (Number.parseInt(nodeVersion, 10) < 26) {
  console.error(
    `warning: flannel-bigip needs Node.js 26 or later, but this is ${nodeVersion}. Commands can fail until you upgrade Node.js.`,
  );
}

// A fresh clone has no bundle in dist/ until it is built.
const { start } = await import('../dist/start.js').catch((error) => {
  const isBundleMissing =
    error.code === 'ERR_MODULE_NOT_FOUND' && /dist.start\.js/.test(error.message);
  if (!isBundleMissing) throw error;
  console.error('error: flannel-bigip has not been built yet. Run `npm ci` first.');
  process.exit(1);
});

await start();
