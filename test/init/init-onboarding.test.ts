/** Onboards a site in one sitting: a bare `init` in a pseudo-terminal, which continues with `apply`. */
import { describe, expect, it } from 'vitest';
import { listWriteRequests, TUNNEL_MACS } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ACCEPT_RANGE,
  DECLINE_APPLY,
  DOWN,
  ENTER,
  type PromptResponse,
  runWithPrompts,
} from '../support/cli/prompts.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { freePorts } from '../support/network/ports.ts';
import { ETCD_PREFIX, nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const startBigip = useBigipSimulators();

const CLEAR = '\u0015';
const BIGIP_LEASE_KEY = `${ETCD_PREFIX}/subnets/10.244.255.0-24`;
const SUBNET_PROMPT = 'bigip-1: pod subnet to reserve: (10.244.255.0/24)';
const CONTINUE: PromptResponse = ['Continue with apply?', `y${ENTER}`];
const APPLY_PROMPT = 'Apply these changes?';

/** Starts a cluster with two nodes, and returns the responses from the first prompt to the one that writes the file. */
async function createSite() {
  const store = createEtcdTestClient(etcd, 'v3');
  const config = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
  const lease = (node: number) => nodeLease(`10.1.10.${node}`, `5a:7d:2e:91:0c:${node}`);
  await store.fill({
    [`${ETCD_PREFIX}/config`]: { value: config, expires: false },
    [`${ETCD_PREFIX}/subnets/10.244.23.0-24`]: { value: lease(51), expires: true },
    [`${ETCD_PREFIX}/subnets/10.244.61.0-24`]: { value: lease(52), expires: true },
  });
  const bigip = await startBigip();
  const listResponses = (
    subnetResponses: PromptResponse[] = [[SUBNET_PROMPT, ENTER]],
  ): PromptResponse[] => [
    ['etcd endpoints:', `${etcd.endpoints[0]}${ENTER}`],
    ['Site name:', `berlin${ENTER}`],
    ['BIG-IP 1: management address', `${bigip.url}${ENTER}`],
    ['Trust this certificate', `y${ENTER}`],
    ['BIG-IP 1: mode:', `${DOWN}${ENTER}`],
    ['BIG-IP 1: name:', ENTER],
    ...subnetResponses,
    ['bigip-1: overlay self IP on the tunnel: (10.244.255.1)', ENTER],
    ['Does F5 Container Ingress Services (CIS)', `${DOWN}${ENTER}`],
    ['Add another BIG-IP?', ENTER],
    ACCEPT_RANGE,
    ['Write flannel-bigip.yaml?', ENTER],
  ];
  const env = { BIGIP_USERNAME: bigip.user, BIGIP_PASSWORD: bigip.password };
  return { store, bigip, env, cwd: temporaryFolder(), listResponses };
}

describe('a bare init', () => {
  it('writes the site file after 12 prompts, despite an unusable subnet, and applies it', async () => {
    const { store, bigip, env, cwd, listResponses } = await createSite();
    const responses = listResponses([
      [SUBNET_PROMPT, `10.244.40.0/24${ENTER}`],
      ['A range without 10.244.40.0/24 would take subnets from running nodes', ''],
      ['The subnet 10.244.255.0/24 is usable.', `${CLEAR}${ENTER}`],
    ]);

    const result = await runWithPrompts(
      ['init'],
      cwd,
      [...responses, CONTINUE, [APPLY_PROMPT, `y${ENTER}`]],
      { env },
    );

    expect(result).toEndWith(0, { screen: ['Applied and verified'] });
    const [interview = ''] = result.screen.split('Wrote flannel-bigip.yaml');
    // Lines are counted, because a prompt draws its check mark twice on its line after a slow validation.
    const finishedPrompts = interview.split('\n').filter((line) => line.includes('✔ '));
    expect(finishedPrompts).toHaveLength(12);
    expect((await store.all())[BIGIP_LEASE_KEY]?.value).toContain(TUNNEL_MACS[0]);
    expect(bigip.list('net/route').map(({ network }) => network)).toEqual([
      '10.244.23.0/24',
      '10.244.61.0/24',
    ]);
    expect(await runCliFast(['diff'], { cwd, env })).toEndWith(0);
  });

  it.each<[string, number, PromptResponse[]]>([
    ['the offer to continue', 0, [DECLINE_APPLY]],
    ['the plan', 1, [CONTINUE, [APPLY_PROMPT, ENTER]]],
  ])('changes nothing if the user presses Enter at %s', async (_, status, lastResponses) => {
    const { store, bigip, env, cwd, listResponses } = await createSite();
    const keys = await store.keys();

    const responses = [...listResponses(), ...lastResponses];
    expect(await runWithPromptsInProcess(['init'], cwd, responses, { env })).toEndWith(status);

    expect(await store.keys()).toEqual(keys);
    expect(listWriteRequests(bigip)).toEqual([]);
  });

  it('applies to the endpoint that was entered, not to the one in the environment', async () => {
    const { store, env, cwd, listResponses } = await createSite();
    const [closedPort] = await freePorts(1);

    const result = await runWithPromptsInProcess(
      ['init'],
      cwd,
      [
        ['No, try another endpoint', ENTER],
        ...listResponses(),
        CONTINUE,
        [APPLY_PROMPT, `y${ENTER}`],
      ],
      { env: { ...env, ETCDCTL_ENDPOINTS: `http://127.0.0.1:${closedPort}` } },
    );

    expect(result).toEndWith(0);
    expect(await store.all()).toHaveProperty([BIGIP_LEASE_KEY]);
  });
});

it('prompts for the self IP too if the subnet in --bigip is corrected at its prompt', async () => {
  const { bigip, env, cwd } = await createSite();
  const flag = `${bigip.url},ca=${bigip.ca},mode=vxlan,name=bigip-1,subnet=10.244.40.0/24,selfIP=10.244.40.9`;
  const args = [
    'init',
    '--name=berlin',
    `--endpoints=${etcd.endpoints[0]}`,
    '--without-cis',
    '--bigip',
    flag,
  ];
  const responses: PromptResponse[] = [
    ['bigip-1: pod subnet to reserve:', `${CLEAR}10.244.255.0/24${ENTER}`],
    ['bigip-1: overlay self IP on the tunnel:', ENTER],
    ACCEPT_RANGE,
    ['Write flannel-bigip.yaml?', ENTER],
    DECLINE_APPLY,
  ];
  expect(await runWithPromptsInProcess(args, cwd, responses, { env })).toEndWith(0, {
    screen: ['selfIP: 10.244.255.1'],
  });
});
