import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { runWithPrompts as converseForReal, ENTER, INTERRUPT } from '../support/cli/prompts.ts';
import { freePorts } from '../support/network/ports.ts';
import { DEFAULT_SITE_YAML, ETCD_PREFIX, nodeLease, storeWith } from '../support/sites.ts';

const STORE_ARGS = ['--endpoints', 'file:store.json'];

function listKeys(folder: string): string[] {
  const file = path.join(folder, 'store.json');
  return existsSync(file) ? Object.keys(JSON.parse(readFileSync(file, 'utf8')).keys) : [];
}

/** A network in which one node lives outside the declared range. */
function writeRiskyStore(folder: string): void {
  const node = { 'subnets/10.244.150.0-24': nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44') };
  writeFileSync(path.join(folder, 'store.json'), storeWith({}, node));
}

describe('apply at a terminal', () => {
  it('shows the plan, asks, and writes after a yes', async () => {
    const folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });

    const result = await runWithPromptsInProcess(['apply', ...STORE_ARGS], folder, [
      ['Apply these changes?', 'y\r'],
    ]);

    expect(result).toEndWith(0, { screen: ['Applied and verified: 2 changes.'] });
    expect(result.screen.indexOf('2 to add, 0 to change, 0 to remove')).toBeLessThan(
      result.screen.indexOf('Apply these changes?'),
    );
    expect(listKeys(folder)).toEqual([
      `${ETCD_PREFIX}/config`,
      `${ETCD_PREFIX}/subnets/10.244.100.0-24`,
    ]);
  });

  it.each([
    ['no', 'n\r', 1, 'Cancelled. Nothing was applied.'],
    ['just Enter', ENTER, 1, 'Cancelled. Nothing was applied.'],
    ['Ctrl-C', INTERRUPT, 130, 'Interrupted at the prompt. Nothing was changed.'],
  ])('changes nothing after %s', async (_, keys, expected, message) => {
    const folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    expect(
      await runWithPromptsInProcess(['apply', ...STORE_ARGS], folder, [
        ['Apply these changes?', keys],
      ]),
    ).toEndWith(expected, {
      screen: [message],
    });
    expect(listKeys(folder)).toEqual([]);
  });

  it.each([
    ['site-a\r', 0, 3],
    [ENTER, 1, 1],
  ])(
    'requires typing the site name for a disruptive change, and prompts again after y: %j',
    async (keys, expected, count) => {
      const folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
      writeRiskyStore(folder);
      expect(
        await runWithPromptsInProcess(['apply', ...STORE_ARGS], folder, [
          ['Type site-a to continue:', 'y\r'],
          ['Type site-a to continue, or press Enter to cancel.', keys],
        ]),
      ).toEndWith(expected);

      expect(listKeys(folder).length).toEqual(count);
    },
  );
});

describe('a real terminal', () => {
  it('does not show a password that is typed', async () => {
    const [port] = await freePorts(1);
    const connectionArgs = [
      '--endpoints',
      `http://127.0.0.1:${port}`,
      '--etcd-api',
      'v2',
      '--user',
      'root',
    ];
    expect(
      await converseForReal(['list', ...connectionArgs], temporaryFolder(), [
        ['Password for root on etcd:', 'hunter2\r'],
      ]),
    ).toEndWith(1, {
      screen: ['the connection was refused', expect.not.stringContaining('hunter2')],
    });
  });

  it("offers the connection from flanneld's environment file, and exits on Ctrl-C", async () => {
    const environment =
      'FLANNELD_ETCD_ENDPOINTS="file:/nowhere/live.json"\nFLANNELD_ETCD_PREFIX=/net\n';
    const etcDefault = temporaryFolder({ flanneld: environment });
    expect(
      await converseForReal(
        ['init'],
        temporaryFolder(),
        [
          ['Use the etcd connection from /etc/default/flanneld (file:/nowhere/live.json)?', ENTER],
          ["flannel's key prefix in etcd: (/net)", INTERRUPT],
        ],
        { etcDefault },
      ),
    ).toEndWith(130, { screen: [expect.not.stringContaining('etcd endpoints:')] });
  });
});
