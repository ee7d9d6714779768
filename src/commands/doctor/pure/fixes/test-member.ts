// The commands that show why a pod or a pool member does not respond. `doctor` only prints them.

import {
  type Advice,
  advise,
  citeCommand,
  inFullReport,
  onOwnLine,
} from '../../../../core/model/advice.ts';
import {
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../../core/model/bigip/addresses.ts';
import type { Monitor } from '../../../../core/model/bigip/objects.ts';
import type { Member } from '../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { formatUrlHost } from '../../../../util/net/address.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import { findPingAnswer, type SilentTarget } from '../causes/silent-targets.ts';

const MAX_MONITORS = 3;

/** The options of `curl` for the methods that change nothing. Another method could do harm without the monitor's query and body. */
const OPTIONS_BY_SAFE_METHOD: ReadonlyMap<string, readonly string[]> = new Map([
  ['GET', []],
  ['HEAD', ['--head']],
  ['OPTIONS', ['-X', 'OPTIONS']],
]);

const SEND_DEFECTS = {
  'no-version': { problem: 'has no HTTP version', addedByCurl: 'an HTTP version' },
  'no-request': { problem: 'is not an HTTP request', addedByCurl: 'a valid request' },
};

const TYPES_WITHOUT_TCP = /icmp|udp|dns|radius|snmp|inband/;

/** Suggests a `curl` command for a target that has not lost a ping. Suggests `tcpdump` if a ping was lost, or if `curl` cannot test the target. */
export function suggestTests(targets: readonly SilentTarget[], traffic: Traffic): Advice[] {
  const findPinged = (answer: boolean) =>
    targets.find(({ ip }) => findPingAnswer(ip, traffic) === answer);
  const lost = findPinged(false);
  const example = findPinged(true) ?? (lost ? undefined : targets[0]);
  const requests = example?.member ? suggestMonitorRequests(example.member, traffic) : [];
  const captured = lost ?? (requests.length === 0 ? example : undefined);

  const { pings } = traffic.options;
  const mayPing = !pings?.failure && !pings?.downMemberPings?.failure;
  const isPingUseful = mayPing && example?.kind === 'pod' && example.answersPings === undefined;
  const ping = isPingUseful && citeCommand('doctor ping', quoteShellWord(example.ip));
  return [
    ...(ping ? [advise`To ping one of the pods, run:${onOwnLine(ping)}`] : []),
    ...requests,
    ...(captured ? [suggestCapture(captured, traffic)] : []),
  ];
}

/** A node's own address has much other traffic, so the filter includes the port. */
function suggestCapture(
  { kind, ip, node, member, monitoredPort: port }: SilentTarget,
  traffic: Traffic,
): string {
  const filter = kind === 'pod' ? '' : ` and ${port ? `port ${port}` : 'icmp'}`;
  const getsOnlyPings = member === null || traffic.monitorsOnlyOtherAddresses(member);
  const timing = getsOnlyPings ? ', and repeat the diagnosis meanwhile' : '';
  return `To see whether the BIG-IP's packets arrive and get replies, run this as root on ${node ?? "the pod's node"}${timing}:\n  tcpdump -ni any host ${quoteShellWord(ip)}${filter}`;
}

/** Returns `curl` commands that do what a member's monitors do. The list is empty if the monitors open no TCP connection. */
export function suggestMonitorRequests(member: Member, traffic: Traffic): Advice[] {
  const monitors = traffic.listMonitors(member);
  if (monitors.length === 0 && member.monitorKind !== 'own-port') return [];

  const tcpMonitors = monitors.filter(({ type }) => !TYPES_WITHOUT_TCP.test(type));
  // An inband monitor has no request of its own, and fails with the connections of clients.
  const hasActiveMonitor = monitors.some(({ type }) => type !== 'inband');
  const candidates = hasActiveMonitor ? tcpMonitors.slice(0, MAX_MONITORS) : [{ type: '' }];
  const requests = candidates.flatMap((monitor) => suggestRequest(monitor, member, traffic) ?? []);
  return abridgeToFirst(requests, '\n');
}

/** In the abridged report, one monitor stands for the others. The result has at most one item. */
function abridgeToFirst(texts: readonly string[], separator: string): Advice[] {
  return texts.slice(0, 1).map((first) => inFullReport(texts.join(separator), first));
}

function suggestRequest(
  { type, address, port, request, sendDefect }: Omit<Monitor, 'path'>,
  member: Member,
  traffic: Traffic,
): string | null {
  const targetPort = port ?? member.port;
  if (!targetPort) return null;

  const routeDomain = parseRouteDomain(address?.includes('%') ? address : member.address);
  const host = formatUrlHost(stripRouteDomainAndMask(address ?? member.address));
  const path = request?.path.startsWith('/') ? request.path : '/';
  const url = `${type === 'https' ? 'https' : 'http'}://${host}:${targetPort}${path}`;
  const methodOptions = OPTIONS_BY_SAFE_METHOD.get(request?.method ?? 'GET');
  const mayLackHost = traffic.findHttpStatus(member) === 400 && !sendDefect;
  const words = [
    ...(routeDomain === 0 ? [] : ['rdexec', String(routeDomain)]),
    ...['curl', '-v', '-m', '5'],
    ...(type === 'https' ? ['-k'] : []),
    ...(/[[\]{}]/.test(url) ? ['--globoff'] : []),
    ...(methodOptions ?? []),
    ...(request ? listHostOptions(request.host, mayLackHost) : []),
    url,
  ];

  const place = `an administrator can run this in bash on ${traffic.bigip.name}`;
  const caveat = methodOptions ? '' : `. It sends GET, because ${request?.method} may change data`;
  const introduction = request
    ? `To repeat the monitor's request, ${place}${caveat}`
    : `To test the port, ${place}. "Connected" shows that the port is open, even if it does not speak HTTP`;
  return `${introduction}${describeDifference(sendDefect)}:\n  ${words.map(quoteShellWord).join(' ')}`;
}

function describeDifference(sendDefect: Monitor['sendDefect']): string {
  if (!sendDefect) return '';
  return `. Unlike the monitor, curl sends ${SEND_DEFECTS[sendDefect].addedByCurl}, so it may succeed where the monitor fails`;
}

/** An empty value removes the header that `curl` would add. HTTP/1.0 allows that, but would hide why a monitor gets status 400. */
function listHostOptions(host: string | undefined, mayLackHost: boolean): string[] {
  if (host) return ['-H', `Host: ${host}`];
  return [...(mayLackHost ? [] : ['--http1.0']), '-H', 'Host:'];
}

/** Says what is wrong with the first malformed send string, and how to correct it. Returns null if no monitor has one. */
export function describeSendDefects(monitors: readonly Monitor[]): string | null {
  const monitor = monitors.find(({ sendDefect }) => sendDefect);
  if (!monitor?.sendDefect) return null;
  return `The send string of ${monitor.path} ${SEND_DEFECTS[monitor.sendDefect].problem}, and many servers reject that. Use the form "GET /PATH HTTP/1.1\\r\\nHost: HOST\\r\\nConnection: close\\r\\n\\r\\n".`;
}

/** Returns a sentence with the type and the request of each of the members' first few monitors. */
export function describeMonitors(members: readonly Member[], traffic: Traffic): Advice[] {
  const monitorByPath = new Map(
    members
      .flatMap((member) => traffic.listMonitors(member))
      .map((monitor) => [monitor.path, monitor]),
  );
  const monitors = [...monitorByPath.values()].slice(0, MAX_MONITORS);
  const sentences = monitors.map(({ path, type, request }) => {
    const host = request?.host ? `with Host ${request.host}` : 'without a Host header';
    const sent = request ? `, and sends ${request.method} ${request.path} ${host}` : '';
    return `Monitor ${path} has the type ${type}${sent}.`;
  });
  const descriptions = abridgeToFirst(sentences, ' ');
  return monitors.some(({ type }) => type === 'http')
    ? [...descriptions, 'A plain HTTP monitor also fails if the port expects TLS.']
    : descriptions;
}
