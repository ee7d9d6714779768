import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parseEnv } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CLI_COMMAND, runCli, temporaryFolder } from '../support/cli/process.ts';
import { ENTER, runCommandWithPrompts } from '../support/cli/prompts.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { clusterStoreJson, expectedNodeAnnotations } from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { startHost } from '../support/network/host.ts';

const PIN = 'flannel-bigip-pin-mac.service';
const ANNOTATE = 'flannel-bigip-annotate.service';
const REANNOTATE_UNIT = 'flannel-bigip-annotate-again.service';

let folder: string;
beforeEach(() => {
  folder = temporaryFolder();
});

/** The units that `service print` shows, by name. */
async function printed(...args: string[]): Promise<Record<string, string>> {
  const result = await runCli(['node', 'service', 'print', '--unit-dir', folder, ...args]);
  expect(result).toEndWith(0, { stderr: '' });
  const parts = result.stdout.split(new RegExp(`^# ${folder}/(\\S+)\n`, 'm')).slice(1);
  return Object.fromEntries(
    parts.flatMap((name, i) =>
      i % 2 === 0 ? [[name, parts[i + 1]?.replace(/\n$/, '') ?? '']] : [],
    ),
  );
}

describe('node service print', () => {
  it('prints units that pass systemd-analyze verify', async () => {
    const units = await printed(
      '--cacert',
      '/etc/my certs/100%$HOME/"ca".pem',
      '--endpoints',
      'https://10.1.10.151:2379,https://10.1.10.152:2379',
    );
    for (const [name, text] of Object.entries(units)) writeFileSync(path.join(folder, name), text);
    const files = Object.keys(units).map((name) => path.join(folder, name));
    const verified = spawnSync('systemd-analyze', ['verify', ...files], { encoding: 'utf8' });

    expect(Object.keys(units)).toEqual([PIN, ANNOTATE, REANNOTATE_UNIT]);
    expect({ status: verified.status, stderr: verified.stderr }).toEqual({ status: 0, stderr: '' });
    expect(units[ANNOTATE]).toContain(
      '--endpoints https://10.1.10.151:2379,https://10.1.10.152:2379 --cacert "/etc/my certs/100%%$$HOME/\\"ca\\".pem"',
    );
  });

  it.each([
    ['/var/lib/flannel-bigip', 'ReadWritePaths=-/var/lib/flannel-bigip'],
    ['/srv/my state', 'ReadWritePaths="-/srv/my state"'],
    ['/var/lib/a:b', 'ReadWritePaths=-/var/lib/a:b'],
    ['/srv/"100%"', String.raw`ReadWritePaths="-/srv/\"100%%\""`],
  ])('quotes the state folder %s', async (stateFolder, line) => {
    expect((await printed('--state-dir', stateFolder))[PIN]).toContain(`\n${line}\n`);
  });

  it.each([
    ['--state-dir', '/srv/a\nExecStartPre=/bin/true', 'a control character'],
    ['--prefix', '/a\rb', 'a control character'],
    ['--executable', '/opt/a\\', 'a backslash'],
    ['--executable', '/opt/a ', 'at its end'],
    ['--kubelet-unit', 'a\nRequires=b', 'not a valid name'],
    ['--flanneld-unit', 'a b', 'not a valid name'],
  ])('rejects %s %j', async (flag, value, message) => {
    expect(await runCli(['node', 'service', 'print', flag, value])).toEndWith(64, {
      stdout: '',
      stderr: [message],
    });
  });

  it.each([
    ['nothing orders flanneld and the kubelet', {}, false],
    ['flanneld starts after the kubelet', { flanneld: 'After=kubelet.service' }, false],
    [
      'flanneld starts before the network is online',
      { flanneld: 'Before=network-online.target' },
      false,
    ],
    ['the kubelet starts after flanneld', { kubelet: 'After=flanneld.service' }, true],
    [
      'Docker starts between them',
      { flanneld: 'Before=docker.service', docker: '', kubelet: 'After=docker.service' },
      true,
    ],
    [
      'the Docker between them was removed',
      { flanneld: 'Before=docker.service\nAfter=kubelet.service', kubelet: 'After=docker.service' },
      false,
    ],
  ])('adds no ordering cycle if %s', async (_, orderByUnit, waitsForFlanneld) => {
    const hostUnits = Object.entries({ flanneld: '', kubelet: '', ...orderByUnit });
    for (const [name, order] of hostUnits) {
      const text = `[Unit]\n${order}\n[Service]\nExecStart=/bin/true\n`;
      writeFileSync(path.join(folder, `${name}.service`), text);
    }
    const units = await printed();
    for (const [name, text] of Object.entries(units)) writeFileSync(path.join(folder, name), text);
    const bootUnits = [PIN, ANNOTATE, ...hostUnits.map(([name]) => `${name}.service`)];
    const target = path.join(folder, 'boot.target');
    writeFileSync(target, `[Unit]\nWants=network-online.target ${bootUnits.join(' ')}\n`);
    const { status, stderr } = spawnSync('systemd-analyze', ['verify', target], {
      encoding: 'utf8',
    });

    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(/^After=.*flanneld/m.test(units[ANNOTATE] ?? '')).toBe(waitsForFlanneld);
    expect(/^Wants=.*again/m.test(units[ANNOTATE] ?? '')).toBe(!waitsForFlanneld);
  });

  it('uses absolute paths', async () => {
    const units = await printed('--cacert', 'ca.pem', '--kubeconfig', 'kubelet.conf');

    expect(units[ANNOTATE]).toMatch(/--kubeconfig \/\S+\/kubelet.conf .*--cacert \/\S+\/ca.pem/);
  });

  it('prints command lines that flannel-bigip accepts', async () => {
    const units = await printed('--endpoints', 'http://127.0.0.1:1');
    const lines = Object.values(units).flatMap((text) => /^ExecStart=(.*)$/m.exec(text)?.[1] ?? []);
    expect(lines).toHaveLength(3);
    for (const line of lines) {
      // Neither flannel nor etcd is there: only what is wrong about the words themselves would end with 64.
      const words = line
        .replace(/--wait \d+s/, '--wait 1s')
        .split(' ')
        .slice(CLI_COMMAND.length);
      expect(await runCli([...words, '--dry-run'])).toEndWith(1);
    }
  });

  it('orders the units around flanneld and the kubelet, without hard dependencies', async () => {
    writeFileSync(path.join(folder, 'flannel.service'), '[Unit]\nBefore=k3s.service\n');
    writeFileSync(path.join(folder, 'k3s.service'), '[Unit]\n');
    const unitArgs = ['--flanneld-unit', 'flannel.service', '--kubelet-unit', 'k3s.service'];
    const units = await printed(...unitArgs);

    expect(units[PIN]).toContain('\nBefore=flannel.service\n');
    expect(units[ANNOTATE]).toContain('\nAfter=network-online.target flannel.service\n');
    expect(units[ANNOTATE]).toContain('\nBefore=k3s.service\n');
    expect(units[ANNOTATE]).toContain(`\nOnFailure=${REANNOTATE_UNIT}\n`);
    expect(units[ANNOTATE]).toMatch(/\nType=oneshot\n[\s\S]*\nTimeoutStartSec=45\n/);
    expect(units[ANNOTATE]).not.toContain('Restart=');
    expect(units[REANNOTATE_UNIT]).toContain('\nRestart=on-failure\n');
    for (const text of Object.values(units)) {
      expect(text).not.toMatch(/^(Requires|BindsTo|Requisite)=/m);
      for (const line of [
        'NoNewPrivileges=yes',
        'ProtectSystem=strict',
        'RestrictNamespaces=yes',
      ]) {
        expect(text).toContain(`\n${line}\n`);
      }
    }
    expect(units[PIN]).toContain('\nCapabilityBoundingSet=CAP_NET_ADMIN CAP_DAC_READ_SEARCH\n');
    expect(units[ANNOTATE]).toContain('\nCapabilityBoundingSet=CAP_DAC_READ_SEARCH\n');
  });

  it("takes etcd's address and certificates from flanneld's environment file, and no password", async () => {
    const file = path.join(folder, 'flanneld');
    writeFileSync(
      file,
      'FLANNELD_ETCD_ENDPOINTS=https://10.1.10.151:2379\nFLANNELD_ETCD_CAFILE=/etc/etcd/ca.pem\nFLANNELD_ETCD_PREFIX=/atomic.io/network\nFLANNELD_ETCD_USERNAME=flannel\nFLANNELD_ETCD_PASSWORD=secret\n',
    );
    const { [ANNOTATE]: text = '' } = await printed('--flanneld-env', file);

    expect(text).toContain(
      '--endpoints https://10.1.10.151:2379 --cacert /etc/etcd/ca.pem --prefix /atomic.io/network --user flannel\n',
    );
    expect(text).toContain(`\nEnvironmentFile=-${file}\n`);
    expect(text).not.toContain('secret');
  });

  it("passes flanneld's public IP to the units that annotate", async () => {
    const unit = '[Service]\nEnvironment=FLANNELD_PUBLIC_IP=192.0.2.51\n';
    writeFileSync(path.join(folder, 'flannel.service'), unit);
    const units = await printed('--flanneld-unit', 'flannel');

    for (const name of [ANNOTATE, REANNOTATE_UNIT])
      expect(units[name]).toContain('\nEnvironment=FLANNELD_PUBLIC_IP=192.0.2.51\n');
  });

  it('omits units with --no-pin and --no-annotate', async () => {
    expect(Object.keys(await printed('--no-pin'))).toEqual([ANNOTATE, REANNOTATE_UNIT]);
    expect(Object.keys(await printed('--no-annotate'))).toEqual([PIN]);
  });
});

