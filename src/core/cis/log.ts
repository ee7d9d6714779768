import { redactText } from '../../util/redact.ts';
import type { CisDeployment } from '../model/cis.ts';
import type { CisLogs, CisResource } from '../model/cis-resource.ts';
import { formatDeploymentName } from './deployment.ts';
import { extractNamespace, stripNamespace } from './publication.ts';

export const MAX_QUOTED_LINES = 5;

const MAX_LINES = 10;
const MAX_LINE_LENGTH = 400;

/** Selects the last distinct errors from the log of CIS, without their timestamps, and with secrets masked. */
export function selectErrorLines(logText: string): string[] {
  const errors = new Map<string, string>();
  for (const line of logText.split('\n').reverse()) {
    const start = line.search(/\[(?:DEBUG|INFO|WARNING|ERROR|CRITICAL)\]/);
    const entry = line.slice(Math.max(start, 0)).trim();
    if (!/^(?:\[ERROR\]|\[CRITICAL\]|panic:)/.test(entry)) continue;

    // The first cut bounds the work of masking, and leaves room to recognize a secret that the second cut divides.
    const error = redactText(entry.slice(0, 10 * MAX_LINE_LENGTH), []).slice(0, MAX_LINE_LENGTH);
    const withoutCounter = error.replace(/\[(?:Request: \d+|Retry)\]/g, '');
    errors.getOrInsert(withoutCounter, error);
    if (errors.size === MAX_LINES) break;
  }
  return [...errors.values()].reverse();
}

/** Collects the errors that some CIS instances have logged. `areAllRead` tells a log without errors from one that was not read. */
export function collectLoggedErrors(
  instances: readonly CisDeployment[],
  logs: CisLogs | undefined,
): { readonly errors: readonly string[]; readonly areAllRead: boolean } {
  const instanceLogs = instances.map((cis) => logs?.get(formatDeploymentName(cis)));
  return {
    errors: [...new Set(instanceLogs.flatMap((lines) => lines ?? []))],
    areAllRead: instances.length > 0 && !instanceLogs.includes(undefined),
  };
}

/** Returns whether a log line of CIS names a resource. CIS often leaves out the namespace. */
export function mentionsResource(line: string, { kind, name }: CisResource): boolean {
  const shortName = stripNamespace(name);
  if (!line.includes(shortName)) return false;

  const [, namespace] = /\bnamespace:? ([\w-]+)/.exec(line) ?? [];
  if (namespace !== undefined && namespace !== extractNamespace(name)) return false;

  const words = line.toLowerCase().split(/[^\w./-]+/);
  return words.some(
    (word, index) =>
      (word === name || word === shortName) && words[index - 1] === kind.toLowerCase(),
  );
}

/** Returns whether a log line of CIS says that AS3 or its schema rejected a declaration that may include this partition. */
export function reportsRejectedDeclaration(line: string, partition: string | null): boolean {
  const [, tenant] = /tenant:(\S+)/.exec(line) ?? [];
  return (
    /code: 422|Template is not valid/.test(line) && (tenant === undefined || tenant === partition)
  );
}

/** CIS logs a Service as `{NAME CLUSTER NAMESPACE}`, in which the cluster is usually empty. */
export function mentionsService(line: string, service: string | null): boolean {
  const [, name, namespace] = /service \{(\S+) \S* (\S+)\}/.exec(line) ?? [];
  return service === `${namespace}/${name}`;
}

/** Returns whether a log line of CIS says that it cannot process some AS3 ConfigMap in a namespace. */
export function reportsInvalidConfigMap(line: string, namespace: string): boolean {
  return /processing configmap \S+ in namespace: (\S+)/.exec(line)?.[1] === namespace;
}

/** Returns whether a log line of CIS may be about a resource or its Service. This includes lines that are too vague to show a cause. */
export function mayNameResource(
  line: string,
  resource: CisResource,
  service: string | null,
): boolean {
  return (
    mentionsResource(line, resource) ||
    mentionsService(line, service) ||
    line.includes(`Service ${service} `) ||
    line.endsWith(`virtual server ${stripNamespace(resource.name)}`) ||
    (line.includes('TLSProfile') && resource.rules.some(({ scheme }) => scheme === 'https'))
  );
}
