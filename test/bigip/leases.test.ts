import { describe, expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  listWriteRequests,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { readBigipLeaseValue } from '../support/bigip/vxlan-site.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { withReplacedList } from '../support/sites.ts';

const device = useBigipSimulators();
const [MAC = '', OTHER_MAC = '', THIRD_MAC = ''] = TUNNEL_MACS;

const VALUE = (mac: string) =>
  `{"PublicIP":"10.1.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"${mac}"}}`;

describe('apply of a whole site', () => {
  it('creates the tunnel, the lease with its MAC, and the annotations in one plan', async () => {
    const api = await startApiServer([nodeObject(151), nodeObject(152)]);
    try {
      const bigip = await device();
      const site = new BigIpSite([bigip]);
      const kubeconfigArgs = ['--kubeconfig', api.kubeconfig('admin')];
      const diff = await site.run(['diff', ...kubeconfigArgs]);
      expect(diff).toEndWith(2, {
        stdout: [
          '+ subnets/10.244.100.0-24    bigip-1, MAC will be read from bigip-1',
          'BackendData.VtepMAC    (assigned by the BIG-IP)\n',
        ],
      });
      // In the order in which it is written: nothing leads to a tunnel that is not there yet.
      expect(diff.stdout.match(/^(bigip-1|etcd|nodes)(?=,|$)/gm)).toEqual([
        'bigip-1',
        'etcd',
        'nodes',
      ]);
      expect(await site.run(['apply', '--yes', ...kubeconfigArgs])).toEndWith(0, {
        stdout: ['If CIS already publishes pods on a newly annotated Node, restart it.'],
        stderr: '',
      });
      expect(readBigipLeaseValue(site)).toBe(VALUE(MAC));
      expect(api.store.get('node-151')?.metadata.annotations).toMatchObject({
        'flannel.alpha.coreos.com/public-ip': '10.1.10.151',
      });
      expect((await site.run(['diff', ...kubeconfigArgs])).code).toBe(0);
      expect([...bigip.tokens]).toEqual([]);
    } finally {
      await api.stop();
    }
  });

  it('writes no lease if its BIG-IP fails, and resumes when it is run again', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    bigip.fail({ method: 'POST', path: '/net/self', answer: 'role' });
    const result = await site.run(['apply', '--yes', '-o', 'json']);
    const { outcome, changes } = JSON.parse(result.stdout);
    expect(result).toEndWith(1);
    expect(outcome).toBe('partial');
    expect(readBigipLeaseValue(site)).toBe(null);
    expect(changes.map(({ status }: { status: string }) => status)).toEqual([
      'done',
      'done',
      'failed',
      'pending',
      'pending',
    ]);
    const repeatedApply = await site.run(['apply', '--yes', '-o', 'json']);
    expect(repeatedApply).toEndWith(0);
    expect(readBigipLeaseValue(site)).toEqual(VALUE(MAC));
    expect(bigip.saves).toBe(1);
    expect(JSON.parse(repeatedApply.stdout).changes.at(-1).after).toEqual(JSON.parse(VALUE(MAC)));
  });

  it('applies the other changes without BIG-IP credentials, and suggests --only', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip], {
      'flannel-bigip.yaml': bigipSiteYaml([bigip]).replace(
        'SubnetMax: 10.244.99.0',
        'SubnetMax: 10.244.98.0',
      ),
      'store.json': bigipStoreJson({ '10.244.100.0': OTHER_MAC }),
    });
    const env = { BIGIP_PASSWORD: '' };
    expect(await site.run(['diff'], { env })).toEndWith(1, {
      stdout: ['SubnetMax'],
      stderr:
        'error: Failed to read bigip-1. No password is set for the BIG-IP user fluser. Set BIGIP_PASSWORD or BIGIP_PASSWORD_FILE, or pass --bigip-password-file. To continue without bigip-1, pass --only etcd.\n',
    });
    expect(await site.run(['apply', '--yes'], { env })).toEndWith(1);
    expect(await site.run(['diff', '--only', 'etcd'], { env })).toEndWith(0);
    expect(bigip.requests).toEqual([]);
    expect(readBigipLeaseValue(site)).toEqual(VALUE(OTHER_MAC));
  });

  it('does not change the lease of an unreadable BIG-IP, unless --only excludes the BIG-IP', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip], {
      'flannel-bigip.yaml': bigipSiteYaml([bigip], { publicIP: '10.1.10.246' }),
      'store.json': bigipStoreJson({ '10.244.100.0': MAC }),
    });
    const env = { BIGIP_PASSWORD: 'wrong' };
    expect(await site.run(['apply', '--yes'], { env })).toEndWith(1, {
      stdout: ['The lease of bigip-1 is not updated', expect.not.stringContaining('--only')],
    });
    expect(readBigipLeaseValue(site)).toEqual(VALUE(MAC));
    expect(await site.run(['apply', '--confirm', 'site-a', '--only', 'etcd'])).toEndWith(0);
    expect(readBigipLeaseValue(site)).toBe(
      withReplacedList(VALUE(MAC).replace('245', '246'), '10.1.10.245'),
    );
  });

  it('names --only for the lease of an unreadable BIG-IP if the site file has its MAC', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip], {
      'flannel-bigip.yaml': bigipSiteYaml([bigip], { vtepMAC: `"${MAC}"` }),
      'store.json': bigipStoreJson({ '10.244.100.0': OTHER_MAC }),
    });
    expect(await site.run(['apply', '--yes'], { env: { BIGIP_PASSWORD: 'wrong' } })).toEndWith(1, {
      stdout: ['publicIP and vtepMAC', 'apply --only etcd'],
    });
  });

  it('suggests the BIG-IPs that can be changed while etcd is unreachable', async () => {
    const api = await startApiServer([nodeObject(151)]);
    try {
      const [first, second] = [await device(), await device()];
      const text = bigipSiteYaml([first, second])
        .replace('file:store.json', 'http://127.0.0.1:1')
        .replace('  - name: bigip-2', '  - name: bigip-2\n    cis: false');
      const site = new BigIpSite([first, second], { 'flannel-bigip.yaml': text });
      expect(await site.run(['diff', '--kubeconfig', api.kubeconfig('admin')])).toEndWith(1, {
        stderr: ['To continue without etcd, pass --only bigip-1.'],
      });
      expect(await site.run(['apply', '--only', 'bigip-1', '--confirm', 'site-a'])).toEndWith(0);
    } finally {
      await api.stop();
    }
  });
});

