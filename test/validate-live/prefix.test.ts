import { describe, expect, it } from 'vitest';
import { WIDE_CONFIG } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { createWorkspace, HEALTHY } from './cluster.ts';

const FLAGS = '--bigip-subnet 10.244.100.0/24 --fix --strict';
const OTHER_KEY = '/atomic.io/network/config';
const URL = 'http://127.0.0.1:2379/v2/keys';
const SET_DNS = `DNS='{"ttl":60}'; etcdctl set /skydns/config "$DNS"`;
const WRITE_FILE = 'cat > config.json <<EOF\n$CONFIG\nEOF';

const set = (key: string) => `etcdctl set ${key} "$CONFIG"`;
function createScript(lines: readonly string[], config = WIDE_CONFIG) {
  const file = ['#!/bin/sh', `CONFIG='${config}'`, ...lines, ''].join('\n');
  return createWorkspace({ ...HEALTHY, file }, 'setup.sh');
}

describe('a script that writes its config only under another prefix', () => {
  it.each([
    [[set(OTHER_KEY)], '/atomic.io/network'],
    [['PREFIX=/atomic.io/network', set('$PREFIX/config')], '/atomic.io/network'],
    [[`curl -X PUT ${URL}${OTHER_KEY} -d value="$CONFIG"`], '/atomic.io/network'],
    [
      [WRITE_FILE, `curl -X PUT ${URL}${OTHER_KEY} --data-urlencode value@config.json`],
      '/atomic.io/network',
    ],
    [[WRITE_FILE, 'etcdctl put k8s_1/net-a/config < config.json'], 'k8s_1/net-a'],
    [[set('/a/config'), set('/a/config'), set('/b/config')], '/a or --prefix /b'],
    [[set('/a/config'), SET_DNS], '/a'],
    [[set('/a/config'), 'log "failed to set /a/config in etcd"', 'yum update -y etcd'], '/a'],
    [[set('/a/config'), 'kubectl --kubeconfig /root/.kube/config set image a b=c'], '/a'],
    [[set('/a/config'), 'etcdctl put --endpoints "$ENDPOINTS" /status/a ok'], '/a'],
    [[set('/a/config'), 'etcdctl set /status/$HOSTNAME ok', 'echo "cannot set $X in etcd"'], '/a'],
    [[set('/a/config'), `curl ${URL}/hosts/a -XPUT -d value=$IP`], '/a'],
    [
      [set('/a/config'), 'etcdctl set /hosts/a "$IP"', 'ip link set $DEV up', 'etcdctl get $KEY'],
      '/a',
    ],
    [[set('/a/config'), `# ${set('/coreos.com/network/config')}`], '/a'],
  ])('is neither compared nor fixed: %j', async (lines, prefixes) => {
    const workspace = createScript(lines, WIDE_CONFIG.replace('Backend', 'backend'));
    const { code, problems, report } = await workspace.validate(FLAGS);
    expect(code).toBe(3);
    expect(problems.at(-1)).toMatchObject({
      rule: 'no-network-config',
      fix: expect.stringContaining(`with --prefix ${prefixes},`),
    });
    expect(JSON.stringify(report)).not.toMatch(/Compared with|overlap|SubnetMin:/);
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it.each([
    '$SUDO yum update -y etcd',
    'yum update etcd-$VERSION',
    'yum update -y curl NetworkManager',
    'log "failed to set $KEY on $ETCD_HOST"',
    'log "etcdctl set /atomic.io/network/config failed"',
    'die "etcdctl set $KEY failed"',
    'retry "etcdctl set /skydns/config x"',
    'etcdctl set /atomic.io/network/ready true',
    'etcdctl --endpoints $ENDPOINTS put health ok',
    'docker run --network host etcd etcdctl set /status/a ok',
    'curl -XPUT $ETCD/atomic.io/network/subnets/10.244.100.0-24 -d value="$LEASE"',
    `curl --cacert $CA -XPUT ${URL}/hosts/a -d value=ok`,
  ])('is not fixed if it also has %s', async (line) => {
    const { validate, isFileUnchanged } = createScript([set(OTHER_KEY), line]);
    expect((await validate(FLAGS)).problems.at(-1)?.fix).toContain('--prefix /atomic.io/network');
    expect(isFileUnchanged()).toBe(true);
  });

  it("does not call another program's unknown config a network config", async () => {
    const { validate } = createScript([set(OTHER_KEY), 'etcdctl set /skydns/config "$DNS"']);
    expect((await validate(FLAGS)).problems.at(-1)?.message).toContain(
      'writes a config under /atomic.io/network and /skydns. No write was found',
    );
  });

  it('fails although it is valid, and is not to be edited manually', async () => {
    const { run } = createScript([set(OTHER_KEY)], HEALTHY.config);
    expect(await run(`validate --live setup.sh ${FLAGS}`)).toEndWith(3, {
      stdout: ['1 error', 'Follow the advice'],
    });
    expect(await run(`validate setup.sh ${FLAGS}`)).toEndWith(0);
  });

  it.each([
    [['--prefix', '/coreos.com/network'], {}],
    [[], { FLANNELD_ETCD_PREFIX: '/coreos.com/network' }],
  ])('is compared with a prefix that the user chose: %j %j', async (flags, env) => {
    const { cwd } = createScript([set(OTHER_KEY)]);
    const line = `validate --live setup.sh ${FLAGS} --endpoints file:store.json`;
    expect(await runBuiltCli([...line.split(' '), ...flags], { cwd, env })).toEndWith(0, {
      stdout: ['1 fixed'],
    });
  });
});

it.each([
  [[set('{{ prefix }}/config')]],
  [[set('"{{ prefix }}/config"')]],
  [[set('$PREFIX/config')]],
  [[set('coreos.com/network/config')]],
  [['PREFIX=/coreos.com/network/', set('$PREFIX/config')]],
  [['PREFIX=/a', 'let PREFIX', set('$PREFIX/config')]],
  [[set(OTHER_KEY), set('/coreos.com/network/config')]],
  [[set(OTHER_KEY), set('$PREFIX/config')]],
  [[set(OTHER_KEY), set('"$KEY"')]],
  [[set(OTHER_KEY), set('{{ key }}')]],
  [[set(OTHER_KEY), 'write() { etcdctl set "$1" "$2"; }', 'write "$KEY" "$CONFIG"']],
  [[set(OTHER_KEY), `curl -X PUT ${URL}$PREFIX/config -d value="$CONFIG"`]],
  [[set(OTHER_KEY), 'curl -X PUT "$URL" -d value="$CONFIG"']],
  [[set(OTHER_KEY), `curl -X PUT ${URL}/coreos.com/network/config --data-urlencode value@a.json`]],
  [[WRITE_FILE, SET_DNS]],
  [[WRITE_FILE, `curl -X PUT ${URL}/skydns/config --data-urlencode value@dns.json`]],
  [['P=a/network', 'let P', `curl -X PUT ${URL}/$P/config --data-urlencode value@a.json`]],
  [[WRITE_FILE, 'kubectl config set a b --kubeconfig /root/.kube/config']],
])('a script that may be for the default prefix is compared and fixed: %j', async (lines) => {
  const { validate, readFile } = createScript(lines);
  expect(await validate(FLAGS)).toMatchObject({ code: 0, rules: [] });
  expect(readFile()).toContain('"SubnetMax": "10.244.99.0"');
});

it.each([
  'write() { etcdctl set "/coreos.com/network/$1" "$2"; }',
  'etcdctl set "$PREFIX/$NAME" "$(cat net.json)"',
  'etcdctl put --endpoints http://127.0.0.1:2379 "$KEY" < net.json',
  'etcdctl put --cacert /etc/ca.pem "$KEY" < net.json',
  'etcdctl put -- "$KEY" "$(cat net.json)"',
  'etcdctl put --prev-kv "$KEY" "$CONFIG"',
  'etcdctl put "/$ORG/$PREFIX/$NAME" < net.json',
  'etcdctl put "$(config_key)" < net.json',
  'retry "etcdctl put /coreos.com/network/config < net.json"',
  `ansible etcd -m shell -a "etcdctl set '/coreos.com/network/config' '$CONFIG'"`,
  'retry "set -e; $ETCDCTL set /coreos.com/network/config < net.json"',
  'http -f PUT $URL/coreos.com/network/config value=@net.json',
  'curl -X PUT "$URL/config?prevExist=false" --data-urlencode value@net.json',
  `curl -X PUT ${URL}/$KEY --data-urlencode value@net.json`,
  'curl -X PUT "$URL" --data-urlencode value@net.json',
  'curl -X PUT "$URL" -d value="$(cat net.json)"',
])('a script is compared if it also has %s', async (line) => {
  expect((await createScript([set(OTHER_KEY), line], HEALTHY.config).validate(FLAGS)).code).toBe(0);
});

it.each([
  `printf '\\nput ${OTHER_KEY} %s\\n\\n\\n' "$CONFIG" | etcdctl txn`,
  `curl http://127.0.0.1:2379/v3/kv/put -d "{\\"key\\":\\"${btoa(OTHER_KEY)}\\",\\"value\\":\\"$(base64 -w0 config.json)\\"}"`,
])('a script is compared if its write to another prefix is not recognized: %j', async (line) => {
  expect((await createScript([WRITE_FILE, line], HEALTHY.config).validate(FLAGS)).code).toBe(0);
});

it('a script is compared if its unparsed end may write another config', async () => {
  const lines = [set(OTHER_KEY), ')', set('/coreos.com/network/config')];
  expect((await createScript(lines, HEALTHY.config).validate(FLAGS)).code).toBe(0);
});
