import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const INIT = 'init --offline --yes --name a --network 10.244.0.0/16';

describe('init --flanneld-env', () => {
  const KEY = '/atomic.io/network/config';
  const DROP_IN = 'flanneld.service.d/50-network.conf';

  async function initFromUnit(command: string, dropIn = ''): Promise<string> {
    const unit = [
      '[Service]',
      `# ExecStartPre=etcdctl set ${KEY} {}`,
      'Environment=PREFIX=/atomic.io/network',
      'ExecStart=/usr/bin/flanneld \\',
      '  -etcd-endpoints=http://127.0.0.1:1 -etcd-prefix=$PREFIX',
      `ExecStartPre=${command}`,
    ];
    const cwd = temporaryFolder({ 'flanneld.service': unit.join('\n') });
    mkdirSync(path.join(cwd, 'flanneld.service.d'));
    writeFileSync(path.join(cwd, DROP_IN), dropIn);
    const args = `${INIT} --without-bigip --flanneld-env flanneld.service`.split(' ');
    const result = await runBuiltCli(args, { cwd });
    expect(result).toEndWith(0);
    return result.stderr;
  }

  it.each([
    `/usr/bin/etcdctl set ${KEY} '{"Network":"10.244.0.0/16"}'`,
    `-/usr/bin/etcdctl --user root:hunter2 \\\n  put ${KEY} {}`,
    '/bin/sh -c "etcdctl set $PREFIX/config < /etc/flannel.json"',
    `/usr/bin/curl -XPUT http://127.0.0.1:1/v2/keys${KEY} -d value={}`,
  ])('names the line of ExecStartPre=%j, and shows no password', async (command) => {
    const stderr = await initFromUnit(command);
    expect(stderr).toContain('warning: ExecStartPre at flanneld.service:6 writes');
    expect(stderr).not.toContain('hunter2');
  });

  it.each([
    `etcdctl get ${KEY}`,
    `-etcdctl mk ${KEY} {}`,
    'etcdctl set /skydns/config {}',
    `curl -X PUT http://127.0.0.1:1/v2/keys${KEY}?prevExist=false -d value={}`,
  ])('does not warn about ExecStartPre=%s', async (command) => {
    expect(await initFromUnit(command)).not.toContain('ExecStartPre');
  });

  it('names the line of a drop-in, but not a line that the drop-in clears', async () => {
    const write = `etcdctl set ${KEY} {}`;
    const stderr = await initFromUnit(write, `[Service]\nExecStartPre=\nExecStartPre=${write}`);
    expect(stderr).toContain(`${DROP_IN}:3`);
    expect(stderr).not.toContain('flanneld.service:6');
  });
});

describe('init --yes with a dual-stack network', () => {
  const BIGIP = 'mode=vxlan,publicIP=10.1.10.245,vtepMAC=00:0c:29:2e:db:2e';
  const init = (bigip: string) =>
    runBuiltCli(`${INIT} --ipv6-network fd00:10:244::/56 --bigip ${bigip}`.split(' '), {
      cwd: temporaryFolder(),
    });

  it('says once why IPv6 values are required, and where to find each one', async () => {
    const result = await init(BIGIP);
    expect(result).toEndWith(64, { stderr: ['tmsh list net self', 'tmsh show net tunnels'] });
    expect(result.stderr.match(/needs a dual-stack lease/g)).toHaveLength(1);
  });

  it('succeeds with the values that it asked for', async () => {
    expect(await init(`${BIGIP},publicIPv6=fd00:1::245,vtepMACv6=00:0c:29:2e:db:2f`)).toEndWith(0);
  });
});
