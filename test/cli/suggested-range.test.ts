/** A range that is chosen without the leases can exclude nodes. Here, it excludes both nodes, which lie below the BIG-IP's subnet. */
import { describe, expect, it } from 'vitest';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { nodeLease, siteFileHeader, storeWith } from '../support/sites.ts';

const CAVEAT = 'existing nodes';
const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const SUBNET = '10.244.60.0/24';
const MAC = '00:0c:29:2e:db:2e';

const STORE = storeWith(
  { config: CONFIG },
  {
    'subnets/10.244.55.0-24': nodeLease('10.1.10.55', '5a:7d:2e:91:0c:55'),
    'subnets/10.244.56.0-24': nodeLease('10.1.10.56', '5a:7d:2e:91:0c:56'),
  },
);
const SITE = `${siteFileHeader('prod')}etcd: { endpoints: ["file:store.json"] }
network: ${CONFIG}
bigips: [{ name: bigip-1, subnet: ${SUBNET}, publicIP: 10.1.10.245, vtepMAC: "${MAC}" }]
`;

const recommendLive = (file: string) =>
  `In a running cluster, \`flannel-bigip validate --live ${file} --bigip-subnet ${SUBNET}\` looks for a range that includes every node.`;
const RISK = `This range may exclude ${CAVEAT}, and cut off their pods.`;
const caveatWith = (command: string) =>
  `${RISK} In a running cluster, check it first with \`flannel-bigip ${command}\`.`;

function run(line: string, files: Record<string, string> = {}, columns = 0) {
  const defaults = { 'a.json': CONFIG, 'b.json': CONFIG, 'site.yaml': SITE, 'store.json': STORE };
  return runCliFast(line.split(' '), { cwd: temporaryFolder({ ...defaults, ...files }), columns });
}

describe('the suggested range', () => {
  it.each([
    ['validate site.yaml', 'doctor --file site.yaml'],
    ['diff -f site.yaml', 'doctor --file site.yaml'],
  ])('has a caveat in %s, which reads no leases', async (line, command) => {
    const { code, stdout, stderr } = await run(line);
    expect(code).toBe(3);
    expect(stdout + stderr).toContain(
      `Set SubnetMin: 10.244.61.0 and SubnetMax: 10.244.255.0. ${caveatWith(command)}\n`,
    );
  });

  it('leads with the running cluster for a network config', async () => {
    expect(await run(`validate a.json --bigip-subnet ${SUBNET}`)).toEndWith(3, {
      stdout: [
        `    ${recommendLive('a.json')} In a new cluster, set SubnetMin: 10.244.61.0 and SubnetMax: 10.244.255.0.\n`,
      ],
    });
  });

  it.each([
    [
      'net-conf.json --strict --bigip-subnet 10.244.100.0/24',
      '--live net-conf.json --bigip-subnet 10.244.100.0/24',
    ],
    ['site.yaml', '--fix site.yaml   # if no node is outside that range'],
  ])('takes at most four lines of 80 columns for %s', async (args, nextStep) => {
    const { stdout } = await run(`validate ${args}`, { 'net-conf.json': CONFIG }, 80);
    const [fix = ''] = /^ {4}(?:Set SubnetMin|In a running).*(?=\n1 file)/ms.exec(stdout) ?? [];
    expect(fix).toContain('flannel-bigip');
    expect(fix.split('\n').length).toBeLessThanOrEqual(4);
    expect(fix).not.toMatch(/^.{81}/m);
    expect(stdout).toContain(`Next: flannel-bigip validate ${nextStep}\n`);
  });

  it('names a command with the subnets of all BIG-IPs, and the ignored rules', async () => {
    const flags = `--bigip-subnet ${SUBNET},10.244.61.0/24 --ignore key-case`;
    const { stdout } = await run(`validate a.json ${flags}`);
    expect(stdout.split(`\`flannel-bigip validate --live a.json ${flags}\``)).toHaveLength(3);
  });

  it('does not send doctor to a manifest that only contains the site', async () => {
    const manifest = { apiVersion: 'v1', kind: 'ConfigMap', data: { 'site.yaml': SITE } };
    const result = await run('validate map.json', { 'map.json': JSON.stringify(manifest) });
    expect(result).toEndWith(3, { stdout: [caveatWith('doctor --file SITE-FILE')] });
  });

  it('puts no condition on the next step for another error', async () => {
    const files = { 'a.json': CONFIG.replace('10.244.0.0', '10.244.0.7') };
    const { stdout } = await run('validate a.json', files, 80);
    expect(stdout).toContain('--fix a.json   # fix the file and show the changes');
  });

  it.each([
    `add --dry-run ${SUBNET} --public-ip 10.1.10.245 --vtep-mac ${MAC} --endpoints file:store.json`,
    'doctor -f site.yaml --only etcd',
  ])('keeps the nodes, and has no caveat, in %s', async (line) => {
    const { stdout, stderr } = await run(line);
    expect(stdout).toContain('10.244.59.0');
    expect(stdout + stderr).not.toContain(CAVEAT);
  });

  it('is not called harmless by a doctor that cannot read etcd', async () => {
    const { stdout } = await run('doctor -f site.yaml --only etcd', { 'store.json': '{' });
    expect(stdout).toContain(CAVEAT);
    expect(stdout).not.toContain('No traffic is interrupted');
  });
});

