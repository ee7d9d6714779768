import type { Guest } from './guest.ts';

/** The clone, in a home folder that only its owner and the owner's group can enter. */
export const CLONE_FOLDER = '/home/ops/flannel-bigip';

/** Replaces the Debian package with what `npm install -g .` leaves: a link to a clone of this repository. */
export async function installAsNpmLink(guest: Guest): Promise<void> {
  const { root, host } = guest;
  await host.sh(`chroot ${root} dpkg --purge flannel-bigip
    cp ${process.execPath} ${root}/usr/local/bin/node
    mkdir -p ${root}${CLONE_FOLDER}/dist
    cd ${process.cwd()}
    cp -r bin deploy package.json ${root}${CLONE_FOLDER}
    cp -r dist/start.js dist/chunks ${root}${CLONE_FOLDER}/dist
    chown -R 1000:1000 ${root}/home/ops
    chmod 750 ${root}/home/ops
    ln -s ${CLONE_FOLDER}/bin/flannel-bigip.js ${root}/usr/local/bin/flannel-bigip`);
}
