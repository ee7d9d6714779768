import { expect, it } from 'vitest';
import { addKubectlTarget } from '../../../../src/core/model/kubectl-target.ts';

const TARGET = { kubeconfig: "/ann's/$& conf", context: 'prod' };
const KUBECONFIG_FLAG = `--kubeconfig '/ann'\\''s/$& conf'`;
const KUBECTL = `kubectl ${KUBECONFIG_FLAG} --context prod`;

it.each([
  ['Run `kubectl get nodes`.', `Run \`${KUBECTL} get nodes\`.`],
  ['Run:\n  kubectl delete node a', `Run:\n  ${KUBECTL} delete node a`],
  ["' | kubectl apply -f -", `' | ${KUBECTL} apply -f -`],
  ['  kubectl config rename-context a b', `  kubectl ${KUBECONFIG_FLAG} config rename-context a b`],
  ['  kubectl create clusterrolebinding a', '  kubectl --context prod create clusterrolebinding a'],
  ['  kubectl get nodes -o json > a', '  kubectl --context prod get nodes -o json > a'],
  ['`kubectl config view --kubeconfig FILE`', '`kubectl config view --kubeconfig FILE`'],
  ['If kubectl reports an error', 'If kubectl reports an error'],
])('adds the flags that %j needs, and only once', (text, expected) => {
  expect(addKubectlTarget(text, TARGET)).toBe(expected);
  expect(addKubectlTarget(expected, TARGET)).toBe(expected);
});

it('passes several kubeconfigs in KUBECONFIG, and only once', () => {
  const target = { kubeconfig: '/a:/b c', isKubeconfigList: true };
  const expected = "  KUBECONFIG='/a:/b c' kubectl get nodes";
  expect(addKubectlTarget('  kubectl get nodes', target)).toBe(expected);
  expect(addKubectlTarget(expected, target)).toBe(expected);
});
