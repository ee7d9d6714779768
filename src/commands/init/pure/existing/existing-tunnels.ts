// A manually created tunnel may carry traffic although it breaks a rule for site files. `init` must not overlook such a tunnel, because
// static routes or a second tunnel would take its traffic away.

import { describeUnmanageableTunnel } from '../../../../core/plan/bigip/desired.ts';
import {
  type Answers,
  buildSiteDraft,
  findDiscoveredBigip,
  findExistingTunnel,
  type InitFacts,
} from '../answers.ts';
import { listAllLeases } from '../node-addresses.ts';
import { parseDraftNetworkConfig, type SiteDraft, validateDraft } from '../site-draft.ts';
import { detectExistingConnection } from './existing-path.ts';

/** Ignores the rule `tunnel-name-reserved` in the site file if every tunnel that breaks it already exists. */
export function keepReservedTunnelNames(
  draft: SiteDraft,
  answers: Answers,
  facts: InitFacts,
): { readonly draft: SiteDraft; readonly warnings: readonly string[] } {
  const rule = 'tunnel-name-reserved';
  const findings = validateDraft(draft).findings.filter((finding) => finding.rule === rule);
  const existingNames = draft.bigips.flatMap((_, index) => {
    const isRejected = findings.some(({ path }) => path.startsWith(`/bigips/${index}/`));
    return isRejected ? (findExistingTunnel(index, answers, facts)?.names.tunnel ?? []) : [];
  });
  if (findings.length === 0 || existingNames.length < findings.length)
    return { draft, warnings: [] };

  const nameList = [...new Set(existingNames)].join(' and ');
  const reason = `Replacing the existing tunnel ${nameList} would interrupt traffic.`;
  const warning = `${reason} The site file therefore keeps the tunnel's name, and ignores the rule ${rule}. CIS may log errors, because it tries to delete the FDB of a tunnel whose name starts with "k8s".`;
  return {
    draft: { ...draft, ignore: [...(draft.ignore ?? []), { rule, reason }] },
    warnings: [warning],
  };
}

/** Returns a warning if the BIG-IP at `index` reaches the cluster through a tunnel that a site file cannot manage, and otherwise null. */
export function findUnmanageableTunnelWarning(
  index: number,
  answers: Answers,
  facts: InitFacts,
): string | null {
  const device = findDiscoveredBigip(index, answers, facts)?.device;
  const config = device && parseDraftNetworkConfig(buildSiteDraft(answers, facts));
  if (!device || !config) return null;

  const tunnelName = facts.flagAnswers.get(`bigips.${index}.tunnel`);
  const { tunnel } = detectExistingConnection(device, listAllLeases(facts), config, tunnelName);
  const obstacle = tunnel && describeUnmanageableTunnel(tunnel);
  if (!obstacle) return null;
  return `${obstacle} That tunnel connects the BIG-IP to this cluster. In VXLAN mode it has to be replaced, and static routes would move its traffic. To keep the tunnel, omit the BIG-IP's management address, so that only its lease is managed.`;
}
