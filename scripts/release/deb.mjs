// Builds the Debian package with dpkg-deb, from the files that scripts/release/stage.mjs has staged.
import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import packageJson from '../../package.json' with { type: 'json' };
import { root } from '../lib/root.mjs';
import { GZIP_LEVEL } from './compression.mjs';
import { DESCRIPTION, MAINTAINER, packageVersion, renderHomepageField } from './package-texts.mjs';
import { setTimestamps } from './stage.mjs';

const { name, version, description } = packageJson;
const debianVersion = `${packageVersion(version)}-1`;
const DEBIAN_ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' };
const debianSourceFolder = path.join(root, 'debian');

const listFiles = (folder) =>
  readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name))
    .toSorted();

/** Returns the disk space that the installed files use, in KiB. */
function computeInstalledSize(folder) {
  return listFiles(folder)
    .map((file) => Math.ceil(statSync(file).size / 1024))
    .reduce((sum, size) => sum + size, 0);
}

/** Renders the `md5sums` file, against which `dpkg --verify` checks the installed files. */
const renderMd5sums = (folder) =>
  listFiles(folder)
    .map((file) => {
      const digest = createHash('md5').update(readFileSync(file)).digest('hex');
      return `${digest}  ${path.relative(folder, file)}\n`;
    })
    .join('');

/** Renders the Debian changelog, which only names the release and refers to the project's changelog. */
const renderDebianChangelog = (time) => `${name} (${debianVersion}) unstable; urgency=medium

  * Release ${version}; changelog.gz says what is new.

 -- ${MAINTAINER}  ${new Date(time * 1000).toUTCString().replace('GMT', '+0000')}
`;

const renderControlFile = (folder, arch) => `Package: ${name}
Version: ${debianVersion}
Section: net
Priority: optional
Architecture: ${DEBIAN_ARCHITECTURES[arch]}
Maintainer: ${MAINTAINER}
Installed-Size: ${computeInstalledSize(folder)}
Depends: libc6 (>= 2.17)
Recommends: iproute2
Suggests: etcd-client, iptables, iputils-ping
${renderHomepageField('Homepage')}Description: ${description[0].toLowerCase()}${description.slice(1)}
${DESCRIPTION.replace(/^/gm, ' ')}
`;

/** Renders the `copyright` file in Debian's machine-readable format (DEP-5). */
function renderCopyrightFile() {
  const [, , ...licence] = readFileSync(path.join(root, 'LICENSE'), 'utf8').split('\n');
  const body = licence.map((line) => ` ${line.trim() === '' ? '.' : line}`).join('\n');
  return `Format: https://www.debian.org/doc/packaging-manuals/copyright-format/1.0/
Upstream-Name: ${name}
${renderHomepageField('Source')}Comment: The executable carries Bun (MIT, with JavaScriptCore under LGPL-2.0-or-later and TinyCC under
 LGPL-2.1; /usr/share/common-licenses/LGPL-2 and LGPL-2.1 on Debian) and packages under MIT, ISC, BSD
 and Apache-2.0. All of them, each with its text, are in THIRD-PARTY-LICENSES.txt beside this file, and
 in the bill of materials flannel-bigip.cdx.json (CycloneDX).

Files: *
Copyright: ${name} contributors
License: MIT
${body.trimEnd()}
`;
}

/** Replaces LICENSE with the `copyright` file, and adds the changelogs that Debian requires. */
function writeDebianDocs(packageRoot, time) {
  const docFolder = path.join(packageRoot, 'usr/share/doc', name);
  rmSync(path.join(docFolder, 'LICENSE'));
  writeFileSync(path.join(docFolder, 'copyright'), renderCopyrightFile());

  const changelogs = {
    changelog: readFileSync(path.join(root, 'CHANGELOG.md')),
    'changelog.Debian': renderDebianChangelog(time),
  };
  for (const [file, text] of Object.entries(changelogs)) {
    writeFileSync(path.join(docFolder, `${file}.gz`), gzipSync(text, { level: 9 }));
  }
}

function writeLintianOverrides(packageRoot) {
  const folder = path.join(packageRoot, 'usr/share/lintian/overrides');
  mkdirSync(folder, { recursive: true });
  const overrides = readFileSync(path.join(debianSourceFolder, 'lintian-overrides'));
  writeFileSync(path.join(folder, name), overrides);
}

/** Writes the DEBIAN folder. Call this last, because the size and checksums cover all other files. */
function writeControlFolder(packageRoot, arch) {
  const metadataFiles = {
    control: renderControlFile(packageRoot, arch),
    md5sums: renderMd5sums(packageRoot),
  };
  const folder = path.join(packageRoot, 'DEBIAN');
  mkdirSync(folder);
  for (const [file, text] of Object.entries(metadataFiles)) {
    writeFileSync(path.join(folder, file), text);
  }
  for (const script of ['postinst', 'prerm', 'postrm']) {
    const content = readFileSync(path.join(debianSourceFolder, script));
    writeFileSync(path.join(folder, script), content, { mode: 0o755 });
  }
}

/**
 * Builds the Debian package in `releaseFolder`. Temporary files go to `workFolder`, and all files
 * get the timestamp `releaseTime`, in Unix seconds.
 *
 * @param stagedFolder the files to install, laid out like the root file system
 */
export async function buildDebianPackage(
  stagedFolder,
  arch,
  { workFolder, releaseFolder, releaseTime, run },
) {
  const packageRoot = path.join(workFolder, `deb-${arch}`);
  cpSync(stagedFolder, packageRoot, { recursive: true });
  writeDebianDocs(packageRoot, releaseTime);
  writeLintianOverrides(packageRoot);
  writeControlFolder(packageRoot, arch);
  setTimestamps(packageRoot, releaseTime);

  const packageFile = path.join(
    releaseFolder,
    `${name}_${debianVersion}_${DEBIAN_ARCHITECTURES[arch]}.deb`,
  );
  // Use gzip, because older dpkg releases do not support zstd, and xz takes half a minute.
  const compressionFlags = ['-Zgzip', `-z${GZIP_LEVEL}`];
  await run(
    'dpkg-deb',
    '--root-owner-group',
    ...compressionFlags,
    '--build',
    packageRoot,
    packageFile,
  );
  rmSync(packageRoot, { recursive: true });
}