describe('validate --fix', () => {
  const FIX = `validate --fix --bigip-subnet ${SUBNET}`;

  it.each(['text', 'json'])('prints the caveat on stderr, with -o %s', async (format) => {
    const { code, stdout, stderr } = await run(`${FIX} a.json -o ${format}`);
    expect(code).toBe(0);
    expect(stderr.split(CAVEAT)).toHaveLength(2);
    expect(stdout).not.toContain(CAVEAT);
  });

  it.each(['a.json', 'site.yaml'])('ends with the uncounted caveat for %s', async (name) => {
    const cwd = temporaryFolder({ 'a.json': CONFIG, 'site.yaml': SITE });
    const line = `${name === 'a.json' ? FIX : 'validate --fix'} --strict ${name}`;
    const { code, screen } = await runWithPromptsInProcess(line.split(' '), cwd, [], {
      columns: 400,
    });
    expect(code).toBe(0);
    expect(screen).toContain('all valid, 0 warnings, 1 fixed');
    expect(screen).toMatch(/\nwarning: --fix changed an allocation range\..*\n(?: .*\n)*$/);
  });

  it('prints the caveat if a later file stops the run', async () => {
    expect(await run(`${FIX} a.json -`)).toEndWith(64, { stderr: [CAVEAT] });
  });

  it('names the command that suits each file', async () => {
    const { stderr } = await run(`${FIX} a.json b.json site.yaml`);
    expect(stderr.trimEnd().split('\n')).toEqual(
      [
        `${RISK} ${recommendLive('a.json')}`,
        `${RISK} ${recommendLive('b.json')}`,
        caveatWith('doctor --file site.yaml'),
      ].map((caveat) => `warning: --fix changed an allocation range. ${caveat}`),
    );
  });

  it('writes a range whose excluded nodes doctor then names', async () => {
    const cwd = temporaryFolder({ 'site.yaml': SITE, 'store.json': STORE });
    expect(await runCliFast(['validate', '--fix', 'site.yaml'], { cwd })).toEndWith(0);
    const result = await runCliFast(['doctor', '--file', 'site.yaml', '--only', 'etcd'], { cwd });
    expect(result).toEndWith(2, { stdout: ['2 running nodes would get a different subnet'] });
  });

  it('prints the caveat if another fix reveals the wrong range', async () => {
    const files = { 'a.json': CONFIG.replace('10.244.0.0', '10.244.0.7') };
    expect(await run(`${FIX} a.json`, files)).toEndWith(0, { stderr: [CAVEAT] });
  });

  it('prints no caveat if it corrects only the spelling of a bound', async () => {
    const files = { 'a.json': CONFIG.replace('{', '{"subnetmax":"10.244.59.0",') };
    const result = await run(`${FIX} a.json`, files);
    expect(result).toEndWith(0, { stdout: ['1 fixed'] });
    expect(result.stderr).not.toContain(CAVEAT);
  });

  it('leaves the caveat to the finding in a dry run', async () => {
    const result = await run(`${FIX} a.json --dry-run`);
    expect(result).toEndWith(3, { stdout: [recommendLive('a.json')] });
    expect(result.stderr).not.toContain(CAVEAT);
  });
});
