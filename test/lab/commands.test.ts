import { spawn } from 'node:child_process';
import path from 'node:path';
import { expect, it } from 'vitest';
import { skipWithout } from '../support/vitest/required-programs.ts';
import { LAB_TIMEOUT_MS, REQUEST_TIMEOUT_FLAG } from './time-limits.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');

/** Injects a fault, runs a shell command on a node, and returns only that command's output. */
async function runAfterFault(
  fault: string | null,
  command: string,
  ...extraArgs: readonly string[]
): Promise<string> {
  const args = [...(fault ? ['--fault', fault] : []), '--shell', command, ...extraArgs];
  const child = spawn(process.execPath, ['scripts/test/lab.mjs', ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let stdout = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    stdout += chunk;
  });
  await new Promise((resolve) => child.once('close', resolve));
  const commandStart = stdout.lastIndexOf(`$ ${command}\n`);
  return stdout.slice(commandStart + command.length + 3).trim();
}

const DOCTOR = `flannel-bigip doctor ${REQUEST_TIMEOUT_FLAG}`;

it.concurrent(
  'doctor without root says what it did not check',
  async () => {
    const asNobody = 'setpriv --reuid 65534 --regid 65534 --clear-groups';
    // The user `nobody` may have no permission to read the checkout.
    const copy = `mkdir app && cp -r ${ROOT}/bin ${ROOT}/dist ${ROOT}/package.json app && chmod -R a+rX app flannel-bigip.yaml && chmod 755 . ..`;
    const doctor = `${asNobody} ${process.execPath} app/bin/flannel-bigip.js doctor ${REQUEST_TIMEOUT_FLAG} --only etcd,host -o json`;
    const command = `${copy}; ${doctor} > out.json; jq -c '[.checks[] | select(.status != "pass") | [.id, .status]]' out.json; jq .ok out.json`;
    // The lab's nodes are one host with several flannelds: only root sees which one is this node's.
    const skipped = ['linux-flanneld', 'linux-subnet-env', 'linux-packet-filter'];
    expect(await runAfterFault(null, command)).toBe(
      `${JSON.stringify(skipped.map((id) => [id, 'skip']))}\ntrue\n(exit code 0)`,
    );
  },
  LAB_TIMEOUT_MS,
);

it.concurrent(
  'doctor gives the same results for a support bundle as for the live site',
  async () => {
    const summarize = `jq -c '[.checks[] | [.id, .status, .subject]]'`;
    const command = [
      `${DOCTOR} -o json | ${summarize}`,
      `flannel-bigip doctor bundle x.tar.gz ${REQUEST_TIMEOUT_FLAG} > /dev/null`,
      `env -u BIGIP_PASSWORD flannel-bigip doctor --from x.tar.gz -o json | ${summarize}`,
      'gunzip < x.tar.gz | grep -c "$BIGIP_PASSWORD"',
    ].join('; ');

    const output = await runAfterFault('annotation-stale', command);

    const [liveChecks = '', bundleChecks, secretCount] = output.split('\n');
    expect(liveChecks.length, output).toBeGreaterThan(500);
    expect(bundleChecks, output).toBe(liveChecks);
    expect(secretCount, output).toBe('0');
  },
  LAB_TIMEOUT_MS,
);

it.concurrent(
  'doctor --wait exits once the problem is fixed',
  async () => {
    const fix = '(ip route replace 10.244.100.0/24 via 10.244.100.0 dev flannel.1 onlink) &';
    const command = `${fix} ${DOCTOR} --wait 30s -o json | jq .ok`;
    expect(await runAfterFault('route-missing', command)).toBe('true\n(exit code 0)');
  },
  LAB_TIMEOUT_MS,
);

const flanneldOptions = { ...skipWithout('flanneld-v0.28'), timeout: LAB_TIMEOUT_MS };

it.concurrent('doctor passes on nodes that run the real flanneld', flanneldOptions, async () => {
  const notPassed = `jq -c '[.checks[] | select(.status != "pass") | .id]'`;
  const command = `flanneld --version 2>&1; ${DOCTOR} -o json | ${notPassed}`;
  const output = await runAfterFault(null, command, '--release', 'v0.28');
  expect(output).toBe('v0.28.9\n[]\n(exit code 0)');
});
