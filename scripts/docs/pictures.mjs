// Generates the terminal screenshots in docs/pictures. It runs the demo in a pseudo-terminal, and flannel-bigip
// with the files in examples/quick-start. With `--check` it writes nothing, and fails if a picture is outdated.
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { root } from '../lib/root.mjs';
import { COLUMNS, renderTerminalSvg } from './terminal-picture.mjs';

const program = path.join(root, 'bin/flannel-bigip.js');

/** The diagram is drawn manually, and page-picture.mjs captures the status page. */
const OTHER_PICTURES = ['network.svg', 'status-page.png'];

/** Pictures show this path instead of the temporary folder. Both have the same length, so lines wrap alike. */
const DISPLAYED_FOLDER = '/home/operator';
const TEMP_FOLDER_PREFIX = '/tmp/fb-';

/** The command of "Add the lease with one command" in docs/guides/flannel-etcd.md, without the Nodes. */
const ADD_COMMAND =
  'add 10.244.100.0/24 --public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e --yes';

/** Runs a Node.js script in a pseudo-terminal, and returns its output with the colours. */
function runScriptInTerminal(folder, script, args = '', env = {}) {
  const line = `stty cols ${COLUMNS}; exec "${process.execPath}" "${script}" ${args}`;
  const { stdout, status, error } = spawnSync('script', ['-qefc', line, '/dev/null'], {
    cwd: folder,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    env: {
      PATH: process.env.PATH,
      SHELL: '/bin/sh',
      TERM: 'xterm-256color',
      LC_ALL: 'C.UTF-8',
      XDG_STATE_HOME: folder,
      ...env,
    },
  });
  // Status 2 (findings or changes) and 3 (invalid input) are results that a picture may show.
  if (![0, 2, 3].includes(status)) throw error ?? new Error(`${script} ${args}: ${stdout}`);
  return stdout.replaceAll('\r\n', '\n');
}

/** Runs a flannel-bigip command. Returns a prompt line followed by the output. */
function runInTerminal(folder, command, env) {
  const output = runScriptInTerminal(folder, program, command, env);
  return `\u001b[1m$ flannel-bigip ${command}\u001b[0m\n${output.replaceAll(folder, DISPLAYED_FOLDER)}`;
}

function captureCommands(folder, commands, env) {
  const title = commands.map((command) => `flannel-bigip ${command}`).join(', ');
  const transcript = commands.map((command) => runInTerminal(folder, command, env)).join('\n');
  return renderTerminalSvg(transcript, title);
}

/** Renders `list` as the reader of the guide sees it: after `add`, and without a site file that would name the BIG-IP. */
function captureListAfterAdd(folder) {
  const env = { ETCDCTL_ENDPOINTS: 'file:store.json' };
  rmSync(path.join(folder, 'flannel-bigip.yaml'));
  runInTerminal(folder, ADD_COMMAND, env);
  return captureCommands(folder, ['list', 'list -o map'], env);
}

/** Runs the demo, and renders the report in which `doctor` finds the broken route. */
function captureDemo(folder) {
  const lines = runScriptInTerminal(folder, path.join(root, 'scripts/demo/demo.mjs')).split('\n');
  const first = lines.findIndex((line) => line.includes('$ flannel-bigip doctor --bigip'));
  const end = lines.findIndex((line) => line.includes('A local server stands for'));
  if (first < 0 || end < first) throw new Error('The demo did not run doctor.');

  // The simulators listen on random ports, which would change the picture in every run.
  const report = lines
    .slice(first, end)
    .join('\n')
    .trimEnd()
    .replace(/(--bigip https:\/\/127\.0\.0\.1):\d+/g, '$1:8443')
    .replace(/(\(https:\/\/127\.0\.0\.1):\d+/, '$1:6443')
    .replace(/(?<= 127\.0\.0\.1:)\d{5}/, '18080');

  return renderTerminalSvg(report, 'flannel-bigip doctor finds a broken route');
}

/** Returns the pictures as pairs of a file path and its SVG. */
function capturePictures() {
  const folder = mkdtempSync(TEMP_FOLDER_PREFIX);
  try {
    cpSync(path.join(root, 'examples/quick-start'), folder, { recursive: true });

    const validate = captureCommands(folder, ['validate']);
    runInTerminal(folder, 'validate --fix');
    const diff = captureCommands(folder, ['diff']);
    const list = captureListAfterAdd(folder);

    const svgByName = { validate, diff, list, doctor: captureDemo(folder) };
    return Object.entries(svgByName).map(([name, svg]) => [`docs/pictures/${name}.svg`, svg]);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function listExistingPictures() {
  return readdirSync(path.join(root, 'docs/pictures'), { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .filter(({ name }) => !OTHER_PICTURES.includes(name))
    .map((entry) => path.relative(root, path.join(entry.parentPath, entry.name)));
}

/** Writes a picture, or deletes the file if `svg` is undefined. */
function updatePicture(file, svg) {
  const absolutePath = path.join(root, file);
  mkdirSync(path.dirname(absolutePath), { recursive: true });
  if (svg === undefined) rmSync(absolutePath);
  else writeFileSync(absolutePath, svg);
}

function checkPicture(file, expectedSvg) {
  const absolutePath = path.join(root, file);
  if (existsSync(absolutePath) && readFileSync(absolutePath, 'utf8') === expectedSvg) return;
  console.error(`${file} is not what the program prints; run: npm run docs`);
  process.exitCode = 1;
}

const svgByFile = new Map(capturePictures());
for (const file of new Set([...listExistingPictures(), ...svgByFile.keys()])) {
  if (process.argv.includes('--check')) checkPicture(file, svgByFile.get(file));
  else updatePicture(file, svgByFile.get(file));
}
