// Prints the demo as a shell session: comments, commands, and the output of the commands.

import { spawn } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { styleText } from 'node:util';
import { root } from '../lib/root.mjs';

const AS_TERMINAL = new URL('../lib/as-terminal.mjs', import.meta.url).href;

const useColour = process.stdout.isTTY && !process.env.NO_COLOR;
const paint = (style, text) => (useColour ? styleText(style, text) : text);

export function printComment(...lines) {
  console.log(`\n${lines.map((line) => paint('cyan', `# ${line}`)).join('\n')}`);
}

export function printCommand(commandLine) {
  console.log(paint('bold', `$ ${commandLine}`));
}

/**
 * Returns a function that prints a flannel-bigip command, runs it in `folder`, and checks its exit status. The command does not inherit
 * the user's environment, so it cannot find a real cluster, etcd or BIG-IP. With `grep`, only the lines with that text are shown.
 */
export function createCommandRunner(folder, extraEnv = {}) {
  const env = {
    PATH: process.env.PATH,
    LC_ALL: 'C.UTF-8',
    XDG_STATE_HOME: folder,
    ETCDCTL_ENDPOINTS: 'file:store.json',
    // A dumb terminal gets no progress indicator, which the README's picture could not show.
    TERM: 'dumb',
    ...(useColour ? { FORCE_COLOR: '1' } : {}),
    ...extraEnv,
  };

  return async (command, expectedStatus = 0, { grep } = {}) => {
    printCommand(`flannel-bigip ${command}${grep ? ` | grep ${grep}` : ''}`);
    const program = path.join(root, 'bin/flannel-bigip.js');
    const args = ['--import', AS_TERMINAL, program, ...command.split(' ')];
    const stdio = ['ignore', grep ? 'pipe' : 'inherit', 'inherit'];
    const child = spawn(process.execPath, args, { cwd: folder, env, stdio });
    if (grep) printMatchingLines(child.stdout, grep);

    const status = await new Promise((resolve) => child.once('close', resolve));
    if (status !== expectedStatus) {
      throw new Error(`The command exited with status ${status} instead of ${expectedStatus}.`);
    }
  };
}

function printMatchingLines(stream, text) {
  createInterface({ input: stream }).on('line', (line) => {
    if (line.includes(text)) console.log(line);
  });
}

export const credentialsFor = ({ user, password }) => ({
  BIGIP_USERNAME: user,
  BIGIP_PASSWORD: password,
});