describe('node service on a host', () => {
  const units = () => readdirSync(path.join(folder, 'units')).sort();
  /** The calls of systemctl that change something. */
  const calls = (): string[] =>
    readFileSync(path.join(folder, 'calls'), 'utf8').match(/^(?!show |is-).+/gm) ?? [];

  /** Runs the command as on a systemd host without a network. Its systemctl records how it was called. */
  function onSystemd(...args: string[]) {
    return runOnSystemd('-mn', args);
  }

  function buildSystemdCommand(namespaces: string) {
    const script = `mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib && mkdir -p /run/systemd/system && exec "$@"`;
    return ['unshare', namespaces, 'sh', '-c', script, 'sh', ...CLI_COMMAND] as const;
  }

  function runOnSystemd(namespaces: string, args: readonly string[], variables = {}) {
    writeFileSync(path.join(folder, 'calls'), '');
    const command = buildSystemdCommand(namespaces);
    const env = { ...variables, PATH: `${folder}:${process.env['PATH']}` };
    return runCli(['node', 'service', ...args, '--unit-dir', `${folder}/units`], { command, env });
  }

  beforeEach(() => {
    execFileSync('mkdir', [path.join(folder, 'units')]);
    writeFileSync(path.join(folder, 'systemctl'), `#!/bin/sh\necho "$@" >> ${folder}/calls\n`, {
      mode: 0o755,
    });
  });

  it('installs, shows, changes and uninstalls', async () => {
    const noChanges = { stdout: ['No changes.'], stderr: '' };
    const warnings = {
      stderr: ['--endpoints', "Pass the kubelet's kubeconfig with --kubeconfig."],
    };
    expect(await onSystemd('install', '--yes')).toEndWith(0, warnings);
    expect(calls()).toEqual(['daemon-reload', `enable ${PIN} ${ANNOTATE}`]);
    expect(await onSystemd('install', '--yes')).toEndWith(0, { ...noChanges, ...warnings });
    expect(calls()).toEqual([]);
    const status = await onSystemd('status', '-o', 'json');
    expect(status).toEndWith(0, { stderr: '' });
    expect(JSON.parse(status.stdout)).toMatchObject(Array(3).fill({ installed: true }));
    expect(await onSystemd('install', '--yes', '--no-annotate')).toEndWith(0, {
      stdout: [`Removed: ${ANNOTATE}, ${REANNOTATE_UNIT}.\n`],
      stderr: /^warning: flanneld.service does not exist .* --flanneld-unit[^\n]*\n$/,
    });
    expect(calls()).toEqual([
      `disable --now ${ANNOTATE} ${REANNOTATE_UNIT}`,
      'daemon-reload',
      `enable ${PIN}`,
    ]);
    expect(units()).toEqual([PIN]);
    expect(await onSystemd('uninstall', '--yes')).toEndWith(0, { stderr: '' });
    expect(calls()).toEqual([`disable --now ${PIN}`, 'daemon-reload']);
    expect(await onSystemd('uninstall', '--yes')).toEndWith(0, noChanges);
    expect(units()).toEqual([]);
  });

  describe('with flanneld and the kubelet installed as binaries', () => {
    let api: ApiServer;
    let kubeconfig: string;
    beforeEach(async () => {
      api = await startApiServer([nodeObject(21, { annotations: expectedNodeAnnotations(21) })]);
      writeFileSync(path.join(folder, 'etcd.json'), clusterStoreJson([21]));
      kubeconfig = api.kubeconfig('system:node:node-21');
      writeService('kubelet', `--v=4 \\\n--kubeconfig=${kubeconfig}`);
    });
    afterEach(() => api.stop());

    function writeService(name: string, options: string, variables = '', program = name): void {
      writeFileSync(path.join(folder, name), `OPTIONS="${options}"\n${variables}`);
      writeFileSync(
        path.join(folder, 'units', `${name}.service`),
        `[Service]\nEnvironmentFile=-${folder}/${name}\nExecStart=/opt/kubernetes/bin/${program} $OPTIONS\n`,
      );
    }

    function install(flanneldOptions: string, variables = '', ...args: string[]) {
      const endpoints = `--etcd-endpoints=file:${folder}/etcd.json`;
      writeService('flanneld', `${endpoints} \\\n${flanneldOptions}`, variables);
      // The units do not inherit the shell's variables, so the trial run must ignore this one.
      return runOnSystemd('-m', ['install', '--yes', ...args], { NODE_NAME: 'another-node' });
    }

    it('takes the settings from their units, tries them without writing, and prints a summary', async () => {
      const result = await install('--ip-masq');

      expect(result).toEndWith(0, { stdout: [`--endpoints file:${folder}/etcd.json`], stderr: '' });
      expect(result.stdout.split('\n').length).toBeLessThan(15);
      expect(api.requests.map(({ verb, name }) => `${verb} ${name}`)).toEqual(['get node-21']);
      const unit = readFileSync(path.join(folder, 'units', ANNOTATE), 'utf8');
      expect(unit).toContain(`--kubeconfig ${kubeconfig} `);
      expect(unit).toContain(`--endpoints file:${folder}/etcd.json\n`);
      expect(unit).toContain(`\nEnvironmentFile=-${folder}/flanneld\n`);
    });

    it.each([
      ['--prefix', '/elsewhere'],
      ['--kubeconfig', '/missing/kubelet.conf'],
      ['--executable', '/missing/flannel-bigip'],
    ])('warns about a wrong %s, names that flag, and still installs', async (flag, value) => {
      expect(await install('', '', flag, value)).toEndWith(0, { stderr: ['warning: ', flag] });
      expect(units()).toContain(ANNOTATE);
    });

    it('gives no advice about the annotations of a Node that has them', async () => {
      expect((await install('')).stdout).not.toContain('systemctl start');
    });

    describe('on a Node without annotations', () => {
      const ADVICE = `This Node lacks the annotations that Container Ingress Services (CIS) needs. To add them now, run:
  systemctl start flannel-bigip-annotate
If CIS already publishes pods on this Node, restart CIS once every Node with a published pod is annotated.
`;
      beforeEach(() => void api.store.update(nodeObject(21)));

      it('ends with the command that adds them if the flannel device is missing', async () => {
        const first = await install('');
        expect(first).toEndWith(0, { stdout: ['Installed and enabled'], stderr: '' });
        expect(first.stdout.slice(-ADVICE.length)).toBe(ADVICE);
        expect(calls().join()).not.toContain('start');
        expect(api.requests.map(({ verb }) => verb)).toEqual(['get']);

        const second = await install('');
        expect(second).toEndWith(0, { stdout: /^No changes\./ });
        expect(second.stdout.slice(-ADVICE.length)).toBe(ADVICE);
      });

      it.each([
        ['with --no-annotate', ['--no-annotate']],
        ['if the trial fails', ['--prefix', '/elsewhere']],
        ['if the unit would not find its program', ['--executable', '/missing/flannel-bigip']],
      ])('omits that command %s', async (_, args) => {
        const result = await install('', '', ...args);
        expect(result).toEndWith(0);
        expect(result.stdout).not.toContain('systemctl start');
      });

      it('omits that command if the node has no lease yet', async () => {
        writeFileSync(path.join(folder, 'etcd.json'), clusterStoreJson([22]));
        const result = await install('');
        expect(result).toEndWith(0, { stderr: ['trial run'] });
        expect(result.stdout).not.toContain('systemctl start');
      });

      it('omits that command if the user declines', async () => {
        writeService('flanneld', `--etcd-endpoints=file:${folder}/etcd.json`);
        const args = ['node', 'service', 'install', '--unit-dir', `${folder}/units`];
        const { code, screen } = await runCommandWithPrompts(
          [...buildSystemdCommand('-m'), ...args],
          folder,
          [['Install these units?', `n${ENTER}`]],
          { env: { PATH: `${folder}:${process.env['PATH']}` } },
        );
        expect(code).toBe(1);
        expect(screen).not.toMatch(/systemctl start|trial run/);
      });

      describe('whose flannel device has the MAC of its lease', () => {
        const START = `start --job-mode=ignore-dependencies ${ANNOTATE}`;
        const RESTART_CIS = 'restart CIS once every Node with a published pod is annotated.\n';

        /** The API server is only reachable in the test's network namespace, so `ip` alone runs in the host's. */
        beforeEach(async () => {
          const host = await startHost();
          host.addFlannelInterface('5a:7d:2e:91:00:15', 'flannel.1', '10.1.10.21');
          host.ip('addr', 'add', '10.1.10.21/24', 'dev', 'eth0');
          const ip = host.exec('sh', '-c', 'command -v ip').trim();
          const script = `#!/bin/sh\nexec ${host.commandPrefix.join(' ')} ${ip} "$@"\n`;
          writeFileSync(path.join(folder, 'ip'), script, { mode: 0o755 });
        });

        it('starts the annotate unit with --yes, also if the units are unchanged', async () => {
          const first = await install('');
          expect(first).toEndWith(0, { stdout: [`Ran ${ANNOTATE}`, RESTART_CIS], stderr: '' });
          expect(first.stdout).not.toContain('systemctl start');
          expect(calls()).toEqual(['daemon-reload', `enable ${PIN} ${ANNOTATE}`, START]);

          expect(await install('')).toEndWith(0, { stdout: ['No changes.', RESTART_CIS] });
          expect(calls()).toEqual([START]);
        });

        describe('if the environment file has FLANNEL_ETCD_PREFIX', () => {
          const PREFIX = '/atomic.io/network';

          /** Runs an installed unit's command with the variables of its environment file, as systemd does. */
          function runUnit(name: string) {
            const unit = readFileSync(path.join(folder, 'units', name), 'utf8');
            const [, commandLine = ''] = /^ExecStart=(.*)$/m.exec(unit) ?? [];
            const [, environmentFile = ''] = /^EnvironmentFile=-(.*)$/m.exec(unit) ?? [];
            const variables = parseEnv(readFileSync(environmentFile, 'utf8'));
            const args = commandLine.replace(/--wait \d+s/, '--wait 1s').split(' ');
            return runCli(args.slice(CLI_COMMAND.length), {
              command: buildSystemdCommand('-m'),
              env: { ...variables, PATH: `${folder}:${process.env['PATH']}` },
            });
          }

          function installWithProgram(program: string) {
            const options = `-etcd-endpoints=file:${folder}/etcd.json`;
            writeService('flanneld', options, `FLANNEL_ETCD_PREFIX=${PREFIX}\n`, program);
            return runOnSystemd('-m', ['install', '--yes']);
          }

          it.each([ANNOTATE, REANNOTATE_UNIT])(
            'annotates the Node in %s, although flanneld never gets that variable',
            async (name) => {
              const installation = await installWithProgram('flanneld');

              expect(await runUnit(name)).toEndWith(0);
              expect(api.requests.map(({ verb }) => verb)).toContain('patch');
              expect(installation).toEndWith(0, { stderr: '' });
            },
          );

          it('annotates the Node from that prefix if flanneld-start passes it on', async () => {
            const store = clusterStoreJson([21]).replaceAll('/coreos.com/network', PREFIX);
            writeFileSync(path.join(folder, 'etcd.json'), store);
            expect(await installWithProgram('flanneld-start')).toEndWith(0, { stderr: '' });

            expect(await runUnit(ANNOTATE)).toEndWith(0);
            expect(api.requests.map(({ verb }) => verb)).toContain('patch');
          });
        });

        it('only prints the command in a second run without --yes', async () => {
          await install('');
          expect(await runOnSystemd('-m', ['install'])).toEndWith(0, { stdout: [ADVICE] });
          expect(calls()).toEqual([]);
        });

        it.each([
          ['y', 0, true],
          ['n', 1, false],
        ])('follows the answer %s to the question', async (answer, status, isStarted) => {
          writeService('flanneld', `--etcd-endpoints=file:${folder}/etcd.json`);
          const args = ['node', 'service', 'install', '--unit-dir', `${folder}/units`];
          const { code } = await runCommandWithPrompts(
            [...buildSystemdCommand('-m'), ...args],
            folder,
            [['Install these units?', `${answer}${ENTER}`]],
            { env: { PATH: `${folder}:${process.env['PATH']}` } },
          );
          expect(code).toBe(status);
          expect(calls().includes(START)).toBe(isStarted);
        });

        it('warns if the unit fails', async () => {
          const failure = '[ "$1" != start ] || { echo Job failed >&2; exit 1; }\n';
          appendFileSync(path.join(folder, 'systemctl'), failure);

          const result = await install('');
          expect(result).toEndWith(0, {
            stdout: [RESTART_CIS],
            stderr: ['warning: ', 'Job failed', `journalctl -b -u ${ANNOTATE}`],
          });
          expect(result.stdout).not.toContain('Ran ');
        });

        it.each([
          ['with --no-annotate', ['--no-annotate']],
          ['if the trial fails', ['--prefix', '/elsewhere']],
          ['if the unit would not find its program', ['--executable', '/missing/flannel-bigip']],
        ])('starts nothing %s', async (_, args) => {
          expect(await install('', '', ...args)).toEndWith(0);
          expect(calls()).not.toContain(START);
        });

        it('starts nothing if the Node has annotations, even with an old MAC', async () => {
          const annotations = expectedNodeAnnotations(21, '5a:7d:2e:91:00:99');
          api.store.update(nodeObject(21, { annotations }));

          expect(await install('')).toEndWith(0, { stderr: '' });
          expect(calls()).not.toContain(START);
        });
      });
    });

    it("warns that a password in flanneld's arguments is not passed on", async () => {
      const options = '--etcd-username=flannel --etcd-password=secret';
      const result = await install(options);

      expect(result).toEndWith(0, { stderr: ['password is not passed on', '--password-file'] });
      const unit = readFileSync(path.join(folder, 'units', ANNOTATE), 'utf8');
      expect(unit + result.stdout + result.stderr).not.toContain('secret');

      writeFileSync(path.join(folder, 'password'), 'secret\n');
      const fixed = await install(options, '', '--password-file', `${folder}/password`);
      expect(fixed).toEndWith(0, { stderr: '' });
    });

    it('does not warn about a password that the unit gets from the environment file', async () => {
      const result = await install('--etcd-username=flannel', 'FLANNELD_ETCD_PASSWORD=secret\n');
      expect(result).toEndWith(0, { stderr: '' });
    });
  });

  it('enables units that are installed, but were disabled', async () => {
    await onSystemd('install', '--yes');
    appendFileSync(
      path.join(folder, 'systemctl'),
      `[ "$*" != 'is-enabled ${PIN}' ] || echo disabled\n`,
    );

    expect(await onSystemd('install')).toEndWith(64);
    expect(calls()).toEqual([]);
    expect(await onSystemd('install', '--yes')).toEndWith(0, { stdout: ['Installed and enabled'] });
    expect(calls()).toContain(`enable ${PIN} ${ANNOTATE}`);
  });

  it('shows the results with a systemctl that has no --value', async () => {
    const unit = 'Result=exit-code\\nExecMainStartTimestampMonotonic=5\\n';
    const script = `case "$*" in *--value*) exit 1;; show*) printf '${unit}\\n${unit}\\n${unit}';; esac\n`;
    appendFileSync(path.join(folder, 'systemctl'), script);

    expect(await onSystemd('status')).toEndWith(0, {
      stdout: ['exit-code', `\n  journalctl -b -u ${PIN} -u ${ANNOTATE} -u ${REANNOTATE_UNIT}\n`],
    });
  });

  it('does not guess whose result it is if systemctl omits units', async () => {
    appendFileSync(path.join(folder, 'systemctl'), '[ "$1" != show ] || echo Result=exit-code\n');
    const { stdout } = await onSystemd('status', '-o', 'json');

    expect(JSON.parse(stdout)).toMatchObject(Array(3).fill({ result: 'unknown' }));
  });

  it.each(['echo unknown format', 'exit 1'])(
    'takes the boot order from the unit files if a later query ends with `%s`',
    async (answer) => {
      const orderByUnit = {
        flanneld: '',
        docker: 'After=flanneld.service',
        kubelet: 'After=docker.service',
      };
      for (const [name, order] of Object.entries(orderByUnit))
        writeFileSync(path.join(folder, 'units', `${name}.service`), `[Unit]\n${order}\n`);
      const script = `shift 3; [ "$1" = default.target ] || { ${answer}; exit; }
      printf 'Names=%s\\nLoadState=loaded\\nAfter=docker.service\\n\\n' "$@"`;
      appendFileSync(path.join(folder, 'systemctl'), script);

      expect(await onSystemd('print')).toEndWith(0, {
        stdout: ['After=network-online.target flanneld.service'],
      });
    },
  );

  it('asks before it installs', async () => {
    expect(await onSystemd('install')).toEndWith(64, {
      stderr: ['cannot prompt without a terminal. Pass --yes'],
    });
    expect(units()).toEqual([]);
  });

  it('never changes the unit of another program', async () => {
    writeFileSync(path.join(folder, 'units', PIN), '[Unit]\nDescription=mine\n');
    expect(await onSystemd('install', '--yes')).toEndWith(1, {
      stderr: [`${PIN} was left unchanged, because flannel-bigip did not create it`],
    });
    expect(await onSystemd('uninstall', '--yes')).toEndWith(1);
    expect(calls()).toEqual([]);

    expect(readFileSync(path.join(folder, 'units', PIN), 'utf8')).toContain('Description=mine');
  });

  it.each([
    [
      ['install', '--yes'],
      1,
      'This host does not use systemd. Nothing was changed. Run `flannel-bigip node service print`',
    ],
    [['instal'], 64, 'Unknown command node service instal. Did you mean install?'],
    [['print', '--no-pin', '--no-annotate'], 64, 'no unit would remain'],
  ])('fails without systemd or with invalid arguments: %j', async (args, exit, message) => {
    const units = ['--unit-dir', path.join(folder, 'units')];
    expect(await runCli(['node', 'service', ...args, ...units])).toEndWith(exit, {
      stderr: [message],
    });
  });
});
