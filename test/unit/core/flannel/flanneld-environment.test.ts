import { describe, expect, it } from 'vitest';
import { readFlanneldEnvironment } from '../../../../src/core/flannel/flanneld-environment.ts';

const RHEL = `# Flanneld configuration options

# etcd url location.  Point this to the server where etcd runs
FLANNEL_ETCD_ENDPOINTS="https://10.1.10.151:2379,https://10.1.10.152:2379"

# etcd config key.  This is the configuration key that flannel queries
# For address range assignment
FLANNEL_ETCD_PREFIX="/atomic.io/network"

# Any additional options that you want to pass
FLANNEL_OPTIONS="-etcd-cafile=/etc/pki/ca.pem --etcd-certfile /etc/pki/c.pem -etcd-keyfile='/etc/pki/k.pem' -iface=eth0"
`;

describe("flanneld's environment file", () => {
  it("is read as RHEL's package ships it", () => {
    expect(readFlanneldEnvironment(RHEL)).toEqual({
      endpoints: 'https://10.1.10.151:2379,https://10.1.10.152:2379',
      prefix: '/atomic.io/network',
      ca: '/etc/pki/ca.pem',
      cert: '/etc/pki/c.pem',
      key: '/etc/pki/k.pem',
    });
  });

  it.each<[string, string, object]>([
    ['nothing', '', {}],
    ['a plain value', 'FLANNELD_ETCD_ENDPOINTS=http://a:2379', { endpoints: 'http://a:2379' }],
    ['export', "export FLANNELD_ETCD_PREFIX='/a'", { prefix: '/a' }],
    ['a commented line', '#FLANNELD_ETCD_PREFIX=/a\n;FLANNELD_ETCD_PREFIX=/b', {}],
    ['a comment behind a value', 'FLANNELD_ETCD_PREFIX="/a" # ours', { prefix: '/a' }],
    ['a sharp that is no comment', 'FLANNELD_ETCD_PREFIX=/a#b', { prefix: '/a#b' }],
    [
      'a line that goes on',
      'FLANNELD_ETCD_PREFIX=/coreos.com\\\n/network',
      { prefix: '/coreos.com/network' },
    ],
    [
      'a script with variables',
      'ETCD=http://a:2379\nflanneld -etcd-endpoints=$ETCD -etcd-prefix=$OTHER\n',
      { endpoints: 'http://a:2379' },
    ],
    ['the last of two', 'FLANNELD_ETCD_PREFIX=/a\nFLANNELD_ETCD_PREFIX=/b', { prefix: '/b' }],
    ['an empty value', 'FLANNELD_ETCD_PREFIX=\nFLANNEL_ETCD_PREFIX=/b', { prefix: '/b' }],
    [
      "flanneld's name before the package's",
      'FLANNEL_ETCD_PREFIX=/a\nFLANNELD_ETCD_PREFIX=/b',
      { prefix: '/b' },
    ],
    [
      'the oldest names',
      'FLANNEL_ETCD=http://a:4001\nFLANNEL_ETCD_KEY=/k',
      { endpoints: 'http://a:4001', prefix: '/k' },
    ],
    [
      'a flag before a variable',
      'DAEMON_ARGS="-etcd-prefix=/a"\nFLANNELD_ETCD_PREFIX=/b',
      { prefix: '/a' },
    ],
    ['the last of two flags', 'FLANNELD_OPTS="-etcd-prefix=/a --etcd-prefix /b"', { prefix: '/b' }],
    ['escapes', 'FLANNELD_ETCD_PASSWORD="a\\"b\\\\c\\d"', { password: 'a"b\\c\\d' }],
    ['no escapes in single quotes', "FLANNELD_ETCD_PASSWORD='a\\b$c'", { password: 'a\\b$c' }],
    ['quotes in the middle', 'FLANNELD_ETCD_PREFIX=/a"/b"\'/c\'', { prefix: '/a/b/c' }],
    [
      'user and password',
      'FLANNELD_ETCD_USERNAME=root\nFLANNELD_ETCD_PASSWORD=p w',
      { user: 'root', password: 'p w' },
    ],
    ['what a shell would expand', 'FLANNELD_ETCD_ENDPOINTS=$ETCD\nFLANNELD_ETCD_PREFIX=$(id)', {}],
    ['what a shell would run', 'touch /tmp/x; FLANNELD_ETCD_PREFIX=/a', {}],
    [
      'an open quote',
      'FLANNELD_ETCD_PREFIX="/a\nFLANNELD_ETCD_ENDPOINTS=http://a:1',
      { endpoints: 'http://a:1', prefix: '/a' },
    ],
  ])('%s', (_, text, expected) => {
    expect(readFlanneldEnvironment(text)).toEqual(expected);
  });
});

