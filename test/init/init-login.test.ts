import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { ENTER, INTERRUPT, type PromptResponse } from '../support/cli/prompts.ts';

const startBigip = useBigipSimulators();

const buildArguments = ({ url, ca }: BigIpSimulator, fields = 'name=f5') => [
  ...'init --endpoints file:store.json -f new.yaml --name a'.split(' '),
  `--bigip=${url},ca=${ca},mode=static-routes,${fields}`,
];

const WRITE_AND_APPLY: readonly PromptResponse[] = [
  ['Write new.yaml?', ENTER],
  ['Continue with apply?', `y${ENTER}`],
  ['Apply', ''],
  ['(y/N)', `y${ENTER}`],
];

it.each([
  ['the user and the password', false],
  ['only the password if BIGIP_USERNAME is set', true],
])('init asks once for %s, also if it continues with apply', async (_, hasUser) => {
  const bigip = await startBigip();
  const userPrompt: PromptResponse = [`User name for ${bigip.url}`, `${bigip.user}${ENTER}`];

  const result = await runWithPromptsInProcess(
    buildArguments(bigip),
    new BigIpSite([bigip]).folder,
    [
      ...(hasUser ? [] : [userPrompt]),
      [`Password for ${bigip.user} on ${bigip.url}:`, `${bigip.password}${ENTER}`],
      ...WRITE_AND_APPLY,
    ],
    { env: hasUser ? { BIGIP_USERNAME: bigip.user } : {} },
  );

  expect(result).toEndWith(0);
  expect(result.screen).not.toContain(bigip.password);
  expect(listWriteRequests(bigip)).not.toEqual([]);
});

it('apply uses the password that init prompted for after BIGIP_PASSWORD was rejected', async () => {
  const bigip = await startBigip();

  const result = await runWithPromptsInProcess(
    buildArguments(bigip),
    new BigIpSite([bigip]).folder,
    [
      ['Re-enter the password', ENTER],
      [`Password for ${bigip.user}`, `${bigip.password}${ENTER}`],
      ...WRITE_AND_APPLY,
    ],
    { env: { BIGIP_USERNAME: bigip.user, BIGIP_PASSWORD: 'outdated' } },
  );

  expect(result).toEndWith(0);
});

it('init does not log in after Enter at the prompt for the user', async () => {
  const bigip = await startBigip();

  await runWithPromptsInProcess(buildArguments(bigip), new BigIpSite([bigip]).folder, [
    ['(Enter: do not log in):', ENTER],
    ["f5: self IP in the nodes' network:", INTERRUPT],
  ]);

  expect(bigip.requests).toEqual([]);
});

it('init says that it does not read a BIG-IP without credentials or a terminal', async () => {
  const bigip = await startBigip();
  const args = buildArguments(bigip, 'publicIP=10.1.10.245');

  expect(await runBuiltCli(args, { cwd: new BigIpSite([bigip]).folder })).toEndWith(0, {
    stderr: [`To log in to ${bigip.url}, set BIGIP_USERNAME and BIGIP_PASSWORD.`],
  });
});
