import { expect, it } from 'vitest';
import { createKubectlSelection } from '../../../src/cli/kubectl-selection.ts';
import { addKubectlTarget } from '../../../src/core/model/kubectl-target.ts';
import type { Command } from '../../../src/io/command-line/define-command.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';

/** Formats a command for a site with the context `prod`, in a run whose kubeconfig has only the context `default`. */
function formatCommand(usage: string, kubeconfig?: string): string {
  const runtime = { cwd: '/site', env: {} } as Runtime;
  const flags = kubeconfig === undefined ? {} : { kubeconfig };
  const selection = createKubectlSelection({ usage } as Command, flags, runtime);
  selection.useSite({ context: 'prod' }, '/site');
  selection.useContext('default');
  return addKubectlTarget('kubectl delete node a', selection.getTarget());
}

it('prints the context of another kubeconfig together with that kubeconfig', () => {
  expect(formatCommand('watch', 'k3s.yaml')).toBe(
    'kubectl --kubeconfig k3s.yaml --context default delete node a',
  );
});

it.each([
  ['watch takes the kubeconfig from the KUBECONFIG of its unit', 'watch', undefined],
  ['a bundle omits the kubeconfig', 'bundle <archive>', 'k3s.yaml'],
])("prints the site's context if %s", (_, usage, kubeconfig) => {
  expect(formatCommand(usage, kubeconfig)).toBe('kubectl --context prod delete node a');
});

it.each([':k3s.yaml', 'k3s.yaml:'])('omits the empty entry of the list %s', (list) => {
  expect(formatCommand('diff', list)).toBe(
    'kubectl --kubeconfig /site/k3s.yaml --context default delete node a',
  );
});
