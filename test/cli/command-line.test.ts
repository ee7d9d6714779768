import net from 'node:net';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { COMMAND_LOADERS } from '../../src/commands/index.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { listenOnFreePort } from '../support/network/ports.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

describe('help', () => {
  it('fits on one screen, and is also shown when no command is given', async () => {
    const { stdout: help } = await runBuiltCli(['--help']);
    expect(help.split('\n').length).toBeLessThanOrEqual(30);
    expect(await runBuiltCli([])).toEndWith(64, { stdout: '', stderr: help });
  });

  it('names both jobs in its headline: connecting a BIG-IP to pods, and diagnosing pool members', async () => {
    const { stdout } = await runBuiltCli(['--help']);
    const [, headline] = stdout.split('\n\n');
    expect(headline?.split('\n')).toEqual([
      'Connects F5 BIG-IPs to Kubernetes pods, and finds out why pool members are down.',
      "Adds a BIG-IP to flannel's network, or syncs static routes for flannel, Calico, Cilium or OpenShift.",
    ]);
  });

  it.each(Object.keys(COMMAND_LOADERS))(
    'for %s shows the usage, and examples that can be pasted',
    async (command) => {
      const { stdout } = await runBuiltCli([command, '--help']);
      const examples = stdout.slice(stdout.indexOf('Examples:\n')).split('\n');

      expect(stdout).toMatch(new RegExp(`^Usage: flannel-bigip ${command}`));
      expect(
        examples.filter((line) => /^ {2}(?:source <\()?flannel-bigip /.test(line)),
      ).not.toEqual([]);
      // A line that the terminal breaks cannot be pasted.
      expect(examples.filter((line) => line.length > 100)).toEqual([]);
    },
  );
});

describe('with an etcd that does not respond', () => {
  let onRequest: () => void = () => undefined;
  const silent = net.createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', () => onRequest());
  });
  let host = '';
  beforeAll(async () => {
    host = `127.0.0.1:${await listenOnFreePort(silent)}`;
  });
  afterAll(() => void silent.close());

  it.each(['v2', 'v3', 'auto'])('a command fails once --timeout has passed (%s)', async (api) => {
    const clock = new FakeClock();
    const timers = vi.spyOn(clock, 'startTimer');
    const onEnd = vi.fn();
    const { promise: request, resolve } = Promise.withResolvers<void>();
    onRequest = resolve;
    const connectionArgs = ['--endpoints', `http://${host}`, '--etcd-api', api];
    // The timeout exceeds the test's own time limit, so only the fake clock can end the command.
    const result = runBuiltCli(['list', ...connectionArgs, '--timeout', '600s'], { clock }).finally(
      onEnd,
    );
    await request;
    const countAttempts = () => timers.mock.calls.filter(([delayMs]) => delayMs > 600_000).length;
    await waitUntil('an attempt for each API', () => countAttempts() === (api === 'auto' ? 2 : 1));

    await clock.advance(599_000);
    expect(onEnd).not.toHaveBeenCalled();
    await clock.advance(2_000);
    await waitUntil('the command to end', () => onEnd.mock.calls.length > 0);

    expect(await result).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(
        /^error: Cannot connect to etcd at 127\.0\.0\.1:\d+: the request timed out\..*\n$/,
      ),
    });
  });

  it('Ctrl-C exits immediately', async () => {
    const { promise: question, resolve } = Promise.withResolvers<void>();
    onRequest = resolve;
    const running = startCli(['list', '--endpoints', `http://${host}`, '--timeout', '2m']);
    await question;
    running.child.kill('SIGINT');
    expect(await running.result).toEndWith(130);
  });

  it.each([
    ['in the URL', () => ['--endpoints', `http://user:secret@${host}`]],
    ['in --user', () => ['--endpoints', `http://${host}`, '--user', 'root:secret']],
    ['missing', () => ['--endpoints', `http://${host}`, '--user', 'root']],
  ])('a password that is %s causes a usage error', async (_, connectionArgs) => {
    expect(await runBuiltCli(['list', ...connectionArgs()])).toEndWith(64, {
      stdout: '',
      stderr: [/^error: .+\n$/, expect.not.stringContaining('secret')],
    });
  });
});

it('omits passwords from suggested commands', async () => {
  const cwd = temporaryFolder({ 's.yaml': DEFAULT_SITE_YAML });
  const typed = ['--user', 'root:s3cret', '--endpoints', 'file:store.json'];
  for (const format of ['json', 'html', 'junit', 'text']) {
    const args = ['doctor', '-f', 's.yaml', '--only', 'etcd', '-o', format, ...typed];
    const result = await runBuiltCli(args, { cwd });
    expect(result).toEndWith(2, { stdout: ['--user root'] });
    expect(result.stdout + result.stderr).not.toContain('s3cret');
  }
});
