import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { DEFAULT_SITE_YAML, LEASE_VALUE } from '../support/sites.ts';
import { configOf, createWorkspace, HEALTHY, leaseOfNode, type Range } from './cluster.ts';

const BIGIP = '--bigip-subnet 10.244.100.0/24';
const IGNORE = '--ignore backend-differs';
const ERROR = 'error backend-differs';

const withBackend = (backend: object, range: Range = [1, 99]) =>
  JSON.stringify({ ...JSON.parse(configOf(range)), Backend: { Type: 'vxlan', ...backend } });
const NEW_VNI = { ...HEALTHY, file: withBackend({ VNI: 2 }) };

describe('another backend than the one in etcd', () => {
  it.each([
    [{}, { VNI: 2 }, 'VNI is 2 in this config, but 1 in etcd'],
    [{}, { VNI: 65_537 }, 'VNI is 65537 in this config, but 1 in etcd'],
    [{ Port: 4789 }, {}, 'port is 8472 in this config, but 4789 in etcd'],
    [{ VNI: 7, Port: 4789 }, { Type: 'host-gw' }, 'is host-gw in this config, but vxlan in etcd'],
    [{ VNI: 2, Port: 4789 }, {}, 'port is 8472'],
  ])('gets one error for a change from %j to %j', async (inEtcd, inFile, message) => {
    const cluster = { ...HEALTHY, config: withBackend(inEtcd), file: withBackend(inFile) };
    const { code, problems } = await createWorkspace(cluster).validate();
    expect(code).toBe(3);
    expect(problems.filter(({ rule }) => rule === 'backend-differs')).toMatchObject([
      { severity: 'error', path: '/Backend', message: expect.stringContaining(message) },
    ]);
  });

  it('is not fixed by --fix, and says whom it cuts off and how to accept it', async () => {
    const workspace = createWorkspace(NEW_VNI);
    const { code, text } = await workspace.validate(`${BIGIP} --fix`);
    expect(code).toBe(3);
    expect(text).toMatch(/cut off from the nodes and BIG-IPs.*--ignore backend-differs/);
    expect(workspace.isFileUnchanged()).toBe(true);
  });

  it('has the last line, also if the range is to be written', async () => {
    const { validate } = createWorkspace({ ...NEW_VNI, config: configOf([20, 99]) });
    expect((await validate()).report.live.at(-1)).toMatch(/backend.*cut off pods/);
    expect((await validate(IGNORE)).report.live.at(-1)).toContain('Write this file');
  });

  it('gets an error if no lease has a TTL', async () => {
    expect((await createWorkspace({ ...NEW_VNI, nodes: [] }).validate()).rules).toContain(ERROR);
  });

  it.each([
    ["already uses etcd's", leaseOfNode(5).replace('"VNI":1', '"VNI":2')],
    ['does not publish its', LEASE_VALUE],
  ])('gets an error for a return to the old VNI if a node %s VNI', async (_, lease) => {
    const { validate } = createWorkspace({
      ...HEALTHY,
      config: NEW_VNI.file,
      file: HEALTHY.config,
      otherNodes: { 'subnets/10.244.5.0-24': lease },
    });
    expect((await validate(BIGIP)).rules).toEqual([ERROR]);
  });
});

it.each([
  ['explicit defaults', { file: withBackend({ VNI: 1, Port: 8472 }) }],
  ['the type in upper case', { config: withBackend({ Type: 'VXLAN' }), file: HEALTHY.config }],
  ['a return to the running VNI', { config: NEW_VNI.file, file: HEALTHY.config }],
  ['that return with a new range', { config: NEW_VNI.file, file: withBackend({}, [1, 90]) }],
  ['an invalid config in etcd', { ...NEW_VNI, config: '{' }],
])('--strict passes %s', async (_, cluster) => {
  const result = await createWorkspace({ ...HEALTHY, ...cluster }).validate(`${BIGIP} --strict`);
  expect(result).toMatchObject({ code: 0, rules: [] });
});

