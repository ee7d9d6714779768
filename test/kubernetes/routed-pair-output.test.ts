import { afterEach, beforeEach, expect, it } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { freePorts } from '../support/network/ports.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
let api: ApiServer;
let site: BigIpSite;

function nodeWithPodCidr(number: number) {
  const node = nodeObject(number);
  const podCIDR = `10.244.${number}.0/24`;
  return { ...node, spec: { podCIDR, podCIDRs: [podCIDR] } };
}

beforeEach(async () => {
  api = await startApiServer([151, 152, 153, 154].map(nodeWithPodCidr));
  const devices = [await startDevice(), await startDevice({ underlay: '10.1.10.246/24' })];
  const bigips = devices.map(
    ({ url, ca }, index) =>
      `  - { name: bigip-${index + 1}, mode: static-routes, publicIP: 10.1.10.${245 + index}, management: { url: "${url}", ca: "${ca}" } }`,
  );
  site = new BigIpSite(devices, {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}cni: pod-cidr
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16 }
bigips:
${bigips.join('\n')}
`,
  });
});

afterEach(() => api.stop());
const startWatch = useWatch();

it.each([['diff'], ['apply', '--yes'], ['list', 'bigip']])(
  '%s prints a password that both BIG-IPs reject only once',
  async (...args) => {
    const result = await site.run(args, { env: { BIGIP_PASSWORD: 'wrong' } });

    expect(result).toEndWith(1, {
      stderr: ['Failed to read bigip-1 and bigip-2. The BIG-IP at '],
    });
    const output = result.stdout + result.stderr;
    expect(output.match(/rejected the user name or password/g)).toHaveLength(1);
    expect(output).toMatch(/at 127\.0\.0\.1:\d+ and 127\.0\.0\.1:\d+ rejected/);
    expect(output).not.toContain('x not read');
  },
);

it('mentions neither etcd nor leases for a CNI plugin other than flannel', async () => {
  const commands = [
    ['apply', '--yes'],
    ['diff'],
    ['diff', '--tmsh'],
    ['list', '-o', 'map'],
    ['remove', 'bigip-1', '--only', 'nodes', '--yes'],
  ];
  for (const args of commands) {
    const result = await site.run(args);
    expect(result).toEndWith(0);
    expect(result.stdout + result.stderr).not.toMatch(/etcd|\blease/i);
  }

  const { screen } = await runWithPromptsInProcess(['list'], site.folder, [], { columns: 200 });
  expect(screen).toMatch(/^4 nodes$/m);
});

it('watch logs each stale route once, and lists all of them in /readyz', async () => {
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const [port] = await freePorts(1);
  const listen = `127.0.0.1:${port}`;
  const watch = startWatch(['watch', '--only', 'bigip-1', '--listen', listen], {
    cwd: site.folder,
    env: site.env,
  });
  await watch.clock.advanceUntil('the first round', () =>
    watch.stderr().includes('In sync as far as checked. Not checked: bigip-2'),
  );

  const listWarnings = () => watch.stderr().match(/bigip-1 has stale routes .*/g) ?? [];
  for (const [index, name] of ['node-153', 'node-154'].entries()) {
    api.store.remove(name);
    await watch.clock.advanceUntil('the warning', () => listWarnings().length > index);
  }

  expect(listWarnings().map((line) => line.match(/10\.244\.\d+\.0\/24/g))).toEqual([
    ['10.244.153.0/24'],
    ['10.244.154.0/24'],
  ]);
  const response = await fetch(`http://${listen}/readyz`);
  expect(response.status).toBe(200);
  expect(await response.text()).toContain('10.244.153.0/24, 10.244.154.0/24');
});
