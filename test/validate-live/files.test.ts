import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, it } from 'vitest';
import { WIDE_CONFIG } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { DEFAULT_SITE_YAML, LEASE_VALUE } from '../support/sites.ts';
import { configOf, createWorkspace } from './cluster.ts';

const BIGIP = '--bigip-subnet 10.244.60.0/24';
const NODES = [23, 41, 57];
const UNREACHABLE = '--endpoints http://127.0.0.1:1';

const put = (key: string, value: string) => `etcdctl put ${key} '${value}'`;
const script = (...lines: string[]) => ['#!/bin/sh', ...lines, ''].join('\n');
const inNetwork = (config: string, network: string) => config.replaceAll('10.244', network);

describe('a file whose config cannot be compared', () => {
  const configMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'kube-flannel-cfg' },
    data: { 'net-conf.json': WIDE_CONFIG },
  };

  it.each([
    ['map.json', JSON.stringify(configMap), 'leases in Kubernetes'],
    ['values.yaml', 'podCidr: 10.244.0.0/16\nflannel: { backend: vxlan }\n', 'in Kubernetes'],
    ['net-conf.json', WIDE_CONFIG.replace('10.244.0.0/16', '{{ cidr }}'), 'placeholders'],
    ['sed.sh', script(`echo '${configOf([1, 59])}' | sed s/59/58/ > net-conf.json`), 'may change'],
    ['net-conf.json', '{"Network":"10.244.0.0/16",}', 'cannot parse'],
  ])('exits with 3 and says why: %s (%#)', async (name, file, reason) => {
    const { run } = createWorkspace({ nodes: NODES, file }, name);
    const result = await run(`validate --live ${name} ${BIGIP} ${UNREACHABLE}`);
    expect(result).toEndWith(3, { stdout: [reason, '--live'] });
    expect(result.stdout.match(/\[no-network-config\]/g)).toHaveLength(1);
    expect(result.stdout).not.toContain('keeps its subnet');
  });

  it('gets a command that compares the rendered template with the same etcd', async () => {
    const file = WIDE_CONFIG.replace('10.244.0.0/16', '{{ cidr }}');
    const { cwd, validate } = createWorkspace({ nodes: NODES, file });
    const { text } = await validate(`${BIGIP} --endpoints file:store.json`);
    expect(text.match(/`/g)).toHaveLength(2);
    expect((await validate(`${BIGIP} --strict`)).text).toMatch(/`flannel-bigip .* --strict.*`/);
    const [, line = ''] = /`flannel-bigip (.*?)`/.exec(text) ?? [];
    expect(await runBuiltCli(line.split(' '), { cwd, input: configOf([50, 99]) })).toEndWith(3, {
      stdout: ['excludes 2 nodes', "includes the BIG-IP's subnet"],
    });
  });
});

describe('a script', () => {
  const twoNetworks = (first: string, second: string) =>
    script(put('/coreos.com/network/config', first), put('/staging/network/config', second));
  const BOTH_SUBNETS = `${BIGIP},10.80.60.0/24`;

  it("with two configs for etcd's network gets no range from --fix", async () => {
    const file = twoNetworks(WIDE_CONFIG, WIDE_CONFIG);
    const workspace = createWorkspace({ nodes: NODES, file }, 'setup.sh');
    const { code, text } = await workspace.validate(`${BIGIP} --fix`);
    expect(code).toBe(3);
    expect(text).toMatch(/--fix does not write.*several configs/);
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it.each([
    'etcdctl put /coreos.com/network/config "$(cat net-conf.json)"',
    put('/coreos.com/network/config', '{"Network":"10.244.0.0/16",}'),
  ])('gets no range from --fix beside %s', async (otherWrite) => {
    const file = script(otherWrite, put('/staging/network/config', WIDE_CONFIG));
    const workspace = createWorkspace({ nodes: NODES, file }, 'setup.sh');
    expect((await workspace.validate(`${BIGIP} --fix`)).text).toContain('several configs');
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it('gets a range from --fix if its only config reaches etcdctl through a file', async () => {
    const write = 'etcdctl put /coreos.com/network/config "$(cat config.json)"';
    const file = script("cat > config.json <<'EOF'", WIDE_CONFIG, 'EOF', write);
    const { validate, readFile } = createWorkspace({ nodes: NODES, file }, 'setup.sh');
    expect((await validate(`${BIGIP} --fix`)).code).toBe(0);
    expect(readFile()).toContain('"SubnetMax": "10.244.59.0"');
  });

  it('gets no range from --fix that includes its own lease before etcd has it', async () => {
    const file = script(
      put('/coreos.com/network/config', configOf([1, 59])),
      put('/coreos.com/network/subnets/10.244.60.0-24', LEASE_VALUE),
    );
    const workspace = createWorkspace({ nodes: [23, 88], file }, 'setup.sh');
    expect((await workspace.validate('--bigip-subnet 10.244.200.0/24 --fix')).code).toBe(3);
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it("gets a range only for etcd's network, and names the other config", async () => {
    const staging = inNetwork(WIDE_CONFIG, '10.80');
    const file = twoNetworks(WIDE_CONFIG, staging);
    const workspace = createWorkspace({ nodes: NODES, file }, 'setup.sh');
    const { rules, text, report } = await workspace.validate(`${BOTH_SUBNETS} --fix`);

    expect(rules).toEqual(['error range-includes-bigip']);
    expect(text).not.toMatch(/set SubnetMin/i);
    expect(report.unchecked).toMatchObject([
      { line: 3, reason: expect.stringContaining('overlap') },
    ]);
    expect(workspace.readFile()).toContain('"SubnetMax": "10.244.59.0"');
    expect(workspace.readFile()).toContain(staging);
  });

  it('passes if the other network has kept its range, and ignores the rule', async () => {
    const file = twoNetworks(configOf([1, 59]), inNetwork(WIDE_CONFIG, '10.80'));
    const { validate } = createWorkspace({ nodes: NODES, file }, 'setup.sh');
    const result = await validate(`${BOTH_SUBNETS} --strict --ignore range-includes-bigip`);
    expect(result).toMatchObject({ code: 0, rules: [] });
    expect(result.report.live.join()).toContain('Checked 3 nodes');
  });

  it("fails if none of its configs is for etcd's network", async () => {
    const [first = '', second = ''] = ['10.70', '10.80'].map((network) =>
      inNetwork(configOf([1, 59]), network),
    );
    const { validate } = createWorkspace(
      { nodes: NODES, file: twoNetworks(first, second) },
      'a.sh',
    );
    expect(await validate('--bigip-subnet 10.70.60.0/24,10.80.60.0/24')).toMatchObject({
      code: 3,
      rules: ['error no-network-config'],
    });
  });

  it("is matched by the leases if etcd's config is invalid", async () => {
    const file = twoNetworks(configOf([1, 59]), inNetwork(WIDE_CONFIG, '10.80'));
    const { validate } = createWorkspace({ nodes: NODES, config: '{', file }, 'setup.sh');
    expect(await validate()).toMatchObject({ code: 0, report: { unchecked: [{ line: 3 }] } });
  });

  it("that also writes the BIG-IP's lease gets a range for the nodes", async () => {
    const file = script(
      put('/coreos.com/network/config', WIDE_CONFIG),
      put('/coreos.com/network/subnets/10.244.60.0-24', LEASE_VALUE),
    );
    const workspace = createWorkspace({ nodes: NODES, file }, 'setup.sh');
    const { rules, text } = await workspace.validate('--fix');
    expect(rules).toEqual(['warning range-includes-bigip']);
    expect(text).toContain('SubnetMax: 10.244.59.0');
    expect(text).not.toMatch(/--live|10\.244\.61\.0/);
    expect(workspace.isFileUnchanged()).toBe(true);
  });
});

describe('--fix', () => {
  it('corrects other findings, also if it leaves the range', async () => {
    const file = WIDE_CONFIG.replace('0.0/16', '0.7/16');
    const { run, readFile } = createWorkspace({ nodes: [], file });
    const result = await run(`validate --live net-conf.json ${BIGIP} --fix`);
    expect(result).toEndWith(3, { stdout: ['1 fixed'] });
    expect(result.stdout + result.stderr).not.toMatch(/manually|note:/);
    expect(readFile()).toBe(WIDE_CONFIG);
  });

  it('leaves the range while a misspelled key may be meant to set it', async () => {
    const file = WIDE_CONFIG.replace('{', '{"SubnetMx":"10.244.59.0",');
    const workspace = createWorkspace({ nodes: NODES, file });
    expect((await workspace.validate(`${BIGIP} --fix`)).text).toMatch(/cannot write.*misspelled/);
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it.each([
    ["'", '"'],
    ["'", '\\"'],
    ['"', '\\"'],
  ])('keeps the quotes of a unit that has %s around %s', async (outer, inner) => {
    const toUnit = (config: string) =>
      `[Service]\nExecStartPre=/usr/bin/etcdctl set /coreos.com/network/config ${outer}${config.replaceAll('"', inner)}${outer}\n`;
    const file = toUnit('{"Network":"10.244.0.0/16", "Backend": {"Type": "vxlan"}}');
    const { validate, readFile } = createWorkspace({ nodes: NODES, file }, 'flanneld.service');
    expect((await validate(`${BIGIP} --fix`)).code).toBe(0);
    expect(readFile()).toBe(
      toUnit(
        '{"Network":"10.244.0.0/16", "SubnetMin": "10.244.1.0", "SubnetMax": "10.244.59.0", "Backend": {"Type": "vxlan"}}',
      ),
    );
  });

  it('shows the range in a dry run, and writes nothing', async () => {
    const { run, isFileUnchanged } = createWorkspace({ nodes: NODES });
    expect(await run(`validate --live net-conf.json ${BIGIP} --fix --dry-run`)).toEndWith(3, {
      stdout: ['+{"Network"', '1 can be fixed'],
    });
    expect(isFileUnchanged()).toBe(true);
  });
});

describe('the command line', () => {
  it.each(['--endpoints file:store.json', '--prefix /a', '--ca-file a.pem', '--timeout 1s'])(
    'needs --live for %s',
    async (flag) => {
      const { run } = createWorkspace({ nodes: NODES });
      expect(await run(`validate net-conf.json ${flag}`)).toEndWith(64, { stderr: ['--live'] });
    },
  );

  it("does not use etcd's variables without --live", async () => {
    const { cwd } = createWorkspace({ nodes: NODES });
    const env = { ETCDCTL_ENDPOINTS: 'ftp://', ETCDCTL_USER: 'root' };
    expect(await runBuiltCli(['validate', 'net-conf.json'], { cwd, env })).toEndWith(0);
  });

  it.each([
    ['net-conf.json store.json', 'one file'],
    ['*.json', 'one file'],
    ['--recursive .', 'one file'],
    ['flannel-bigip.yaml', 'flannel-bigip diff --file flannel-bigip.yaml'],
    ['', 'flannel-bigip diff'],
    ['net-conf.json --ignore node-outside-config', 'cannot be ignored'],
  ])('rejects --live with "%s"', async (args, message) => {
    const { run, cwd } = createWorkspace({ nodes: NODES });
    writeFileSync(path.join(cwd, 'flannel-bigip.yaml'), DEFAULT_SITE_YAML);
    expect(await run(`validate --live ${args} ${UNREACHABLE}`)).toEndWith(64, {
      stderr: [message],
    });
  });

  it('rejects a site inside a manifest', async () => {
    const map = { apiVersion: 'v1', kind: 'ConfigMap', data: { 'site.yaml': DEFAULT_SITE_YAML } };
    const { run } = createWorkspace({ nodes: NODES, file: JSON.stringify(map) }, 'map.json');
    expect(await run('validate --live map.json --prefix /a')).toEndWith(64, {
      stderr: ['diff --file SITE-FILE --prefix /a'],
    });
  });

  it('takes no connection from a site file', async () => {
    const { cwd } = createWorkspace({ nodes: NODES });
    const site = `${DEFAULT_SITE_YAML}etcd: { prefix: /other }\n`;
    writeFileSync(path.join(cwd, 'flannel-bigip.yaml'), site);
    const args = ['validate', '--live', 'net-conf.json', '--endpoints', 'file:store.json'];
    expect(await runBuiltCli(args, { cwd })).toEndWith(0, { stdout: ['/coreos.com/network'] });
  });

  it.each(['-', '--stdin-filename a.json'])('offers no --fix for %s', async (input) => {
    const { cwd } = createWorkspace({ nodes: NODES });
    const args = `validate --live ${input} ${BIGIP} --endpoints file:store.json`.split(' ');
    const result = await runBuiltCli(args, { cwd, input: WIDE_CONFIG, columns: 200 });
    expect(result).toEndWith(3, { stdout: ['SubnetMax: 10.244.59.0'] });
    expect(result.stdout).not.toContain('--fix');
  });

  it('reads standard input', async () => {
    const { cwd } = createWorkspace({ nodes: NODES });
    const args = ['validate', '--live', '-', '--endpoints', 'file:store.json'];
    expect(await runBuiltCli(args, { cwd, input: configOf([61, 255]) })).toEndWith(3, {
      stdout: ['excludes 3 nodes'],
    });
  });

  it.each([
    WIDE_CONFIG.replace('0.0/16', '0.7/16'),
    WIDE_CONFIG.replace('"Network"', '"SubnetLen":"24","network"'),
  ])('does not change %s if etcd is unreachable', async (file) => {
    const { run, isFileUnchanged } = createWorkspace({ nodes: NODES, file });
    expect(await run(`validate --live net-conf.json --fix ${BIGIP} ${UNREACHABLE}`)).toEndWith(1);
    expect(isFileUnchanged()).toBe(true);
  });
});

describe('every format', () => {
  const FAILING = { nodes: [7, 161], config: configOf([1, 120]) };
  const LINE = 'validate --live net-conf.json --bigip-subnet 10.244.100.0/24 --etcd-api auto -o';

  it.each(['text', 'json', 'sarif', 'junit', 'github'])(
    "%s has the nodes' error, and repeats etcd's options",
    async (format) => {
      expect(await createWorkspace(FAILING).run(`${LINE} ${format}`)).toEndWith(3, {
        stdout: ['node-outside-config', '10.1.11.161', '--vtep-mac MAC --etcd-api auto'],
      });
    },
  );

  it.each(['text', 'json', 'sarif', 'junit', 'github'])(
    '%s names etcd in a pass',
    async (format) => {
      const { run } = createWorkspace({ nodes: NODES, config: configOf([1, 99]) });
      const { code, stdout, stderr } = await run(`${LINE} ${format}`);
      expect(code).toBe(0);
      expect(stdout + stderr).toContain('store.json');
    },
  );

  it('an ignored offline finding names the file in its command', async () => {
    const line = `validate net-conf.json ${BIGIP} --ignore range-includes-bigip -o json`;
    expect(await createWorkspace({ nodes: NODES }).run(line)).toEndWith(0, {
      stdout: [`validate --live net-conf.json ${BIGIP}`],
    });
  });

  it('SARIF describes the rule of each result', async () => {
    const { stdout } = await createWorkspace(FAILING).run(`${LINE} sarif`);
    const [{ tool, results }] = JSON.parse(stdout).runs;
    expect(results).toHaveLength(2);
    for (const { ruleId, ruleIndex } of results) {
      expect(tool.driver.rules[ruleIndex]).toMatchObject({
        id: ruleId,
        help: { text: expect.stringContaining('range') },
      });
    }
  });

  it('JSON follows its schema', async () => {
    const schema = JSON.parse(readFileSync('schemas/validate-report.schema.json', 'utf8'));
    const isValid = new Ajv2020({ strict: false }).compile(schema);
    const { report } = await createWorkspace(FAILING).validate();
    expect(report.live).toEqual([expect.stringContaining('store.json')]);
    expect(isValid(report), JSON.stringify(isValid.errors)).toBe(true);
  });
});
