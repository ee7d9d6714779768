import { describe, expect, it } from 'vitest';
import {
  readFlanneldEnvironment,
  readFlanneldPublicIP,
} from '../../../../src/core/flannel/flanneld-environment.ts';

const endpoints = 'http://a:2379';
const OPTIONS = `FLANNEL_OPTIONS="-etcd-endpoints=${endpoints}"\n`;
const WITH_PREFIX = `${OPTIONS}FLANNEL_ETCD_PREFIX=/atomic.io/network\n`;

const formatUnit = (command: string) => `[Service]\nExecStart=${command}\n`;
const readUnit = (command: string, file: string) =>
  readFlanneldEnvironment(formatUnit(command), file);

describe('a unit that runs flanneld itself', () => {
  it.each([
    '/opt/bin/flanneld',
    'flanneld',
    '-/opt/bin/flanneld',
    '!!-/opt/bin/flanneld',
    '"/opt/my tools/flanneld-amd64"',
    '/usr/bin/flannel',
  ])('gets no prefix from FLANNEL_ETCD_PREFIX as %s', (program) => {
    expect(readUnit(`${program} $FLANNEL_OPTIONS`, WITH_PREFIX)).toEqual({ endpoints });
  });

  it('gets no setting from any other variable that it does not expand', () => {
    const file = `${OPTIONS}FLANNEL_ETCD_KEY=/key
FLANNEL_ETCD_CAFILE=/ca.pem
FLANNEL_PUBLIC_IP=192.0.2.1
OLD_OPTIONS="-etcd-username=old -etcd-endpoints=http://old:2379 -public-ip=192.0.2.2"\n`;
    const unit = formatUnit('/opt/bin/flanneld $FLANNEL_OPTIONS');

    expect(readFlanneldEnvironment(unit, file)).toEqual({ endpoints });
    expect(readFlanneldPublicIP(unit, file)).toBeUndefined();
  });

  it('gets its settings from FLANNELD_ variables, and not from unused options', () => {
    const file = `FLANNELD_ETCD_ENDPOINTS=${endpoints}
FLANNELD_ETCD_PREFIX=/real/network
OLD_OPTIONS="-etcd-prefix=/retired/network"\n`;

    expect(readUnit('/opt/bin/flanneld', file)).toEqual({ endpoints, prefix: '/real/network' });
  });

  it('prefers a flag to a FLANNELD_ variable', () => {
    const file = `${OPTIONS}FLANNELD_ETCD_PREFIX=/variable\n`;
    const settings = readUnit('/opt/bin/flanneld -etcd-prefix /flag $FLANNEL_OPTIONS', file);

    expect(settings).toEqual({ endpoints, prefix: '/flag' });
  });

  it('gets the variable that it turns into a flag', () => {
    const command = `/opt/bin/flanneld -etcd-prefix=\${FLANNEL_ETCD_KEY} $FLANNEL_OPTIONS`;
    const settings = readUnit(command, `${WITH_PREFIX}FLANNEL_ETCD_KEY=/key\n`);

    expect(settings).toEqual({ endpoints, prefix: '/key' });
  });
});

describe('any variable may reach flanneld', () => {
  const withPrefix = { endpoints, prefix: '/atomic.io/network' };

  it.each([
    '/usr/bin/flanneld-start $FLANNEL_OPTIONS',
    `/bin/sh -c 'exec /opt/bin/flanneld $FLANNEL_OPTIONS'`,
  ])('if its unit runs %s', (command) => {
    expect(readUnit(command, WITH_PREFIX)).toEqual(withPrefix);
  });

  it('if the unit is unknown', () => {
    expect(readFlanneldEnvironment(WITH_PREFIX)).toEqual(withPrefix);
  });

  it('if a script named flanneld has to pass on the endpoints', () => {
    const file = `FLANNEL_ETCD_ENDPOINTS=${endpoints}\nFLANNEL_ETCD_PREFIX=/atomic.io/network\n`;

    expect(readUnit('/usr/local/bin/flanneld', file)).toEqual(withPrefix);
  });

  it("if the unit passes only a prefix, which then overrides the file's", () => {
    const settings = readUnit('/opt/bin/flanneld -etcd-prefix=/unit', WITH_PREFIX);

    expect(settings).toEqual({ endpoints, prefix: '/unit' });
  });
});