it.each([
  ['etcd has no lease', { ...NEW_VNI, nodes: [], reserved: [] }],
  [
    'it does not read the VNI',
    { config: withBackend({ Type: 'host-gw', VNI: 2 }), file: withBackend({ Type: 'host-gw' }) },
  ],
])('the backend gets no error if %s', async (_, cluster) => {
  const { rules } = await createWorkspace({ ...HEALTHY, ...cluster }).validate();
  expect(rules).not.toContain(ERROR);
});

describe(IGNORE, () => {
  it.each(['json', 'sarif', 'junit'])('accepts the change, which %s lists', async (format) => {
    const line = `validate --live net-conf.json --strict ${IGNORE} -o ${format}`;
    const result = await createWorkspace(NEW_VNI).run(line);
    expect(result).toEndWith(0, { stdout: ['backend-differs'] });
    expect(result.stdout).not.toContain('"ruleIndex": -1');
  });

  it.each(['', '--live'])('never counts as unused with "%s"', async (flag) => {
    const line = `validate ${flag} net-conf.json --strict ${IGNORE}`;
    expect(await createWorkspace(HEALTHY).run(line)).toEndWith(0, { stdout: ['0 warnings'] });
  });

  it('has no equivalent in a site file, where it would accept nothing', async () => {
    const { cwd, run } = createWorkspace(HEALTHY);
    const site = `${DEFAULT_SITE_YAML}ignore: [{ rule: backend-differs, reason: Planned. }]\n`;
    writeFileSync(path.join(cwd, 'site.yaml'), site);
    expect(await run('validate site.yaml')).toEndWith(3, { stdout: ['cannot be ignored'] });
  });
});

describe('port 4789 in the file and in etcd', () => {
  const CLUSTER = { ...HEALTHY, config: withBackend({ Port: 4789 }) };
  const SET_PORT = "Set port 4789 in the BIG-IP's VXLAN profile.";

  it('fails --strict, and names the flag with which it passes', async () => {
    const { validate } = createWorkspace(CLUSTER);
    const fix = `${SET_PORT} Once the BIG-IP has that port, pass --ignore vxlan-port.`;
    expect(await validate(`${BIGIP} --strict`)).toMatchObject({ code: 3, problems: [{ fix }] });
    expect(await validate(`${BIGIP} --strict --ignore vxlan-port`)).toMatchObject({
      code: 0,
      rules: [],
    });
  });

  it('names that flag without --live too', async () => {
    const result = await createWorkspace(CLUSTER).run(`validate net-conf.json ${BIGIP} --strict`);
    expect(result).toEndWith(3, { stdout: ['pass --ignore vxlan-port.'] });
  });

  it('does not name that flag without --strict', async () => {
    const result = await createWorkspace(CLUSTER).validate(BIGIP);
    expect(result).toMatchObject({ code: 0, problems: [{ severity: 'warning', fix: SET_PORT }] });
  });

  it('names the key ignore for a site file, to which the flag does not apply', async () => {
    const site = DEFAULT_SITE_YAML.replace('Type: vxlan', 'Type: vxlan, Port: 4789');
    const validate = (file: string) =>
      createWorkspace({ ...HEALTHY, file }, 'site.yaml').run('validate site.yaml --strict');
    const result = await validate(site);
    expect(result).toEndWith(3, {
      stdout: ['add the rule vxlan-port under ignore in the site file.'],
    });
    expect(result.stdout).not.toContain('--ignore');
    expect(await validate(`${site}ignore: [{ rule: vxlan-port, reason: Set. }]\n`)).toEndWith(0);
  });

  it('differs from another warning, whose fix --strict does not change', async () => {
    const { validate } = createWorkspace({ ...HEALTHY, config: withBackend({ GBP: true }) });
    const { text } = await validate(BIGIP);
    expect(await validate(`${BIGIP} --strict`)).toMatchObject({ rules: ['error vxlan-gbp'], text });
  });
});
