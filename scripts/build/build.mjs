// Bundles src/ and its dependencies into dist/. The bundle is split into chunks, so that a command
// loads only the code that it needs.
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import protobuf from 'protobufjs';
import './generate.mjs';
import { root } from '../lib/root.mjs';
import { renderThirdPartyLicences } from './third-party.mjs';

const ETCD3_FOLDER = path.dirname(fileURLToPath(import.meta.resolve('etcd3/package.json')));

/** An esbuild plugin that gives etcd3 a .proto loader which reads no files. */
const resolveEtcdProtoLoader = {
  name: 'etcd-proto-loader',
  setup({ onResolve }) {
    onResolve({ filter: /^@grpc\/proto-loader$/ }, ({ importer }) => {
      if (!importer.startsWith(`${ETCD3_FOLDER}${path.sep}`)) return undefined;
      return { path: path.join(root, 'scripts/build/etcd-proto-loader.mjs') };
    });
  },
};

function readEtcdProtoAsJson() {
  const file = path.join(ETCD3_FOLDER, 'proto/rpc.proto');
  return JSON.stringify(new protobuf.Root().loadSync(file, { keepCase: true }).toJSON());
}

/**
 * Replaces the bundle in dist/ without breaking it for anyone who is using it. The new chunks are
 * written first, then the entry file is replaced atomically, and the old chunks are deleted last.
 */
function replaceBundle(outputFiles) {
  const chunkFolder = path.join(root, 'dist/chunks');
  const entryFile = path.join(root, 'dist/start.js');
  const pendingEntryFile = `${entryFile}.new`;

  mkdirSync(chunkFolder, { recursive: true });
  for (const { path: file, contents } of outputFiles) {
    writeFileSync(file === entryFile ? pendingEntryFile : file, contents);
  }
  renameSync(pendingEntryFile, entryFile);

  const currentFiles = outputFiles.map(({ path: file }) => file);
  for (const name of readdirSync(chunkFolder)) {
    const file = path.join(chunkFolder, name);
    if (!currentFiles.includes(file)) rmSync(file);
  }
}

// Packaged files must be world-readable, regardless of the umask of the user who builds them.
process.umask(0o022);
const { metafile, outputFiles } = await build({
  absWorkingDir: root,
  entryPoints: ['src/start.ts'],
  outdir: 'dist',
  chunkNames: 'chunks/[name]-[hash]',
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  mainFields: ['module', 'main'],
  // yargs and its libraries measure text with string-width, which is slow to load. The rest of the bundle uses fast-string-width.
  alias: { 'string-width': 'fast-string-width' },
  // CommonJS libraries expect `require`, `__dirname` and `__filename`, which ES modules do not define.
  banner: {
    js: "import { createRequire as makeRequire } from 'node:module';\nconst require = makeRequire(import.meta.url);",
  },
  define: {
    __dirname: 'import.meta.dirname',
    __filename: 'import.meta.filename',
    'import.meta.etcdProtoJson': JSON.stringify(readEtcdProtoAsJson()),
  },
  plugins: [resolveEtcdProtoLoader],
  metafile: true,
  write: false,
});

replaceBundle(outputFiles);
writeFileSync(path.join(root, 'dist/meta.json'), JSON.stringify(metafile));
writeFileSync(path.join(root, 'dist/THIRD-PARTY-LICENSES.txt'), renderThirdPartyLicences(metafile));
