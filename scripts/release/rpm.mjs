// Builds the RPM package with rpmbuild, from the files that scripts/release/stage.mjs has staged.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import packageJson from '../../package.json' with { type: 'json' };
import { GZIP_LEVEL } from './compression.mjs';
import { DESCRIPTION, MAINTAINER, packageVersion, renderHomepageField } from './package-texts.mjs';

const { name, version, description } = packageJson;
const UNIT = `${name}-watch.service`;
const RPM_ARCHITECTURES = { x64: 'x86_64', arm64: 'aarch64' };

/**
 * Renders the spec file, with RHEL's paths. rpmbuild detects the library dependencies from the
 * executable. Like the Debian package, the RPM package neither enables nor starts the systemd unit,
 * because the unit needs a site file first.
 */
const renderSpecFile = (stagedFolder) => `Name: ${name}
Version: ${packageVersion(version)}
Release: 1
Summary: ${description}
License: MIT AND Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND ISC AND LGPL-2.0-or-later AND LGPL-2.1-only AND Unlicense
${renderHomepageField('URL')}Packager: ${MAINTAINER}
Recommends: iproute
%description
${DESCRIPTION}

%install
cp -a '${stagedFolder}/.' %{buildroot}
cd %{buildroot}/usr/share
mkdir -p licenses/${name}
mv doc/${name}/*LICENSE* licenses/${name}
mv zsh/vendor-completions zsh/site-functions

%files
/usr/bin/${name}
/usr/lib/systemd/system/${UNIT}
/usr/share/bash-completion/completions/${name}
/usr/share/fish/vendor_completions.d/${name}.fish
/usr/share/zsh/site-functions/_${name}
/usr/share/man/man1/${name}*
%doc /usr/share/doc/${name}
%license /usr/share/licenses/${name}

%post
systemctl daemon-reload >/dev/null 2>&1 || :
%preun
if [ $1 -eq 0 ]; then
  systemctl --no-reload disable ${UNIT}
  systemctl stop ${UNIT}
fi >/dev/null 2>&1 || :
%postun
systemctl daemon-reload >/dev/null 2>&1 || :
[ $1 -eq 0 ] || systemctl try-restart ${UNIT} >/dev/null 2>&1 || :
`;

const MACROS = {
  // These three settings make the package byte-identical on every build host.
  _buildhost: 'localhost',
  use_source_date_epoch_as_buildtime: 1,
  clamp_mtime_to_source_date_epoch: 1,
  // Do not strip the executable. That would remove the program, which is appended to the Bun runtime.
  __os_install_post: '%{nil}',
  _build_id_links: 'none',
  // Use gzip, because RHEL 7 does not support zstd, and xz takes half a minute.
  _binary_payload: `w${GZIP_LEVEL}.gzdio`,
};

/** Builds the RPM package in `releaseFolder`. The parameters are those of `buildDebianPackage`. */
export async function buildRpmPackage(stagedFolder, arch, { workFolder, releaseFolder, run }) {
  const buildFolder = path.join(workFolder, `rpm-${arch}`);
  mkdirSync(buildFolder);
  const specFile = path.join(buildFolder, 'spec');
  writeFileSync(specFile, renderSpecFile(stagedFolder));

  const macros = {
    ...MACROS,
    _topdir: buildFolder,
    // By default, Debian's rpm leaves a database in the home folder.
    _dbpath: path.join(buildFolder, 'db'),
    _rpmdir: releaseFolder,
    _build_name_fmt: '%%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm',
  };
  const defineFlags = Object.entries(macros).flatMap(([key, value]) => [
    '--define',
    `${key} ${value}`,
  ]);
  await run(
    'rpmbuild',
    '-bb',
    '--quiet',
    `--target=${RPM_ARCHITECTURES[arch]}-linux`,
    ...defineFlags,
    specFile,
  );
  rmSync(buildFolder, { recursive: true });
}
