import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { siteFileHeader } from '../../support/sites.ts';
import { describeBoots, it } from './boot-test.ts';
import { waitFor } from './guest.ts';
import { CLONE_FOLDER, installAsNpmLink } from './npm-link.ts';
import { BIGIP_LEASE_KEY, BIGIP_MAC, ETCD_URL, NETWORK_CONFIG } from './site.ts';

const SITE_FILE = `${siteFileHeader('lab')}etcd: { endpoints: ["${ETCD_URL}"] }
network: ${JSON.stringify(NETWORK_CONFIG)}
bigips:
  - { name: bigip-1, publicIP: 10.1.10.245, subnet: 10.244.245.0/24, vtepMAC: "${BIGIP_MAC}" }
kubernetes: { kubeconfig: /etc/kubernetes/admin.conf }`;

/** Returns the commands in the guide's steps: those for an installation with npm, and those for every installation. */
function readGuideCommands() {
  const guide = readFileSync('docs/guides/watch.md', 'utf8');
  const [section = ''] = /## Run watch with systemd.*?\n## /s.exec(guide) ?? [];
  const blocks = [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, block]) => block);
  const [createUnit, ...otherBlocks] = blocks;
  const [enableUnit] = /systemctl enable [^`]+/.exec(section) ?? [];
  return { createUnit, startUnit: [...otherBlocks, enableUnit].join('\n') };
}

describeBoots('the unit of watch, as its guide installs it', () => {
  it.for([
    { kind: 'the Debian package', install: undefined },
    { kind: 'npm', install: installAsNpmLink },
  ])(
    'restores the lease and the annotation after a reboot, with $kind',
    async ({ install }, { site }) => {
      const node = await site.addNode(151, install);
      await site.grantAdminAccess(node);
      await node.writeFile('/root/flannel-bigip.yaml', SITE_FILE);
      const { createUnit, startUnit } = readGuideCommands();
      if (install) await node.sh(`cd ${CLONE_FOLDER}\n${createUnit}`);
      await node.sh(`cd /root\n${startUnit}`);
      await waitFor('watch to be ready', () =>
        node.sh('curl --fail --silent 127.0.0.1:9100/readyz'),
      );

      await node.powerOff();
      await site.etcdctl('del', BIGIP_LEASE_KEY);
      await node.boot();
      await waitFor('the BIG-IP to reach the pod', async () => {
        await site.restartCis(node);
        return site.canBigipReach(node);
      });

      expect(await node.sh('ls /var/lib/flannel-bigip/backups')).toContain('.json');
      expect(await node.readUnitProperty('flannel-bigip-watch.service', 'NRestarts')).toBe('0');
    },
  );
});
