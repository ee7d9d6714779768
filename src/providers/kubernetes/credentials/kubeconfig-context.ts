import { CliError, EXIT } from '../../../core/model/errors.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';

export interface ContextSelection {
  /** One absolute path, or several as in KUBECONFIG. If null, the pod's service account is used. */
  readonly kubeconfig: string | null;
  /** Takes precedence over `recordedContext`. Without either, the current context is used. */
  readonly context?: string | undefined;
  /** The context that the site file names. Set only if the site file does not also name a kubeconfig. */
  readonly recordedContext?: RecordedContext | undefined;
}

interface RecordedContext {
  readonly name: string;
  /** True if the user passed --kubeconfig. If that file has only one context, it is used whatever its name. */
  readonly isKubeconfigFromFlag: boolean;
}

/** The error for a kubeconfig that does not have the context in `kubernetes.context`. */
export class MissingSiteContextError extends CliError {}

/**
 * Chooses among the contexts of a kubeconfig. Returns undefined to use its current context.
 *
 * @throws CliError (exit 64) if the kubeconfig does not have the required context
 */
export function chooseContext(
  names: readonly string[],
  { kubeconfig, context, recordedContext }: ContextSelection,
): string | undefined {
  if (context !== undefined) {
    if (names.includes(context)) return context;
    throw unknownContextError(context, names);
  }

  if (recordedContext === undefined || kubeconfig === null) return undefined;
  if (recordedContext.isKubeconfigFromFlag && names.length === 1) return names[0];
  if (names.includes(recordedContext.name)) return recordedContext.name;
  throw missingSiteFileContextError(recordedContext.name, kubeconfig, names);
}

/** Adds to an error about kubectl's default kubeconfig why that file was read. Returns any other error unchanged. */
export function explainDefaultKubeconfig(
  error: unknown,
  { kubeconfig, recordedContext }: ContextSelection,
): unknown {
  const isDefault = kubeconfig !== null && recordedContext?.isKubeconfigFromFlag === false;
  if (!isDefault || !(error instanceof CliError) || error instanceof MissingSiteContextError)
    return error;
  const message = `${error.message} The default kubeconfig is used because the site file sets kubernetes.context without kubernetes.kubeconfig.`;
  return new CliError(message, { exit: error.exit, fix: error.fix, cause: error });
}

function unknownContextError(context: string, names: readonly string[]): CliError {
  return new CliError(`The kubeconfig has no context named ${JSON.stringify(context)}.`, {
    exit: EXIT.usage,
    fix:
      names.length > 0
        ? `Use one of these contexts: ${names.join(', ')}.`
        : 'Use a kubeconfig that defines a context.',
  });
}

function missingSiteFileContextError(
  context: string,
  kubeconfig: string,
  names: readonly string[],
): CliError {
  const message = `The site file requires the context ${JSON.stringify(context)} (kubernetes.context), but the kubeconfig ${kubeconfig} has no context with that name.`;
  const fixLines = [
    "Pass --kubeconfig with a kubeconfig for the site's cluster.",
    ...(names.length > 0
      ? [
          `If one of your contexts (${names.join(', ')}) is for the site's cluster, pass --context NAME instead, or rename the context:`,
          `  kubectl config rename-context NAME ${quoteShellWord(context)}`,
        ]
      : []),
  ];
  return new MissingSiteContextError(message, { exit: EXIT.usage, fix: fixLines.join('\n') });
}
