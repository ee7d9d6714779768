// `apply` would create or recreate these tunnels, so its plan has a placeholder for their MAC, which `doctor` must not take for a value.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  ExistingSetup,
  NODES,
  PODS,
  putPool,
  serveFlannelCluster,
} from '../support/existing-setup.ts';
import { sliceOf } from '../support/kubernetes/slices.ts';
import { CONFIG_VALUE, nodeLease } from '../support/sites.ts';

const [MAC = ''] = TUNNEL_MACS;
const OTHER_MAC = '02:00:00:00:00:99';
const PUBLIC_IP = '10.1.10.245';
const MAC_151 = '5a:7d:2e:91:00:97';
const MAC_152 = '5a:7d:2e:91:00:98';
const PLACEHOLDER = /VtepMAC\W+device|key not set/;

const etcd = useEtcd();
const startBigip = useBigipSimulators();

interface Scenario {
  readonly hasSiteFile?: boolean;
  /** Null if the BIG-IP has no tunnel. */
  readonly tunnel?: Parameters<typeof configureVxlanManually>[1] | null;
  /** Null if the BIG-IP has no lease. */
  readonly leaseMac?: string | null;
  readonly members?: 'up' | 'down' | 'unchecked';
  readonly role?: 'manager';
  /** Values of the BIG-IP in the site file. */
  readonly declared?: object;
}

async function storeInEtcd(mac: string | null) {
  const prefix = '/coreos.com/network';
  const buildLease = (octet: number, value: string, expires: boolean) => ({
    [`${prefix}/subnets/10.244.${octet}.0-24`]: { value, expires },
  });
  await createEtcdTestClient(etcd, 'v3').fill({
    [`${prefix}/config`]: { value: CONFIG_VALUE, expires: false },
    ...buildLease(23, nodeLease('10.1.10.151', MAC_151), true),
    ...buildLease(61, nodeLease('10.1.10.152', MAC_152), true),
    ...(mac && buildLease(100, nodeLease(PUBLIC_IP, mac), false)),
  });
  return ['--endpoints', etcd.endpoints.join(',')];
}

async function storeInKubernetes(mac: string | null) {
  const annotations = {
    ...buildFlannelAnnotations(PUBLIC_IP, mac ?? ''),
    'flannel.alpha.coreos.com/backend-type': 'vxlan',
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
  };
  const node = { metadata: { name: 'bigip-1', annotations }, spec: { podCIDR: '10.244.100.0/24' } };
  const api = await serveFlannelCluster(mac ? [...NODES, node] : NODES, [sliceOf('web', PODS)]);
  return ['--kubeconfig', api.kubeconfig('admin')];
}

