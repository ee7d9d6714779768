import { type CliError, UnsupportedClusterError } from '../../../core/model/errors.ts';
import { listActiveReadResults, type ObservedState } from '../../../core/model/state.ts';
import { groupBy } from '../../../util/group-by.ts';
import { ownValue } from '../../../util/json-object.ts';

interface ReadFailure {
  readonly providerName: string;
  /** The provider's address. */
  readonly location: string;
  readonly error: CliError;
}

/** A read error, with the other providers that failed in the same way. */
interface DistinctReadError {
  readonly providerName: string;
  readonly error: CliError;
  readonly alsoAffected: readonly string[];
  /** The error's message, reworded to name the addresses of all affected systems instead of only the first. */
  readonly message: string;
}

const PROVIDER_NOUNS = { nodes: 'the Kubernetes Nodes', host: 'this host' };

/** Formats provider names for use in a sentence, such as `bigip-1, the Kubernetes Nodes`. */
export function formatProviderNames(names: readonly string[]): string {
  return names.map((name) => ownValue(PROVIDER_NOUNS, name) ?? name).join(', ');
}

/** Formats provider names as a list that ends with "and", such as `etcd, bigip-1 and the Kubernetes Nodes`. */
export function formatProviderList(names: readonly string[]): string {
  const lastName = formatProviderNames(names.slice(-1));
  return names.length === 1
    ? lastName
    : `${formatProviderNames(names.slice(0, -1))} and ${lastName}`;
}

/** Lists the errors of the providers that could not be read, without repetitions. */
export function listDistinctReadErrors(observed: ObservedState): DistinctReadError[] {
  return mergeReadFailures(
    listActiveReadResults(observed).flatMap(([providerName, result]) =>
      result.state === 'failed' ? [{ providerName, location: result.at, error: result.why }] : [],
    ),
  );
}

/**
 * Merges read errors that differ only in the provider's name and address. The units of an HA pair
 * usually fail for the same reason, such as a wrong password.
 */
export function mergeReadFailures(failures: readonly ReadFailure[]): DistinctReadError[] {
  const failuresByCause = groupBy(failures, ({ providerName, location, error }) => {
    const cause = error.message.replaceAll(extractHost(location), '').replaceAll(providerName, '');
    return JSON.stringify([cause, error.fix]);
  });
  return [...failuresByCause.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const alsoAffected = others.map(({ providerName }) => providerName);
    const hosts = new Set([first, ...others].map(({ location }) => extractHost(location)));
    const message = first.error.message.replace(extractHost(first.location), () =>
      [...hosts].join(' and '),
    );
    return [{ providerName: first.providerName, error: first.error, alsoAffected, message }];
  });
}

function extractHost(location: string): string {
  return location.replace(/^https?:\/\/|\/$/g, '');
}

/** Names the providers that could not be read, followed by the message of their error. */
export function describeReadError({
  providerName,
  error,
  message,
  alsoAffected,
}: DistinctReadError): string {
  // The Nodes of an unsupported cluster were read successfully, so "Failed to read" would be wrong.
  if (error instanceof UnsupportedClusterError) return message;

  return `Failed to read ${formatProviderList([providerName, ...alsoAffected])}. ${message}`;
}
