import { expect, it } from 'vitest';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { ExistingSetup } from '../support/existing-setup.ts';

const startBigip = useBigipSimulators();

it.each([
  ['doctor --bigip https://192.0.2.1 --password x', 'BIGIP_USERNAME and BIGIP_PASSWORD'],
  ['doctor trace web --bigip https://192.0.2.1 --username x', 'BIGIP_USERNAME and BIGIP_PASSWORD'],
  ['doctor cis', 'Did you mean doctor --only cis?'],
  ['trace shop/web', 'Did you mean doctor trace?'],
  ['doctor --only cis -n Shop/web', 'is not the name of a namespace'],
  ['doctor --bigip https://192.0.2.1 -n shop', '--namespace'],
])('%s leads to the right form', async (commandLine, fix) => {
  expect(await runCliFast(commandLine.split(' '))).toEndWith(64, { stderr: [fix] });
});

it("--cacert beside --bigip leads to the BIG-IP's own setting", async () => {
  const device = await startBigip();
  const setup = new ExistingSetup([device]);
  expect(await setup.run(['doctor', '--bigip', device.url, '--cacert', device.ca])).toEndWith(64, {
    stderr: ['--bigip URL,ca=FILE'],
  });
});

it('the help of --node-list points to the export that has the resources of CIS', async () => {
  const { stdout } = await runCliFast(['doctor', '--help']);
  expect(stdout.replace(/\s+/g, ' ')).toMatch(
    /docs\/reference\/permissions\.md, which include the resources of CIS/,
  );
});
