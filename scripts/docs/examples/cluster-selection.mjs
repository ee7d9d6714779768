// The error in the reference, for a site file whose context is missing from the user's kubeconfig.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { root } from '../../lib/root.mjs';

const SITE_FILE = `apiVersion: flannel-bigip/v1
kind: Site
name: prod
cni: pod-cidr
network: [10.244.0.0/16]
kubernetes: { context: prod }
`;

/** The kubeconfig names no server, because the command stops before it connects. */
const KUBECONFIG = `apiVersion: v1
kind: Config
current-context: staging
contexts:
  - { name: production, context: { cluster: production } }
  - { name: staging, context: { cluster: staging } }
`;

export async function captureExamples() {
  const home = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-docs-'));
  try {
    mkdirSync(path.join(home, '.kube'));
    writeFileSync(path.join(home, '.kube/config'), KUBECONFIG);
    writeFileSync(path.join(home, 'flannel-bigip.yaml'), SITE_FILE);

    const args = [path.join(root, 'bin/flannel-bigip.js'), 'list'];
    const { stderr } = spawnSync(process.execPath, args, {
      cwd: home,
      env: { HOME: home },
      encoding: 'utf8',
    });
    return { 'missing-context': stderr.replaceAll(home, '/home/operator').trim() };
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}
