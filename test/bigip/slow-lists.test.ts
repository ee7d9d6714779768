import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { openTerminal } from '../support/cli/terminal.ts';
import { ExistingSetup } from '../support/existing-setup.ts';

const startSimulator = useBigipSimulators();

const DIFF_BIGIPS = ['diff', '--only', 'bigip'];
/** The exit code of a successful `diff`, which finds drift on an unconfigured BIG-IP. */
const EXIT_DRIFT = 2;

const listPageSizes = ({ requests }: BigIpSimulator, collection: string) =>
  requests
    .filter(({ path }) => path === `/mgmt/tm/${collection}`)
    .map(({ url }) => Number(/\$top=(\d+)/.exec(url)?.[1]));

describe('a slow list', () => {
  it('may take longer than --timeout', async () => {
    const slow = 'ltm/virtual';
    const bigip = await startSimulator({
      listTime: (collection) => (collection === slow ? 1_200 : 0),
    });
    const result = await new BigIpSite([bigip]).run([...DIFF_BIGIPS, '--timeout', '1s']);
    expect(result).toEndWith(EXIT_DRIFT, { stderr: '' });
    expect(listPageSizes(bigip, slow)).toEqual([500]);
  });

  it('is read in smaller pages after a timeout', async () => {
    const bigip = await startSimulator();
    for (let index = 0; index < 130; index++) bigip.put('ltm/virtual', { name: `web-${index}` });
    bigip.before(({ path }) => {
      const isTooLarge =
        path.endsWith('/ltm/virtual') && listPageSizes(bigip, 'ltm/virtual').length <= 2;
      if (isTooLarge) bigip.fail({ path, answer: '500-timeout' });
    });

    expect(await new BigIpSite([bigip]).run(DIFF_BIGIPS)).toEndWith(EXIT_DRIFT, { stderr: '' });
    expect(listPageSizes(bigip, 'ltm/virtual')).toEqual([500, 100, 50, 50, 50]);
  });

  it('is named on a terminal while doctor --bigip reads it', async () => {
    const bigip = await startSimulator();
    bigip.fail({ path: '/net/self', answer: 'hang' });
    const { flags, folder, env } = new ExistingSetup([bigip]);
    const terminal = openTerminal(['doctor', ...flags], folder, { env });
    await terminal.waitForText(`Waiting for ${bigip.url}, which is listing /mgmt/tm/net/self`);

    terminal.sendKeys('\u0003');
    await terminal.ended;
    expect([...bigip.tokens]).toEqual([]);
  });
});
