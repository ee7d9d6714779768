/** Words the cause that several resources share, without the details in which they differ. */

import type { PublicationCause } from '../../../../core/cis/causes.ts';
import { formatDeploymentName } from '../../../../core/cis/deployment.ts';
import { extractNamespace, type Publication } from '../../../../core/cis/publication.ts';
import type { Group } from '../../../../util/group-by.ts';
import { describeCause } from '../publications/cause-wording.ts';
import type { CauseWording } from '../publications/exclusion-wording.ts';

export interface AffectedPublication {
  readonly publication: Publication;
  readonly cause: PublicationCause;
}

const SUMMARIES: Record<PublicationCause['id'], string> = {
  'not-watched': 'No CIS watches these resources.',
  'cis-unavailable': 'CIS has no available replica.',
  'service-missing': 'The Service does not exist.',
  'port-missing': 'The Service does not have the port that the resource names.',
  'service-not-watched': 'CIS does not watch the namespace of the Service.',
  'no-node-port': 'The Service has no node port, which CIS needs in nodeport mode.',
  'no-address': 'The resource has no address.',
  conflict: 'Resources compete for an address, a host, a path or a pool.',
  status: 'CIS reports an error in the status.',
  log: 'CIS logged errors.',
  unknown: 'The cause is unknown.',
};

/** Publications have the same key if one kind of fix applies to them. */
export function identifyCause({ cause, publication: { resource } }: AffectedPublication): string {
  if ('exclusions' in cause) {
    const reasons = cause.exclusions.map(
      ({ cis, exclusion }) => `${formatDeploymentName(cis)} ${exclusion.by}`,
    );
    return [cause.id, resource.kind, ...reasons].join(' ');
  }
  if (cause.id === 'conflict') return `conflict ${cause.over}`;
  if (cause.id === 'no-address') {
    const { kind, address, ipamLabel } = resource;
    const lacksIpam = cause.watchers.some(({ settings }) => settings?.usesIpam === false);
    return `no-address ${kind} ${address !== undefined} ${ipamLabel !== undefined} ${lacksIpam}`;
  }
  // The advice to start CIS must not stand for a partition that another cluster may serve.
  if (cause.id === 'cis-unavailable' || cause.id === 'unknown')
    return `${cause.id} ${cause.contestedPartition ?? ''}`;
  if (cause.id !== 'status') return cause.id;

  const namespace = extractNamespace(resource.name);
  const ownNames = [resource.name, namespace, resource.name.slice(namespace.length + 1)];
  const words = resource.statusError?.split(' ').filter((word) => !ownNames.includes(word));
  return `status ${words?.join(' ')}`;
}

/** The fix of the first resource serves as an example for the others. */
export function describeSharedCause(group: Group<AffectedPublication>): CauseWording {
  const [first] = group;
  const example = describeBriefly(first);
  const wordings = group.map(describeBriefly);
  if (wordings.every(({ message }) => message === example.message)) return example;

  const needsExample = !['service-missing', 'no-node-port'].includes(first.cause.id);
  const isInDoubt = first.cause.id === 'not-watched' && !first.cause.isCertain;
  const summary = isInDoubt
    ? 'No CIS that was read watches these resources.'
    : SUMMARIES[first.cause.id];
  return {
    ...example,
    message: needsExample ? `${summary} For example: ${example.message}` : summary,
  };
}

/** The last lines of the log mostly concern other resources, so they are quoted only beside a status without a message. */
function describeBriefly({ cause, publication }: AffectedPublication): CauseWording {
  const omitsLog = cause.id === 'status' && Boolean(publication.resource.statusError);
  return describeCause(omitsLog ? { ...cause, lines: [] } : cause, publication);
}