const UNIT = `[Unit]
Description=Flanneld
[Service]
Type=notify
ExecStart=/opt/k8s/bin/flanneld \\
  -etcd-cafile=/etc/ca.pem \\
  # the old endpoint: -etcd-endpoints=https://old:2379
  --etcd-endpoints https://a:2379,https://b:2379 \\
  -etcd-prefix=/kubernetes/network \\
  -iface=eth0
ExecStartPost=/opt/k8s/bin/mk-docker-opts.sh -etcd-prefix=/not/this
`;
const FOUND = { endpoints: 'https://a:2379,https://b:2379', prefix: '/kubernetes/network' };
const ENDPOINTS = `--etcd-endpoints=${FOUND.endpoints}`;
const PREFIX = `-etcd-prefix=${FOUND.prefix}`;

const daemonSet = (container: object, ...others: object[]) =>
  JSON.stringify({
    kind: 'DaemonSet',
    spec: { template: { spec: { containers: [container, ...others] } } },
  });

describe("flanneld's settings are found in", () => {
  it.each<[string, string, object]>([
    ['any variable', `FLANNEL_ETCD="${ENDPOINTS}"\nFLANNEL_ETCD_KEY="${PREFIX}"`, FOUND],
    ['a variable of any name', `MY_FLANNEL='${ENDPOINTS} ${PREFIX}'`, FOUND],
    ['a variable over several lines', `FLANNELD_OPTS="${ENDPOINTS} \\\n  ${PREFIX}"`, FOUND],
    ['quotes over several lines', `FLANNELD_OPTS="${ENDPOINTS}\n  ${PREFIX}"`, FOUND],
    ["a unit's ExecStart", UNIT, { ...FOUND, ca: '/etc/ca.pem' }],
    [
      'the ExecStart of a drop-in, which resets that of the unit',
      `${UNIT}\n[Service]\nExecStart=\nExecStart = flanneld ${ENDPOINTS}\\\n${PREFIX}`,
      FOUND,
    ],
    [
      "a unit's Environment",
      `[Service]\nEnvironment="FLANNELD_ETCD_ENDPOINTS=${FOUND.endpoints}" P=${FOUND.prefix} "O=-x ${PREFIX}"\nExecStart=/bin/flanneld --etcd-prefix=\${P} $O`,
      FOUND,
    ],
    [
      'a shell that a unit starts',
      `[Service]\nExecStart=/bin/sh -c "exec flanneld ${ENDPOINTS} ${PREFIX}"`,
      FOUND,
    ],
    [
      "microk8s's arguments",
      `--iface=""\n${ENDPOINTS}\n--etcd-cafile=\${SNAP_DATA}/certs/ca.crt\n--etcd-keyfile=$SNAP_DATA/certs/server.key\n`,
      {
        endpoints: FOUND.endpoints,
        ca: '/var/snap/microk8s/current/certs/ca.crt',
        key: '/var/snap/microk8s/current/certs/server.key',
      },
    ],
    ['a command line', `root 812 /opt/bin/flanneld ${ENDPOINTS} ${PREFIX} -ip-masq`, FOUND],
    [
      'a DaemonSet, and not in the containers of others',
      daemonSet(
        {
          image: 'quay.io/coreos/flannel:v0.12.0',
          command: ['/opt/bin/flanneld', '--ip-masq'],
          args: ['--etcd-endpoints', '$(ETCD)', PREFIX],
          env: [{ name: 'ETCD', value: FOUND.endpoints }],
        },
        { image: 'kube-apiserver', args: ['--etcd-prefix=/registry', '--etcd-cafile=/x'] },
      ),
      FOUND,
    ],
    [
      'arguments that were copied from YAML',
      `args:\n- --ip-masq\n- "${ENDPOINTS}"\n- ${PREFIX}\n`,
      FOUND,
    ],
    ['a list that was copied from YAML', `        - ${ENDPOINTS}\n        - ${PREFIX}\n`, FOUND],
  ])('%s', (_, text, settings) => {
    expect(readFlanneldEnvironment(text)).toEqual(settings);
  });
});

it.each([
  ['a flag without its value', 'FLANNEL_OPTIONS="-etcd-prefix -ip-masq"\nX=/x'],
  ['a flag in a variable for a value', 'FLANNEL_ETCD_KEY="-ip-masq /x"'],
  ['a variable that is not there', '[Service]\nExecStart=flanneld -etcd-prefix=$PREFIX'],
])('finds no setting in %s', (_, text) => {
  expect(readFlanneldEnvironment(text)).toEqual({});
});
