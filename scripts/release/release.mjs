// Builds all release artifacts: the npm package; a tarball, a Debian package, an RPM package and a
// bill of materials for each architecture; and the checksums of these files.
// Usage: node scripts/release/release.mjs [FOLDER]
// FOLDER must not exist yet. Without it, release/ is deleted and rebuilt.
import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import packageJson from '../../package.json' with { type: 'json' };
import { writeBundleSbom } from '../build/bundle-sbom.mjs';
import { root } from '../lib/root.mjs';
import { runProgram, waitForAll } from '../lib/run-program.mjs';
import { GZIP_LEVEL, NPM_GZIP_LEVEL } from './compression.mjs';
import { buildDebianPackage } from './deb.mjs';
import { ARCHITECTURES, executablePath } from './executables.mjs';
import { renderManPages } from './man-pages.mjs';
import { determineReleaseTime } from './release-date.mjs';
import { buildRpmPackage } from './rpm.mjs';
import { stagePackageFiles } from './stage.mjs';

const releaseFolder = path.resolve(process.argv[2] ?? path.join(root, 'release'));
const { name, version } = packageJson;
const releaseTime = determineReleaseTime();
const run = (command, ...args) =>
  runProgram(command, args, { SOURCE_DATE_EPOCH: String(releaseTime) });

const INSTALL_INSTRUCTIONS = `The executable is self-contained, and does not need Node.js. To install or upgrade it, run one of
these commands as root.

Only the executable:

    install -m 755 usr/bin/${name} /usr/local/bin/

The executable, the man pages, the shell completions and the systemd service:

    cp -r --remove-destination usr /

The comments at the top of usr/lib/systemd/system/${name}-watch.service explain how to set up
the service. The licences of the bundled software are in
usr/share/doc/${name}/THIRD-PARTY-LICENSES.txt.
`;

/** Returns the README with its relative links pointing to the documentation folder in the tarball. */
const renderTarballReadme = () =>
  readFileSync(path.join(root, 'README.md'), 'utf8').replace(
    /\]\((?![a-z]+:|#)([^)]+)\)/g,
    `](usr/share/doc/${name}/$1)`,
  );

/** Creates a reproducible tarball in the release folder. File order, times, owners and modes are normalised. */
async function createTarball(fileName, gzipLevel, sourceFolder, ...entries) {
  const tarFile = path.join(workFolder, `${fileName}.tar`);
  await run(
    'tar',
    ...['--create', '--format=ustar', '--sort=name', `--mtime=@${releaseTime}`],
    ...['--owner=0', '--group=0', '--numeric-owner', '--mode=u=rwX,go=rX'],
    ...['--file', tarFile, '--directory', sourceFolder, ...entries],
  );
  await run('gzip', `-${gzipLevel}`, '--no-name', '--force', tarFile);
  cpSync(`${tarFile}.gz`, path.join(releaseFolder, fileName));
}

/** Lets npm select the files, and then repacks them, because npm keeps the file modes of the working tree. */
async function buildNpmPackage() {
  writeBundleSbom();
  const packArgs = ['pack', '--ignore-scripts', '--silent', '--pack-destination', workFolder];
  const fileName = (await run('npm', ...packArgs)).trim();
  const extractedFolder = path.join(workFolder, 'npm');
  mkdirSync(extractedFolder);
  await run(
    'tar',
    '--extract',
    '--file',
    path.join(workFolder, fileName),
    '--directory',
    extractedFolder,
  );
  await createTarball(fileName, NPM_GZIP_LEVEL, extractedFolder, 'package');
}

async function buildLinuxArtifacts(arch, manPages) {
  const baseName = `${name}-${version}-linux-${arch}`;
  const stagedFolder = path.join(workFolder, baseName);
  stagePackageFiles(stagedFolder, arch, manPages);

  const context = { workFolder, releaseFolder, releaseTime, run };
  await buildDebianPackage(stagedFolder, arch, context);
  await buildRpmPackage(stagedFolder, arch, context);

  // Only the tarball has these top-level files, so they are added after the packages are built.
  writeFileSync(path.join(stagedFolder, 'README.md'), renderTarballReadme());
  writeFileSync(path.join(stagedFolder, 'INSTALL'), INSTALL_INSTRUCTIONS);
  cpSync(path.join(root, 'LICENSE'), path.join(stagedFolder, 'LICENSE'));
  await createTarball(`${baseName}.tar.gz`, GZIP_LEVEL, workFolder, baseName);

  const sbomFile = path.join(root, `${executablePath(arch)}.cdx.json`);
  cpSync(sbomFile, path.join(releaseFolder, `${baseName}.cdx.json`));
}

/** Returns the checksums of all files in the release folder, in the format of `sha256sum`. */
function renderChecksums() {
  const files = readdirSync(releaseFolder).toSorted();
  const lines = files.map((file) => {
    const content = readFileSync(path.join(releaseFolder, file));
    return `${createHash('sha256').update(content).digest('hex')}  ${file}\n`;
  });
  return lines.join('');
}

process.umask(0o022);
if (process.argv[2] === undefined) rmSync(releaseFolder, { recursive: true, force: true });
mkdirSync(releaseFolder);
const workFolder = mkdtempSync(path.join(tmpdir(), `${name}-release-`));
try {
  const manPages = await renderManPages(new Date(releaseTime * 1000).toISOString().slice(0, 10));
  // Compression takes most of the time and uses one core, so the artifacts are built in parallel.
  await waitForAll([
    buildNpmPackage(),
    ...ARCHITECTURES.map((arch) => buildLinuxArtifacts(arch, manPages)),
  ]);
  const checksums = renderChecksums();
  writeFileSync(path.join(releaseFolder, 'SHA256SUMS'), checksums);
  process.stdout.write(checksums);
} finally {
  rmSync(workFolder, { recursive: true, force: true });
}
