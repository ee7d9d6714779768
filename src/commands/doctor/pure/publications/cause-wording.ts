import { FIND_CIS_COMMAND } from '../../../../core/cis/advice.ts';
import type { CisStateCause, PublicationCause } from '../../../../core/cis/causes.ts';
import type { Conflict } from '../../../../core/cis/conflicts.ts';
import { formatDeploymentName } from '../../../../core/cis/deployment.ts';
import {
  extractNamespace,
  formatResource,
  type Publication,
} from '../../../../core/cis/publication.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import type { CisResource, ResourceKind } from '../../../../core/model/cis-resource.ts';
import { truncatedList } from '../../../../util/wording.ts';
import {
  LOG_WITHOUT_ERRORS,
  quoteCisText,
  quoteLog,
  recommendReadingLog,
  recommendRestart,
} from '../fixes/cis-log.ts';
import { describeContestedPartition, guardCisStart } from '../fixes/cis-start.ts';
import { formatNamespaceCommand, formatObjectCommand } from '../fixes/kubectl-command.ts';
import { type CauseWording, describeExclusions } from './exclusion-wording.ts';
import { PARTIAL_CIS_LIST } from './wording.ts';

/** Describes a cause in sentences that follow the name of the resource. */
export function describeCause(cause: PublicationCause, publication: Publication): CauseWording {
  const { resource, service, servicePort } = publication;
  switch (cause.id) {
    case 'not-watched': {
      const namespace = extractNamespace(resource.name);
      const { message, advice } = describeExclusions(cause.exclusions, resource, namespace);
      if (cause.isCertain)
        return { message: `No CIS watches this ${resource.kind}. ${message}`, advice };
      return {
        message: `${message} Another CIS may watch this ${resource.kind}, because ${PARTIAL_CIS_LIST}.`,
        advice: `Ask an administrator whether another CIS exists:\n  ${FIND_CIS_COMMAND}\nApply the following fix only if there is none. ${advice}`,
      };
    }
    case 'cis-unavailable':
      return describeUnavailableCis(cause);
    case 'service-missing':
      return describeMissingService(publication);
    case 'port-missing': {
      const ports = cause.ports.map(({ port, name }) => (name ? `${port} (${name})` : `${port}`));
      return {
        message: `The Service ${service} has no ${servicePort === null ? 'ports' : `port ${servicePort}`}.`,
        advice:
          ports.length > 0
            ? `In the ${resource.kind}, use a port of the Service: ${truncatedList(ports)}.`
            : 'Add the port to the Service.',
      };
    }
    case 'service-not-watched': {
      const namespace = extractNamespace(service ?? resource.name);
      const { message, advice } = describeExclusions(cause.exclusions, resource, namespace);
      return { message: `The Service ${service} is not watched. ${message}`, advice };
    }
    case 'no-node-port':
      return {
        message: `The Service ${service} has no node port, which CIS needs in nodeport mode.`,
        advice:
          'Change the type of the Service to NodePort. Alternatively, if the BIG-IP can reach pods, run CIS with --pool-member-type=cluster.',
      };
    case 'no-address':
      return describeMissingAddress(resource, cause.watchers);
    case 'conflict':
      return describeConflict(cause, publication);
    case 'status':
      return {
        message: `${quoteStatus(resource)} ${quoteLog(cause.lines)}`.trim(),
        advice: recommendLog(publication, cause.watchers),
      };
    case 'log':
      return { message: quoteLog(cause.lines), advice: recommendLog(publication, cause.watchers) };
    case 'unknown':
      return describeUnknownCause(cause, publication);
  }
}

function describeUnknownCause(
  { watchers, isLogRead, hasOtherErrors, contestedPartition }: CisStateCause,
  publication: Publication,
): CauseWording {
  const logNote = hasOtherErrors
    ? 'The last errors in the log of CIS concern other resources.'
    : LOG_WITHOUT_ERRORS;
  const message = `The cause is unknown. ${isLogRead ? logNote : 'The log of CIS was not read.'}`;
  if (contestedPartition)
    return { message, advice: describeContestedPartition(contestedPartition) };
  if (!isLogRead) return { message, advice: recommendLog(publication, watchers) };

  const restart = guardCisStart(recommendRestart(watchers, null), null);
  return { message, advice: [...listHints(publication, watchers), restart].join(' ') };
}

function describeUnavailableCis({
  watchers,
  contestedPartition = null,
}: CisStateCause): CauseWording {
  const messages = watchers.map(
    (cis) => `CIS ${formatDeploymentName(cis)} has no available replica.`,
  );
  const fixes = watchers.map((cis) => {
    const name = formatDeploymentName(cis);
    return cis.replicas?.desired === 0
      ? `CIS is scaled to zero. If it should run, start it:${formatObjectCommand('scale', 'deployment', name, '--replicas=1')}`
      : `Find out why CIS is not running:${formatObjectCommand('describe', 'deployment', name)}${formatObjectCommand('logs', 'deployment', name)}`;
  });
  return {
    message: messages.join(' '),
    advice: guardCisStart(fixes.join('\n'), contestedPartition),
  };
}

