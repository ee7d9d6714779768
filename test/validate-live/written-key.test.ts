// A config belongs to the etcd key in front of it, in any kind of file.
import { describe, expect, it } from 'vitest';
import { CONFIG_KEY, WIDE_CONFIG } from '../add/keys.ts';
import { createWorkspace, HEALTHY, subnetOf } from './cluster.ts';

const SUBNET = `--bigip-subnet ${subnetOf(100)}`;
const OTHER_KEY = '/pods/second/config';

const set = (key: string, json = WIDE_CONFIG) => `etcdctl set ${key} '${json}'`;
const guide = (...lines: string[]) => `# Setup\n\n\`\`\`sh\n${lines.join('\n')}\n\`\`\`\n`;
const script = (...lines: string[]) => `#!/bin/sh\n${lines.join('\n')}\n`;
const argv = (key: string, json: string) => `- argv: [etcdctl, set, ${key}, '${json}']\n`;

describe('a text that writes its config only under another prefix', () => {
  it.each([
    ['guide.md', guide(set(OTHER_KEY))],
    ['guide.md', guide(set(`"${OTHER_KEY}"`))],
    ['guide.md', guide(`etcdctl --endpoints a \\\n  set ${OTHER_KEY} \\\n  '${WIDE_CONFIG}'`)],
    ['guide.md', guide(`etcdctl set \\\n  ${OTHER_KEY} '${WIDE_CONFIG}'`)],
    ['guide.md', guide(set(OTHER_KEY), `etcdctl get ${OTHER_KEY}`, WIDE_CONFIG)],
    ['guide.md', guide(set(OTHER_KEY), 'kubectl config set a b --kubeconfig $HOME/.kube/config')],
    ['guide.md', guide(set(OTHER_KEY).replace('set', '--ca-file=$K8S/config/ca.pem set'))],
    ['guide.md', guide(set(OTHER_KEY), 'etcdctl --ca-file $K8S/config.d/ca.pem ls /pods')],
    ['guide.md', guide('export ETCDCTL_ENDPOINTS=$ETCD', set(OTHER_KEY), 'etcdctl get "$KEY"')],
    ['guide.md', guide(set(OTHER_KEY), `curl $URL/v2/keys${OTHER_KEY}`)],
    ['guide.md', guide(set(OTHER_KEY), 'etcdctl set /pods/owner "$USER"')],
    ['guide.md', guide(set(OTHER_KEY)) + guide('{"Network":"10.0.0.0/8"}')],
    [
      'setup.sh',
      script(set(OTHER_KEY), `echo "Default: ${set(CONFIG_KEY).replaceAll('"', '\\"')}"`),
    ],
    ['setup.sh.j2', `${set(OTHER_KEY)}\n`],
    ['setup.sh', script(`echo "${set(OTHER_KEY).replaceAll('"', '\\"')}" | ssh etcd sh`)],
    ['tasks.yaml', argv(OTHER_KEY, WIDE_CONFIG)],
  ])('is neither compared nor fixed: %s %j', async (name, file) => {
    const { validate, isFileUnchanged } = createWorkspace({ ...HEALTHY, file }, name);
    const { code, problems } = await validate(`${SUBNET} --fix`);
    expect(code).toBe(3);
    expect(problems.at(-1)?.fix).toContain('with --prefix /pods/second,');
    expect(isFileUnchanged()).toBe(true);
  });

  const { config } = HEALTHY;
  it.each([
    [[set('{{ prefix }}/config', config)]],
    [[set('$PREFIX/config', config)]],
    [[set('"$PREFIX"/config', config)]],
    [[`run("etcdctl set " + base + "/network/config '${config}'")`]],
    [[set(OTHER_KEY, config), set(CONFIG_KEY, config)]],
    [[set(OTHER_KEY, config), set('{{ prefix }}/config', config)]],
    [[set(OTHER_KEY, config), `etcdctl set ${CONFIG_KEY} < net-conf.json`]],
    [[set(OTHER_KEY, config), `curl $URL/v2/keys${CONFIG_KEY} -XPUT -d value@net-conf.json`]],
    [[set(OTHER_KEY, config), `etcdctl put --endpoints=$E \\\n  ${CONFIG_KEY} < net-conf.json`]],
    [[set(OTHER_KEY, config), 'etcdctl set $FLANNEL_ETCD_PREFIX/config < net-conf.json']],
    [[set(OTHER_KEY, config), 'etcdctl --endpoints a \\\n  set $PREFIX/config < net-conf.json']],
    [[set(OTHER_KEY, config), set('$KEY', config)]],
    [[set(OTHER_KEY, config), `curl -XPUT $URL/v2/keys$PREFIX/config -d value='${config}'`]],
    [[set(OTHER_KEY, config), `CONFIG='${config}'`, 'etcdctl set "$KEY" "$CONFIG"']],
    [[set(OTHER_KEY, config), 'curl -XPUT $URL/v2/keys$PREFIX/config -d value@net-conf.json']],
    [[set(OTHER_KEY, config), 'etcdctl set "$KEY" < flannel.json']],
    [[set(OTHER_KEY, config), 'etcdctl put {{ key }} < flannel.json']],
    [[set(OTHER_KEY, config), '$ETCDCTL set $PREFIX/config < net-conf.json']],
    [[`Now put this into /etc/flannel/config\n${config}`]],
  ])('differs from a page that may write the default prefix: %j', async (lines) => {
    const { validate } = createWorkspace({ ...HEALTHY, file: guide(...lines) }, 'guide.md');
    expect(await validate(SUBNET)).toMatchObject({ code: 0, rules: [] });
  });

  it('differs from a playbook that also writes a config to an unknown key', async () => {
    const file = argv(OTHER_KEY, config) + argv("'{{ key }}'", config);
    const { validate } = createWorkspace({ ...HEALTHY, file }, 'tasks.yaml');
    expect(await validate(SUBNET)).toMatchObject({ code: 0, rules: [] });
  });
});

