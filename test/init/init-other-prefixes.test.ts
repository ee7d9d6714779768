// If flanneld uses another prefix, `init` finds no network config, and would describe a second network.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ACCEPT_RANGE,
  DECLINE_APPLY,
  ENTER,
  INTERRUPT,
  type PromptResponse,
} from '../support/cli/prompts.ts';
import {
  ETCD_FLANNEL_USER,
  enableV2Auth,
  enableV3Auth,
  FAST_BCRYPT_FLAG,
} from '../support/etcd/auth.ts';
import { startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';

const APIS = ['v2', 'v3'] as const;
const PREFIX = '/real/network';
const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const LEASE = 'subnets/10.244.100.0-24';
const ADVICE = `Another prefix has a network config. To use that network, pass:\n  --prefix ${PREFIX}\n`;
const NEW_NETWORK = 'init --yes --without-bigip --network 10.50.0.0/16';
const IMPORT = 'init --from-live --yes';
const GENERAL_IMPORT_FIX = 'Check --prefix and --etcd-api, or omit --from-live.';

const etcd = useEtcd({ v2: true });
let cwd = '';
beforeEach(async () => {
  cwd = temporaryFolder();
  for (const api of APIS) await createEtcdTestClient(etcd, api).fill({});
});

const buildArgs = (line: string) => [...line.split(' '), '--endpoints', etcd.endpoints.join()];
const run = (line: string) => runBuiltCli(buildArgs(line), { cwd });
const runInTerminal = (line: string, exchanges: readonly PromptResponse[]) =>
  runWithPromptsInProcess(buildArgs(line), cwd, exchanges, { columns: 200 });
const readSiteFile = () => parse(readFileSync(path.join(cwd, 'flannel-bigip.yaml'), 'utf8'));
const listAdvisedPrefixes = ({ stderr }: { stderr: string }) =>
  stderr.match(/(?<=^ {2}--prefix ).*/gm) ?? [];

describe.each(APIS)('with a network under another prefix in the %s store', (api) => {
  const client = createEtcdTestClient(etcd, api);
  const otherApi = api === 'v2' ? 'v3' : 'v2';
  beforeEach(() => client.put(`${PREFIX}/config`, CONFIG));

  describe('init --yes', () => {
    it('names that prefix, and still lists the missing values', async () => {
      expect(await run('init --yes --without-bigip')).toEndWith(64, {
        stderr: [ADVICE, /Missing required values.*--etcd-api.*--network/],
      });
    });

    it.each([`--etcd-api ${api}`, `--etcd-api ${otherApi}`, `--etcd-api ${api} --prefix /typo`])(
      'warns once with %s, and writes the site file',
      async (flags) => {
        const result = await run(`${NEW_NETWORK} ${flags}`);
        expect(result).toEndWith(0, { stderr: ['warning: etcd has no network config', ADVICE] });
        expect(listAdvisedPrefixes(result)).toEqual([PREFIX]);
        expect(readSiteFile().network.Network).toBe('10.50.0.0/16');
      },
    );

    it('leaves the warning about a new network in the plan', async () => {
      await run(`${NEW_NETWORK} --etcd-api ${api}`);
      expect((await run('diff -o json')).stdout).toContain('"new-network"');
    });

    it("names that prefix although the selected one has a BIG-IP's lease", async () => {
      await client.put(`${ETCD_PREFIX}/${LEASE}`, LEASE_VALUE);
      expect(listAdvisedPrefixes(await run(NEW_NETWORK))).toEqual([PREFIX]);
    });

    it('prints a prefix with control characters as text', async () => {
      await client.put('/a\u001b[2J\nb\u202e/config', CONFIG);
      for (const line of [NEW_NETWORK, IMPORT]) {
        const result = await run(line);
        expect(listAdvisedPrefixes(result)).toHaveLength(2);
        expect(result.stderr).toMatch(/^[\n -~]*$/);
      }
    });
  });

  describe('init --from-live', () => {
    it.each([IMPORT, `${IMPORT} --prefix /typo`])('names that prefix once: %s', async (line) => {
      const result = await run(line);
      expect(result).toEndWith(1, { stderr: ['error: Nothing to import.', ADVICE] });
      expect(listAdvisedPrefixes(result)).toEqual([PREFIX]);
    });

    it('advises --etcd-api if only the store is wrong', async () => {
      await client.put('/other/config', CONFIG);
      const result = await run(`${IMPORT} --prefix ${PREFIX} --etcd-api ${otherApi}`);
      expect(result).toEndWith(1, { stderr: [GENERAL_IMPORT_FIX] });
      expect(listAdvisedPrefixes(result)).toEqual([]);
    });
  });

  describe('init in a terminal', () => {
    const INIT = 'init --name a --without-bigip';
    const FINISH = [['Write flannel-bigip.yaml?', ENTER], DECLINE_APPLY] as const;

    it('names that prefix before it asks for one, and then uses its network', async () => {
      const { code, screen } = await runInTerminal(INIT, [
        [ADVICE, ''],
        ["flannel's key prefix in etcd:", `${PREFIX}${ENTER}`],
        ...FINISH,
      ]);
      expect(code).toBe(0);
      expect(screen).not.toContain('warning: etcd has no network config');
      expect(readSiteFile()).toMatchObject({
        etcd: { api, prefix: PREFIX },
        network: { Network: '10.244.0.0/16' },
      });
    });

    it('warns about a wrong --prefix, and lets the user start a network there', async () => {
      const { code } = await runInTerminal(`${INIT} --prefix /second --etcd-api ${api}`, [
        [ADVICE, ''],
        ['Cluster CIDR (pod network):', `10.50.0.0/16${ENTER}`],
        ACCEPT_RANGE,
        ...FINISH,
      ]);
      expect(code).toBe(0);
      expect(readSiteFile().etcd.prefix).toBe('/second');
    });

    it('warns again if the entered prefix is wrong too', async () => {
      const result = await runInTerminal(`${INIT} --etcd-api ${api}`, [
        ["flannel's key prefix in etcd:", `/typo${ENTER}`],
        ['warning: etcd has no network config under /typo', ''],
        [ADVICE, ''],
        ['Cluster CIDR (pod network):', INTERRUPT],
      ]);
      expect(result.code).toBe(130);
    });
  });

  describe.each([`${NEW_NETWORK} --etcd-api ${api}`, IMPORT])('%s', (line) => {
    it('names the parent of a prefix that ends in /config', async () => {
      const result = await run(`${line} --prefix ${PREFIX}/config`);
      expect(result.stderr).toContain('flannel appends /config to the prefix itself');
      expect(listAdvisedPrefixes(result)).toEqual([PREFIX]);
    });

    it('names no other prefix if the selected one has an invalid config', async () => {
      await client.put(`${ETCD_PREFIX}/config`, '{');
      expect(listAdvisedPrefixes(await run(line))).toEqual([]);
    });

    it('names no other prefix if nodes use the selected one, whose config is lost', async () => {
      await client.put(`${ETCD_PREFIX}/${LEASE}`, LEASE_VALUE, 3600);
      expect(listAdvisedPrefixes(await run(line))).toEqual([]);
    });
  });

  it.each(['init --yes', IMPORT])('%s names no prefix if --prefix is right', async (line) => {
    await client.put('/other/config', CONFIG);
    const result = await run(`${line} --without-bigip --prefix ${PREFIX}`);
    expect(result).toEndWith(0);
    expect(result.stderr).not.toMatch(/warning|\/other/);
  });
});

describe('without another network', () => {
  it('init --yes does not warn', async () => {
    const result = await run(`${NEW_NETWORK} --etcd-api v3`);
    expect(result).toEndWith(0);
    expect(result.stderr).not.toContain('warning');
  });

  it('init --from-live advises checking the flags', async () => {
    expect(await run(IMPORT)).toEndWith(1, { stderr: [GENERAL_IMPORT_FIX] });
  });
});

it('starts a new network as an etcd user who may read only the selected prefix', async () => {
  const guarded = await startEtcd({ v2: true, args: [FAST_BCRYPT_FLAG] });
  onTestFinished(() => guarded.stop());
  for (const api of APIS) await createEtcdTestClient(guarded, api).put(`${PREFIX}/config`, CONFIG);
  enableV2Auth(guarded);
  enableV3Auth(guarded);

  const env = { ETCDCTL_USER: `${ETCD_FLANNEL_USER.user}:${ETCD_FLANNEL_USER.password}` };
  for (const api of APIS) {
    const line = `${NEW_NETWORK} --endpoints ${guarded.endpoints.join()} --prefix /site --etcd-api ${api}`;
    const result = await runBuiltCli(line.split(' '), { env });
    expect(result).toEndWith(0);
    expect(result.stderr).not.toContain('warning');
  }
});
