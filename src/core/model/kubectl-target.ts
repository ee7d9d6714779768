// Advice contains kubectl commands as text. Without the user's kubeconfig and context, they would fail or reach another cluster.
import { formatShellOption, quoteShellWord } from '../../util/shell-quote.ts';

/** The cluster that the user has selected with flags or in the site file. kubectl's default applies to whatever is absent. */
export interface KubectlTarget {
  /** One path, or several as in KUBECONFIG. */
  readonly kubeconfig?: string | undefined;
  /** True if `kubeconfig` has several paths, which kubectl accepts only in KUBECONFIG. */
  readonly isKubeconfigList?: boolean | undefined;
  readonly context?: string | undefined;
  /** True if the run uses a node's credentials, which may neither list nor restart Deployments. */
  readonly hasNodeCredentials?: boolean | undefined;
}

/** Matches kubectl where a command starts: in backticks, or on a line of its own, also after a pipe. Captures its arguments. */
const KUBECTL = /(?<=^ *|`|^[ '].*\| )kubectl(?= ([^`\n]*))/gm;

/** Matches the arguments of a command that already selects its cluster. Some advice is rendered twice. */
const SELECTS_CLUSTER = /^--context[ =]|(^| )--kubeconfig[ =]/;

/** Granting permissions and exporting the cluster are jobs for an administrator, whose kubeconfig is not the one of this run. */
const IS_FOR_ADMINISTRATOR = /^create clusterrole| -o json > /;

const CONCERNS_DEPLOYMENT = /^get deployments | rollout restart /;

/** Makes each kubectl command in the text use the target. */
export function addKubectlTarget(text: string, target: KubectlTarget): string {
  if (target.kubeconfig === undefined && target.context === undefined) return text;

  return text.replace(KUBECTL, (program, args: string) => {
    if (SELECTS_CLUSTER.test(args)) return program;
    if (target.hasNodeCredentials && CONCERNS_DEPLOYMENT.test(args)) return program;
    if (IS_FOR_ADMINISTRATOR.test(args)) return formatKubectl({ context: target.context });
    // `kubectl config` edits the kubeconfig, which may not have the context yet.
    return formatKubectl(args.startsWith('config ') ? { ...target, context: undefined } : target);
  });
}

function formatKubectl({ kubeconfig, isKubeconfigList, context }: KubectlTarget): string {
  const contextFlags = context === undefined ? [] : [formatShellOption('context', context)];
  if (kubeconfig === undefined) return ['kubectl', ...contextFlags].join(' ');

  const program = isKubeconfigList
    ? `KUBECONFIG=${quoteShellWord(kubeconfig)} kubectl`
    : `kubectl ${formatShellOption('kubeconfig', kubeconfig)}`;
  return [program, ...contextFlags].join(' ');
}