describe('the MAC of a lease', () => {
  it('matches the tunnel, even after the tunnel was recreated', async () => {
    const bigip = await device();
    configureVxlanManually(bigip);
    // Where the BIG-IP is managed, the site file need not say that.
    const text = bigipSiteYaml([bigip]).replace('    vtepMAC: device\n', '');
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect({ leaseOf: readBigipLeaseValue(site), writesOf: listWriteRequests(bigip) }).toEqual({
      leaseOf: VALUE(MAC),
      writesOf: [],
    });
    bigip.drop('net/self/~Common~overlay');
    bigip.drop('net/tunnels/tunnel/~Common~fl-tunnel');
    configureVxlanManually(bigip);
    expect(await site.run(['apply', '--yes'])).toEndWith(0, {
      stdout: [`BackendData.VtepMAC    ${MAC} -> ${OTHER_MAC}`],
    });
    expect(readBigipLeaseValue(site)).toEqual(withReplacedList(VALUE(OTHER_MAC), MAC));
  });

  it('is not written if the site file declares a different MAC than the tunnel has', async () => {
    const bigip = await device();
    const text = bigipSiteYaml([bigip], { vtepMAC: THIRD_MAC });
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    expect(await site.run(['apply', '--yes'])).toEndWith(1, {
      stderr: [
        `The new tunnel of bigip-1 has MAC ${MAC}, but the site file specifies ${THIRD_MAC}. The BIG-IP's lease was not written.`,
      ],
    });
    expect(readBigipLeaseValue(site)).toBe(null);
    expect(await site.run(['apply', '--yes'])).toEndWith(1, {
      stderr: [
        `The tunnel on bigip-1 has the MAC ${MAC}, but the site file declares ${THIRD_MAC}. Set vtepMAC: device for bigip-1 in the site file. Then run \`flannel-bigip apply\` again.`,
      ],
    });
    expect(readBigipLeaseValue(site)).toBe(null);
  });

  it.each([
    ['a multicast address', '01:00:5e:00:00:01', 'which is not a valid unicast MAC'],
    ["a node's", DEFAULT_TEST_NODES[0].mac, 'which 10.244.23.0-24 already uses'],
  ])('of a new tunnel must not be %s', async (_, mac, message) => {
    const site = new BigIpSite([await device({ macs: [mac] })]);
    expect(await site.run(['apply', '--yes'])).toEndWith(1, { stderr: [message] });
    expect(readBigipLeaseValue(site)).toBe(null);
  });

  it('is not shared by two BIG-IPs that were cloned: the first gets its lease', async () => {
    const pair = [await device({ macs: [MAC] }), await device({ macs: [MAC] })];
    const site = new BigIpSite(pair);
    for (const message of ['which bigip-1 already uses', 'VTEP MAC of another BIG-IP']) {
      expect(await site.run(['apply', '--yes'])).toEndWith(1, { stderr: [message] });
      expect(readBigipLeaseValue(site)).toEqual(VALUE(MAC));
      expect(readBigipLeaseValue(site, '10.244.101.0')).toBe(null);
    }
  });

  it('is in a saved plan as soon as the tunnel has one', async () => {
    const site = new BigIpSite([await device()]);
    const save = ['diff', '--only', 'etcd,bigip', '--save', 'plan.json'];
    expect(await site.run(save)).toEndWith(1, {
      stderr: ['Cannot save the plan', 'MAC address', 'diff --only bigip-1 --save'],
    });
    expect(await site.run(['apply', '--only', 'bigip-1', '--yes'])).toEndWith(0);
    expect(await site.run(save)).toEndWith(2);
    expect(await site.run(['apply', '--plan', 'plan.json'])).toEndWith(0);
    expect(readBigipLeaseValue(site)).toBe(VALUE(MAC));
  });

  it('is not read from the BIG-IP by validate and list', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    expect(await site.run(['validate', 'flannel-bigip.yaml'])).toEndWith(0);
    expect(await site.run(['list'])).toEndWith(0);
    expect(bigip.requests).toEqual([]);
  });
});
