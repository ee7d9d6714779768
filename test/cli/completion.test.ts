import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { EXECUTABLE, temporaryFolder } from '../support/cli/process.ts';
import { openTerminalWithCommand } from '../support/cli/terminal.ts';
import { cleanEnvironment } from '../support/etcd/server.ts';
import { DEFAULT_SITE_YAML, HA_PAIR_SITE_YAML } from '../support/sites.ts';

const ODD_SITE = `apiVersion: flannel-bigip/v1
kind: Site
name: "it's $(touch evaluated) \\"a\\" site"
network: { Network: 10.244.0.0/16, SubnetMax: 10.244.99.0, Backend: { Type: vxlan } }
bigips:
  - name: unit $HOME
    subnet: 10.244.100.0/24
    publicIP: 10.1.10.245
    vtepMAC: 00:0c:29:2e:db:2e
`;

let bin: string;
beforeAll(() => {
  bin = temporaryFolder();
  symlinkSync(EXECUTABLE, path.join(bin, 'flannel-bigip'));
});

const environment = () => ({
  ...cleanEnvironment(),
  PATH: `${bin}:${process.env['PATH']}`,
  HOME: temporaryFolder(),
});

/** How a shell is asked for what it would offer for each of its arguments, with `;` behind each line. */
const SHELLS = {
  // What would stand in the place of the last word.
  bash: [
    ...['bash', '--norc', '-c'],
    `source <(flannel-bigip completion bash)
for line in "$@"; do
  read -r -a COMP_WORDS <<<"$line"
  case "$line" in *' ') COMP_WORDS+=('') ;; esac
  COMP_CWORD=$(( \${#COMP_WORDS[@]} - 1 ))
  _flannel_bigip
  printf '%s\\n' "\${COMPREPLY[@]:-files}" ';'
done`,
    'bash',
  ],
  // Matching or not.
  zsh: [
    ...['zsh', '-f', '-c'],
    `autoload -Uz compinit && compinit -u -D
source <(flannel-bigip completion zsh)
_describe() { local -a all=("\${(@P)2%%:*}"); [[ -n "$all" ]] && print -rl -- $all; }
_files() { print files; }
for line in "$@"; do
  words=("\${(@s: :)line}"); CURRENT=$#words
  _flannel-bigip
  print ';'
done`,
    'zsh',
  ],
  fish: [
    ...['fish', '--no-config', '-c'],
    `flannel-bigip completion fish | source
for line in $argv; complete -C $line | string replace -r '\\t.*' ''; echo ';'; end`,
  ],
} as const;

function offered(shell: keyof typeof SHELLS, cwd: string, ...lines: string[]): string[][] {
  const [program, ...words] = SHELLS[shell];
  const env = environment();
  const { stdout, stderr } = spawnSync(program, [...words, ...lines], {
    cwd,
    env,
    encoding: 'utf8',
  });
  expect(stderr).toBe('');
  const outputs = stdout.split(/^;$/m).slice(0, -1);
  return outputs.map((output) => output.split('\n').filter(Boolean));
}

it.each([
  ['bash', ['files']],
  ['zsh', ['files']],
  ['fish', ['net-conf.json']],
] as const)('%s completes commands, names and files', (shell, offeredFiles) => {
  const files = {
    'flannel-bigip.yaml': HA_PAIR_SITE_YAML,
    'one.yaml': DEFAULT_SITE_YAML,
    'net-conf.json': '{}',
  };
  const cwd = temporaryFolder(files);
  const lines = ['va', 'remove ', 'remove --file=one.yaml ', 'validate net'];

  const [command, names, deviceNames, file] = offered(
    shell,
    cwd,
    ...lines.map((line) => `flannel-bigip ${line}`),
  );

  expect(command).toContain('validate');
  expect(names).toEqual(['bigip-1', 'bigip-2']);
  expect(deviceNames).toEqual(['bigip-1']);
  expect(file).toEqual(offeredFiles);
});

it('quotes names so that the shell does not execute them', () => {
  const cwd = temporaryFolder({ 'flannel-bigip.yaml': ODD_SITE });

  const lines = ['flannel-bigip remove ', 'flannel-bigip apply --confirm '];
  const [names, [quoted = ''] = []] = offered('bash', cwd, ...lines);

  expect(names).toEqual(['unit\\ \\$HOME']);
  expect(execFileSync('bash', ['-c', `printf %s ${quoted}`], { cwd, encoding: 'utf8' })).toBe(
    'it\'s $(touch evaluated) "a" site',
  );
  expect(readdirSync(cwd)).toEqual(['flannel-bigip.yaml']);
});

const COMPINIT = 'autoload -Uz compinit && compinit -u -D';

it.each([
  ['sourced', `${COMPINIT}\nsource <(flannel-bigip completion zsh)`],
  ['in fpath', `fpath=($ZDOTDIR $fpath)\n${COMPINIT}`],
])('an interactive zsh completes on the first TAB when the script is %s', async (_, setup) => {
  const { stdout } = await runBuiltCli(['completion', 'zsh']);
  const home = temporaryFolder({ '.zshrc': `${setup}\nPS1='ready> '\n`, '_flannel-bigip': stdout });
  const env = { PATH: environment().PATH ?? '', ZDOTDIR: home };
  const zsh = openTerminalWithCommand(['zsh', '-d', '-i'], home, { env });
  await zsh.waitForText('ready>');
  zsh.sendKeys('flannel-bigip vali\t');
  await zsh.waitForText('flannel-bigip validate');
  zsh.sendKeys('\u0015exit\r');
  expect(await zsh.ended).toEndWith(0);
});