function describeMissingService({ resource, service }: Publication): CauseWording {
  if (service !== null) {
    return {
      message: `The Service ${service} does not exist.`,
      advice: `Create the Service, or correct its name in the ${resource.kind}. A Service of the type ExternalName does not count. To list the Services, run:${formatNamespaceCommand(service, 'get', 'services')}`,
    };
  }
  const labels = Object.entries(resource.serviceSelector ?? {}).map(
    ([key, value]) => `${key}=${value}`,
  );
  return {
    message: `No Service in the namespace ${extractNamespace(resource.name)} matches the selector ${labels.join(',')}.`,
    advice: `Label the Service, or correct the selector. To list the labels, run:${formatNamespaceCommand(resource.name, 'get', 'services', '--show-labels')}`,
  };
}

const ADDRESS_FIELDS: Readonly<Record<ResourceKind, string>> = {
  VirtualServer: 'spec.virtualServerAddress',
  TransportServer: 'spec.virtualServerAddress',
  IngressLink: 'spec.virtualServerAddress',
  Ingress: 'the annotation virtual-server.f5.com/ip, or in the CIS argument --default-ingress-ip',
  Route: 'the CIS argument --route-vserver-addr',
  Service: 'the annotation cis.f5.com/ip',
};

function describeMissingAddress(
  { kind, address, ipamLabel }: CisResource,
  watchers: readonly CisDeployment[],
): CauseWording {
  const advice = `Set an IP address in ${ADDRESS_FIELDS[kind]}.`;
  if (address !== undefined) return { message: `The ${kind} asks for an invalid address.`, advice };

  const message = `The ${kind} has no address.`;
  if (kind === 'Ingress')
    return { message: `${message} This can stop CIS from publishing other Ingresses too.`, advice };
  if (ipamLabel === undefined) return { message, advice };
  if (watchers.some(({ settings }) => settings?.usesIpam === false)) {
    return {
      message: `${message} It has the IPAM label ${ipamLabel}, but CIS runs without --ipam.`,
      advice: `${advice} Alternatively, install the F5 IPAM Controller and run CIS with --ipam=true.`,
    };
  }
  return {
    message: `${message} Its status shows none from IPAM.`,
    advice: recommendIpamCheck(ipamLabel),
  };
}

function recommendIpamCheck(ipamLabel: string): string {
  return `Check that the F5 IPAM Controller is running, and has a free address for the label ${ipamLabel}.`;
}

function describeConflict({ over, other }: Conflict, { resource }: Publication): CauseWording {
  const names = `${formatResource(resource)} and ${formatResource(other.resource)}`;
  if (over === 'path') {
    return {
      message: `${names} both ask for ${other.host ?? 'the path '}${other.path ?? '/'}.`,
      advice: 'Change the host or path in one of the two resources.',
    };
  }
  if (over === 'pool') {
    return {
      message: `${names} have the same AS3 labels, for the pool ${other.poolPath}. CIS uses only the oldest such Service.`,
      advice: 'Remove the labels from one of the Services, or give it a pool of its own.',
    };
  }
  if (over === 'host') {
    return {
      message: `${names} ask for different addresses for the host ${other.host}.`,
      advice:
        'Give both VirtualServers the same address. To serve a host on several addresses, use spec.additionalVirtualServerAddresses.',
    };
  }
  const canFormHostGroup =
    resource.kind === 'VirtualServer' && other.resource.kind === 'VirtualServer';
  const alternative = canFormHostGroup
    ? ' To share the address, give both the same spec.hostGroup and partition.'
    : '';
  const port = other.port === null ? '' : ` and port ${other.port}`;
  return {
    message: `${names} both ask for the address ${other.address}${port}.`,
    advice: `Give one of the two resources another address.${alternative}`,
  };
}

function quoteStatus({ statusError }: CisResource): string {
  return statusError
    ? `CIS reports in the status: ${quoteCisText(statusError)}.`
    : 'CIS reports an error in the status, without a message.';
}

function recommendLog(publication: Publication, watchers: readonly CisDeployment[]): string {
  return [...listHints(publication, watchers), recommendReadingLog(watchers)].join(' ');
}

/** Points to possible causes in the places that are not read. */
function listHints(
  { resource, address, poolPath, servicePort, scheme, host, weight }: Publication,
  watchers: readonly CisDeployment[],
): string[] {
  if (scheme === 'http' && host?.startsWith('*') && weight !== undefined)
    return [
      "CIS's iRule for an A/B split over plain HTTP does not match wildcard hosts, so name each host.",
    ];
  if (resource.statusError?.startsWith('TLS profile not found'))
    return [
      'Check that the TLSProfile and its Secret exist. CIS reports the same error for either.',
    ];
  if (poolPath !== undefined)
    return [`Check that a valid AS3 ConfigMap declares the pool ${poolPath}.`];
  if (address === null && resource.ipamLabel !== undefined)
    return [recommendIpamCheck(resource.ipamLabel)];
  if (resource.kind !== 'Route' || !watchers.some(({ settings }) => settings?.mode === 'openshift'))
    return [];

  const hints = ['Check that a route group in the extended ConfigMap of CIS covers the namespace.'];
  if (typeof servicePort === 'string')
    hints.push(
      'CIS can leave the pool empty if a Route names its port, so try the number of the target port.',
    );
  return hints;
}
