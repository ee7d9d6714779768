import { chmodSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';

const MAC = '5a:7d:2e:91:0c:44';
const TOO_OLD = 'The iproute2 version on this host is too old. Version 5.0 or later is required.';

let host: NamespaceHost;
beforeEach(async () => {
  const leases = {
    'subnets/10.244.20.0-24': nodeLease('10.1.10.151', MAC),
    'subnets/10.244.100.0-24': LEASE_VALUE,
  };
  host = await startHost({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML,
    'etcd.json': storeWith({ config: CONFIG_VALUE, ...leases }),
  });
});
afterEach(() => vi.unstubAllEnvs());

/** Puts a program before the one of the system, which the script can call as "$real". */
function replace(program: string, script: string): void {
  const PATH = process.env['PATH'] ?? '';
  const real = `real=$(PATH='${PATH}:/usr/sbin:/sbin' command -v ${program})`;
  const file = path.join(host.folder, program);
  writeFileSync(file, `#!/bin/sh\n${real}\n${script}\nexec "$real" "$@"\n`);
  chmodSync(file, 0o755);
  if (!PATH.startsWith(host.folder)) vi.stubEnv('PATH', `${host.folder}:${PATH}`);
}

/** RHEL 7 has no JSON at all; releases after that forget commas. */
const RELEASES = [
  ['without JSON', 'echo "Option \\"$1\\" is unknown, try \\"ip -help\\"." >&2; exit 255'],
  ['with broken JSON', 'echo "[{},{\\"ifindex\\":1\\"ifname\\":\\"lo\\"}]"; exit 0'],
] as const;

describe.each(RELEASES)('with an iproute2 %s', (_, jsonFlagHandler) => {
  beforeEach(() => {
    for (const program of ['ip', 'bridge']) {
      replace(program, `case "$1" in -j*) ${jsonFlagHandler};; esac`);
    }
  });

  it('node pin-mac saves the device and recreates it', async () => {
    const pin = (...args: string[]) =>
      host.run('node', 'pin-mac', '--state-dir', 'kept', '--endpoints', 'file:etcd.json', ...args);
    const description = `MAC ${MAC}, VNI 1, 10.1.10.151 on eth0, port 8472`;
    host.addFlannelInterface(MAC);
    const unchangedResult = await pin();
    host.ip('link', 'del', 'flannel.1');
    const dry = await pin('--dry-run');
    const recreatedResult = await pin();

    expect(
      [unchangedResult, dry, recreatedResult].map(({ stdout, stderr }) => [stdout, stderr]),
    ).toEqual([
      [`flannel.1: Pinned the current settings (${description}).\n`, ''],
      [`flannel.1: Would create the device (${description}).\n`, ''],
      [`flannel.1: Created the device (${description}).\n`, ''],
    ]);
  });

  it('node annotate finds the device', async () => {
    host.addFlannelInterface(MAC);
    const args = ['--wait', '1s', '--kubeconfig', 'none', '--endpoints', 'file:etcd.json'];
    const { stderr } = await host.run('node', 'annotate', '--yes', ...args);
    expect(stderr).toMatch(/^error: The kubeconfig \S+ does not exist/);
  });

  it('node repair and doctor name the required iproute2 version', async () => {
    host.addFlannelInterface(MAC);
    expect(
      await host.run('node', 'repair', '--dry-run', '--endpoints', 'file:etcd.json'),
    ).toEndWith(1, { stderr: [TOO_OLD] });
    const doctor = await host.run('doctor', '--endpoints', 'file:etcd.json');
    expect((doctor.stdout + doctor.stderr).replace(/\s+/g, ' ')).toContain(TOO_OLD);
  });
});

it('doctor reports a flannel device that disappears during the test', async () => {
  host.addFlannelInterface(MAC);
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('link', 'set', 'flannel.1', 'up');
  replace('ping', 'ip link del flannel.1 2> /dev/null');
  const result = await host.run('doctor', '--endpoints', 'file:etcd.json');
  expect(`${result.stdout}${result.stderr}`).toContain(
    'flannel.1 disappeared during the ping test',
  );
  expect(result).toEndWith(2, { stderr: '' });
});
