import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { CONFIG_VALUE } from '../support/sites.ts';

describe("init --flanneld-env with variables that flanneld's unit turns into flags", () => {
  const tls = getTestCertificates();
  const etcd = useEtcd({ tls });
  let cwd: string;
  const init = (file: string, ...args: string[]) =>
    runBuiltCli(
      [
        ...'init --from-live --yes --name a --without-bigip --flanneld-env'.split(' '),
        file,
        ...args,
      ],
      { cwd },
    );
  const expectCompleteSiteFile = () => {
    const siteFile = readFileSync(path.join(cwd, 'flannel-bigip.yaml'), 'utf8');
    for (const value of ['/shop/network', '10.244.0.0/16', tls.ca, tls.client.cert, tls.client.key])
      expect(siteFile).toContain(value);
  };

  beforeAll(() => void etcd.etcdctl(3, 'put', '/shop/network/config', CONFIG_VALUE));
  beforeEach(() => {
    cwd = temporaryFolder({
      sysconfig: `ETCD_PREFIX="/shop/network"
ETCD_ENDPOINTS="${etcd.endpoints[0]}"
FLANNEL_OPTIONS="-etcd-keyfile=${tls.client.key} -etcd-certfile=${tls.client.cert} -etcd-cafile=${tls.ca}"\n`,
    });
  });

  it('says what the file does not name, and suggests the unit', async () => {
    expect(await init('sysconfig')).toEndWith(3, {
      stderr: ['names no key prefix either', '--endpoints', '--prefix', 'pass that unit'],
    });
    const withPrefix = await init('sysconfig', '--prefix', '/shop/network');
    expect(withPrefix).toEndWith(3);
    expect(withPrefix.stderr).not.toContain('prefix');
  });

  it("accepts the flags, and takes the file's certificates", async () => {
    const flags = ['--endpoints', etcd.endpoints.join(','), '--prefix', '/shop/network'];
    expect(await init('sysconfig', ...flags)).toEndWith(0);
    expectCompleteSiteFile();
  });

  it('needs no flags with the unit', async () => {
    const unit = `[Service]
EnvironmentFile=${cwd}/sysconfig
EnvironmentFile=-${cwd}/absent
ExecStart=/usr/bin/flanneld-start -etcd-prefix=\${ETCD_PREFIX} -etcd-endpoints=\${ETCD_ENDPOINTS} $FLANNEL_OPTIONS\n`;
    writeFileSync(path.join(cwd, 'flanneld.service'), unit);

    expect(await init('flanneld.service')).toEndWith(0);
    expectCompleteSiteFile();
  });
});
