import { describe, expect, it } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { DECLINE_APPLY, ENTER, INTERRUPT } from '../support/cli/prompts.ts';
import { freePorts } from '../support/network/ports.ts';

const device = useBigipSimulators();
const CLEAR = '\u0015';
const INIT = ['init', '--endpoints', 'file:store.json', '-f', 'new.yaml', '--name', 'a'];
const NETWORK = ['--network', '10.244.0.0/16'];

describe('init asks for confirmation', () => {
  it('of a management address from a flag if no BIG-IP responds there', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const [port] = await freePorts(1);
    const silent = `https://127.0.0.1:${port}`;
    expect(
      await runWithPromptsInProcess([...INIT, ...NETWORK, '--bigip', silent], site.folder, [
        [`warning: No BIG-IP responds at ${silent}`, ''],
        [`BIG-IP 1: management address`, `${CLEAR}${bigip.url}${ENTER}`],
        ['Trust this certificate', INTERRUPT],
      ]),
    ).toEndWith(130);
  });

  it("of a self IP that is outside the BIG-IP's networks", async () => {
    const bigip = await device();
    bigip.put('net/self', {
      name: 'external',
      address: '192.168.5.10/24',
      vlan: '/Common/external',
    });
    const site = new BigIpSite([bigip]);
    const unit = `${bigip.url},fingerprint=${bigip.fingerprint},name=f5`;
    expect(
      await runWithPromptsInProcess(
        [...INIT, ...NETWORK, '--bigip', unit],
        site.folder,
        [
          ['BIG-IP 1: mode:', ENTER],
          ["f5: self IP in the nodes' network: (10.1.10.245)", `${CLEAR}10.1.11.245${ENTER}`],
          [
            '10.1.11.245 is outside the networks in which this BIG-IP is expected (10.1.10.0/24',
            `${CLEAR}10.1.10.245${ENTER}`,
          ],
          ['Write new.yaml?', ENTER],
          DECLINE_APPLY,
        ],
        { env: site.env },
      ),
    ).toEndWith(0);
  });
});
