import { expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

it('node service accepts unit names without .service, as systemctl does', async () => {
  const cwd = temporaryFolder({
    'flannel.service':
      '[Service]\nExecStart=/opt/bin/flanneld --etcd-endpoints=http://127.0.0.1:1\n',
    'snap.kubelet.daemon.service':
      '[Service]\nExecStart=/opt/bin/kubelet --kubeconfig=/opt/cfg/kubelet\n',
  });
  const units = ['--flanneld-unit', 'flannel', '--kubelet-unit', 'snap.kubelet.daemon'];
  expect(
    await runCliFast(['node', 'service', 'print', '--unit-dir', '.', ...units], { cwd }),
  ).toEndWith(0, {
    stdout: [
      'Before=flannel.service\n',
      'Before=snap.kubelet.daemon.service\n',
      '--endpoints http://127.0.0.1:1',
      '--kubeconfig /opt/cfg/kubelet ',
    ],
  });
});