describe.each([
  ['etcd', 'etcd-bigip-lease', storeInEtcd],
  ['kubernetes', 'nodes-annotations', storeInKubernetes],
])('with leases in %s', (store, leaseCheck, storeLeases) => {
  async function diagnose(scenario: Scenario) {
    const { hasSiteFile = true, tunnel, leaseMac = MAC, members = 'up', role, declared } = scenario;
    const bigip = await startBigip({ ...(role && { role }), isAnswering: () => members === 'up' });
    if (tunnel !== null) {
      configureVxlanManually(bigip, {
        floodingType: 'multipoint',
        records: { [MAC_151]: '10.1.10.151', [MAC_152]: '10.1.10.152' },
        arp: { '10.244.23.5': MAC_151, '10.244.61.5': MAC_152 },
        ...tunnel,
      });
    }
    if (members === 'unchecked') {
      bigip.fail({ path: 'util/ping', answer: 'role', times: 100 });
      const unmonitored = Object.keys(PODS).map((address) => ({ name: `${address}:80`, address }));
      bigip.put('ltm/pool', { name: 'web', members: unmonitored });
    } else {
      putPool(bigip, 'web', Object.keys(PODS), members);
    }

    const setup = new ExistingSetup([bigip], await storeLeases(leaseMac));
    if (hasSiteFile) {
      const management = { url: bigip.url, fingerprint: bigip.fingerprint };
      const addresses = { subnet: '10.244.100.0/24', publicIP: PUBLIC_IP, selfIP: '10.244.100.10' };
      const site = {
        apiVersion: 'flannel-bigip/v1',
        kind: 'Site',
        name: 'test',
        ...(store === 'etcd'
          ? { network: JSON.parse(CONFIG_VALUE) }
          : {
              subnetManager: store,
              network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
            }),
        bigips: [{ name: 'bigip-1', ...addresses, management, ...declared }],
      };
      writeFileSync(path.join(setup.folder, 'flannel-bigip.yaml'), stringify(site));
    }

    const flags = hasSiteFile ? setup.clusterFlags : setup.flags;
    const { code, stdout, stderr } = await setup.run(['doctor', '-o', 'json', ...flags]);
    expect(stdout, stderr).not.toBe('');
    expect(stdout).not.toMatch(PLACEHOLDER);
    const { checks } = JSON.parse(stdout);
    const findCheck = (checkId: string) => checks.find(({ id }: { id: string }) => id === checkId);
    return {
      setup,
      flags,
      code,
      stdout,
      lease: findCheck(leaseCheck),
      tunnel: findCheck('bigip-tunnel'),
    };
  }

  describe.each([true, false])('and multipoint flooding (site file: %s)', (hasSiteFile) => {
    it('passes a lease that matches the tunnel', async () => {
      const result = await diagnose({ hasSiteFile });
      expect(result).toMatchObject({ code: 0, lease: { status: 'pass' } });
    });

    it('reports no loss from a support bundle', async () => {
      const { setup, flags } = await diagnose({ hasSiteFile });
      expect(await setup.run(['doctor', 'bundle', 'case.tar.gz', ...flags])).toEndWith(0);
      expect(await setup.run(['doctor', '--from', 'case.tar.gz'])).toEndWith(0);
    });

    it("expects the tunnel's MAC in a lease that has another", async () => {
      const result = await diagnose({ hasSiteFile, leaseMac: OTHER_MAC, members: 'down' });
      expect(result).toMatchObject({ code: 2, lease: { expected: expect.stringContaining(MAC) } });
      expect(result.lease).toMatchObject({ status: 'fail', fix: [] });
      expect(JSON.stringify(result.lease)).toContain('To keep the tunnel');
    });

    it('only warns about such a lease in etcd while the tunnel carries traffic', async () => {
      const { lease } = await diagnose({ hasSiteFile, leaseMac: OTHER_MAC });
      expect(lease.status).toBe(store === 'etcd' ? 'warn' : 'fail');
    });

    it('says that the MAC was not compared if the account cannot read it', async () => {
      const { code, lease } = await diagnose({ hasSiteFile, role: 'manager' });
      expect(lease.message).toContain('its MAC was not compared');
      expect(code).toBe(0);
    });

    it('fails without a lease', async () => {
      const { lease } = await diagnose({ hasSiteFile, leaseMac: null, members: 'down' });
      expect(lease.status).toBe('fail');
    });

    it('claims no loss if nothing has tested the tunnel', async () => {
      const { stdout } = await diagnose({ hasSiteFile, members: 'unchecked' });
      expect(stdout).toContain('"not-verified"');
    });
  });

  it.each([
    ['is missing', null, 'skip'],
    ['has the wrong address', { localAddress: '10.1.10.99' }, 'skip'],
    ['has the wrong key', { key: 7 }, 'pass'],
  ])('blames a tunnel that %s, and not its lease', async (_, tunnel, status) => {
    const result = await diagnose({ tunnel, members: 'down' });
    expect(result).toMatchObject({ code: 2, lease: { status }, tunnel: { status: 'fail' } });
    expect(result.stdout).toContain('"lost"');
  });

  it('does not advise keeping a tunnel with the wrong key for a wrong lease', async () => {
    const result = await diagnose({ tunnel: { key: 7 }, leaseMac: OTHER_MAC, members: 'down' });
    expect(result).toMatchObject({ code: 2, tunnel: { status: 'fail' } });
    expect(result.lease.status).toBe(store === 'etcd' ? 'skip' : 'fail');
    expect(result.stdout).not.toContain('To keep the tunnel');
  });

  it('fails for a lease of another subnet, although the tunnel is missing', async () => {
    const declared = { subnet: '10.244.101.0/24', selfIP: '10.244.101.10' };
    const { lease } = await diagnose({ tunnel: null, members: 'down', declared });
    expect(lease.status).toBe('fail');
  });

  it.each([{ publicIP: '10.1.10.99' }, { vtepMAC: OTHER_MAC }])(
    'does not blame the lease of a working tunnel if the site file has %j',
    async (declared) => {
      expect(await diagnose({ declared })).toMatchObject({ code: 0, lease: { status: 'skip' } });
    },
  );
});
