// The commands that need no server: help, validation, and errors in the command line.
import { globSync } from 'tinyglobby';
import { root } from '../../lib/root.mjs';
import { readRepositoryFile } from './parts.mjs';

const COMMANDS = [
  ...['init', 'init fill', 'validate', 'diff', 'apply', 'watch', 'list', 'remove', 'migrate'],
  ...['doctor', 'doctor trace', 'doctor ping', 'doctor bundle'],
  ...['backup', 'backup list', 'backup prune', 'restore', 'completion'],
  ...['node annotate', 'node pin-mac', 'node repair', 'node service install'],
];

const EXAMPLE_FILES = Object.fromEntries(
  globSync('examples/**', { cwd: root }).map((file) => [file, readRepositoryFile(file)]),
);

export const OFFLINE_SCENARIOS = [
  {
    name: 'help',
    steps: [
      '--help',
      '--version',
      'apply --help',
      ...COMMANDS.map((command) => `${command} --help --show-hidden`),
      ...['bash', 'zsh', 'fish'].map((shell) => `completion ${shell}`),
    ],
  },
  {
    name: 'usage-errors',
    steps: [
      { run: 'aply', status: 64 },
      { run: 'apply --yse', status: 64 },
      { run: 'diff -o xml', status: 64 },
      { run: 'restore', status: 64 },
      { run: 'apply', status: 3 },
      { run: 'diff -f missing.yaml -o json', status: 3 },
    ],
  },
  {
    name: 'validate',
    files: EXAMPLE_FILES,
    steps: [
      'validate examples/*.yaml --verbose',
      'validate examples/site.yaml --strict -o json',
      { run: 'validate -r examples', status: 3 },
      ...['json', 'sarif', 'junit', 'github'].map((format) => ({
        run: `validate examples/invalid/*.yaml -o ${format}`,
        status: 3,
      })),
      'validate examples/net-conf.json --flannel 0.20',
      { run: 'validate examples/net-conf.json --bigip-subnet 10.244.20.0/24', status: 3 },
      { run: 'validate - --stdin-filename piped.json', input: '{"Network": "10.1",', status: 3 },
      { run: 'validate examples/invalid/range-includes-bigip.yaml --fix --dry-run', status: 3 },
      'validate examples/invalid/range-includes-bigip.yaml --fix',
    ],
  },
];