describe('a prefix in capitals', () => {
  const { config } = HEALTHY;
  const validate = (name: string, file: string) =>
    createWorkspace({ ...HEALTHY, file }, name).validate(SUBNET);

  it.each([
    ['guide.md', guide(set('PREFIX/config', config))],
    ['guide.md', guide(set('__PREFIX__/config', config))],
    ['guide.md', guide(set('/ETCD_PREFIX/network/config', config))],
    ['guide.md', guide(set(OTHER_KEY, config), set('PREFIX/config', config))],
    ['guide.md', guide(set(OTHER_KEY, config), 'etcdctl set PREFIX/config < net-conf.json')],
    [
      'guide.md',
      guide(set(OTHER_KEY, config), 'curl -XPUT $URL/v2/keys/PREFIX/config -d value@a.json'),
    ],
    ['setup.sh', script(set('__PREFIX__/config', config))],
    ['tasks.yaml', argv('__PREFIX__/config', config)],
  ])('may stand for the default prefix if it contains PREFIX: %s %j', async (name, file) => {
    expect(await validate(name, file)).toMatchObject({ code: 0, rules: [] });
  });

  it.each([
    ['/PROD/NET2', 'guide.md', guide(set('/PROD/NET2/config'))],
    ['/prefix/a', 'guide.md', guide(set('/prefix/a/config'))],
    ['/pods/second', 'guide.md', `${guide(set(OTHER_KEY))}Set FLANNEL_ETCD_PREFIX to match.\n`],
    ['/pods/second', 'setup.sh', script('PREFIX=/pods/second', set('$PREFIX/config'))],
  ])('differs from the real prefix %s in %s', async (prefix, name, file) => {
    const { code, problems } = await validate(name, file);
    expect(code).toBe(3);
    expect(problems.at(-1)?.fix).toContain(`with --prefix ${prefix},`);
  });
});

describe('with a chosen prefix', () => {
  const cloudConfig = (key: string) => `#cloud-config
coreos:
  units:
    - name: flanneld.service
      content: |
        [Service]
        ExecStartPre=/usr/bin/${set(key)}
`;

  async function validate(file: string, prefix: string) {
    const workspace = createWorkspace({ ...HEALTHY, file }, 'cloud-config.yaml');
    const line = `validate --live --fix --strict cloud-config.yaml ${SUBNET} --prefix ${prefix}`;
    const result = await workspace.run(line);
    expect(result).toEndWith(0);
    expect(workspace.readFile()).toContain('10.244.99.0');
    return result.stdout.trimEnd();
  }

  it('the last line names the prefix that the file writes instead', async () => {
    const screen = await validate(cloudConfig('/clusters/a/network/config'), '/coreos.com/network');
    expect(screen.split('\n').at(-1)).toMatch(/under \/clusters\/a\/network\b.* not checked/);
    expect(screen).not.toContain('every node');
  });

  it('the last line does not deny a write that the check of the prefix has missed', async () => {
    const otherWrite = `- shell: etcdctl set ${OTHER_KEY} < second.json\n`;
    const file = argv(CONFIG_KEY, HEALTHY.config) + otherWrite;
    const { run } = createWorkspace({ ...HEALTHY, file }, 'tasks.yaml');
    const result = await run(`validate --live tasks.yaml ${SUBNET} --prefix /coreos.com/network`);
    expect(result).toEndWith(0, { stdout: ['under /pods/second'] });
    expect(result.stdout).not.toContain('only under');
  });

  it.each([
    [CONFIG_KEY, '/coreos.com/network/'],
    ['coreos.com/network/config', '/coreos.com/network'],
    ['$PREFIX/config', '/coreos.com/network'],
    ['__PREFIX__/config', '/coreos.com/network'],
  ])('every node is checked for the key %s and --prefix %s', async (key, prefix) => {
    const screen = await validate(cloudConfig(key), prefix);
    expect(screen).toContain('every node keeps its subnet');
    expect(screen).not.toContain('not checked');
  });
});

describe("another program's config", () => {
  const DNS = '{"domain":"a.local"}';
  const VALID = set(CONFIG_KEY, HEALTHY.config);
  const validate = (name: string, file: string) =>
    createWorkspace({ ...HEALTHY, file }, name).run(`validate --strict ${name} ${SUBNET}`);

  it.each([
    ['setup.sh', script(VALID, set('/skydns/config', DNS))],
    ['setup.sh', script(VALID, 'BASE=/skydns', set('$BASE/config', DNS))],
    ['guide.md', guide(VALID, set('/skydns/config', DNS))],
    ['tasks.yaml', argv(CONFIG_KEY, HEALTHY.config) + argv('/skydns/config', DNS)],
  ])('is not validated in %s: %j', async (name, file) => {
    expect(await validate(name, file)).toEndWith(0);
  });

  it.each([
    [OTHER_KEY, '{"Netwrok":"10.244.0.0/16"}'],
    [OTHER_KEY, '{"subnetlen":24}'],
    [OTHER_KEY, '{"domain":}'],
    ['/pods/network/config', DNS],
    ['/Flannel/config', DNS],
    ['$PREFIX/config', DNS],
    ['__PREFIX__/config', DNS],
  ])('differs from %s with %s, which stays an error', async (key, json) => {
    expect(await validate('setup.sh', script(VALID, set(key, json)))).toEndWith(3);
  });
});
