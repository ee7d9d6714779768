import { effectiveVxlanPort } from '../../../core/flannel/compare-config.ts';
import { advise, citeCommand, onOwnLine } from '../../../core/model/advice.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import { addressToString, formatSubnet } from '../../../util/net/address.ts';
import { proposeSelfIP } from '../../init/pure/questions/suggest-subnets.ts';
import type { AddedSite } from '../pure/added-site.ts';

/**
 * Prints what `add` cannot do itself, and the command that creates a site file.
 *
 * @param hasAnnotatedNodes true if this run has compared the Nodes' annotations
 */
export function printRemainingSteps(
  added: AddedSite,
  hasAnnotatedNodes: boolean,
  { stdout, env, formatAdvice }: Runtime,
): void {
  const annotationStep =
    'If you use F5 Container Ingress Services (CIS), run add again with --kubeconfig. CIS needs annotations on the Nodes.';
  const steps = [...describeBigipSteps(added), ...(hasAnnotatedNodes ? [] : [annotationStep])];
  const lines = [
    '',
    'Remaining steps:',
    ...steps.map((step) => `- ${step}`),
    formatAdvice(
      advise`- To use diff, doctor and watch, create a site file:${onOwnLine(citeCommand('init', '--from-live'))}`,
    ),
  ];
  writeWrapped(stdout, lines.join('\n'), env);
}

function describeBigipSteps({ site, bigip }: AddedSite): string[] {
  const { config } = site.network;
  const { subnet, publicIP } = bigip.ipv4;
  const tunnelStep = `On the BIG-IP, check that the tunnel has the local address ${addressToString(publicIP)}, the key ${config.vxlan.vni} and UDP port ${effectiveVxlanPort(config)}.`;

  const selfIP = bigip.ipv4.selfIP ?? proposeSelfIP(subnet, null);
  if (selfIP === null || config.ipv4 === null) return [tunnelStep];
  const example = `${addressToString(selfIP)}/${config.ipv4.network.length}`;
  const selfIpStep = `Check that the tunnel has a self IP in ${formatSubnet(subnet)}, with the netmask of the whole network, such as ${example}.`;
  return [tunnelStep, selfIpStep];
}
