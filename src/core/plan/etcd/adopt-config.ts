// A network config in etcd that differs from the site file may have been changed on purpose. If reverting it would disrupt the
// nodes, `diff` and `doctor` also offer to edit the site file.

import { formatSubnet, subnetContains } from '../../../util/net/address.ts';
import { SECRET_MASK } from '../../../util/redact.ts';
import { ALL_BACKEND_KEYS } from '../../flannel/backends.ts';
import { type FieldChange, maskConfigField } from '../../flannel/compare-config.ts';
import { CONFIG_FIELDS } from '../../flannel/config-fields.ts';
import { isVxlan, type NetworkConfig } from '../../flannel/network-config.ts';
import type { DecodedSnapshot } from '../../flannel/snapshot.ts';
import { findBigipInAllocationRange } from '../../leases/unmanaged-config.ts';
import { asSiteEdit, renderAdvice } from '../../model/advice.ts';
import type { EtcdChange, Plan } from '../../model/change.ts';
import { liveWarning } from '../../model/finding.ts';
import type { Risk } from '../../model/risk.ts';
import { type Site, vxlanBigips } from '../../site/site.ts';
import { suggestNetworkEdit } from '../../site/snippets.ts';

export const KNOWN_FIELDS: readonly string[] = [
  ...Object.keys(CONFIG_FIELDS),
  ...ALL_BACKEND_KEYS.map((key) => `Backend.${key}`),
];

/** Adds to the risks of a config change the edit of the site file that keeps the config in etcd, unless that config is invalid. */
export function addSiteEditToRisks(
  risks: readonly Risk[],
  { fields }: EtcdChange,
  { config }: DecodedSnapshot,
  site: Site,
): readonly Risk[] {
  if (config === null || risks.length === 0) return risks;

  // The site file's allocation range stays if it fits the nodes, and the range in etcd would make the file invalid.
  const exposedBigip = isVxlan(config) ? findBigipInAllocationRange(site, config) : undefined;
  const keepsSiteRange =
    exposedBigip !== undefined &&
    risks.every(({ id }) => id !== 'node-subnets-change') &&
    fields.every(({ field }) => !field.endsWith('Network'));
  const copiedFields = fields.filter(
    ({ field }) =>
      KNOWN_FIELDS.includes(field) && !(keepsSiteRange && /Subnet(Min|Max)$/.test(field)),
  );

  const maskedFields = copiedFields.map(maskSecret);
  const hasSecret = maskedFields.some(({ before }) => before === SECRET_MASK);
  const siteEdit = [
    'If the config in etcd is correct, keep it instead.',
    renderAdvice(suggestNetworkEdit(maskedFields, config, site)),
    ...(hasSecret ? [`Replace ${SECRET_MASK} with the value in etcd.`] : []),
    ...listBigipEdits(site, config),
    ...(exposedBigip && !keepsSiteRange ? [describeRangeConflict(exposedBigip.name)] : []),
  ].join(' ');
  return risks.map((risk) => ({ ...risk, siteEdit }));
}

/** Adds a warning that shows the edit of the site file, if the plan replaces the network config at a risk. */
export function warnOfReplacedConfig(plan: Plan): Plan {
  const risk = plan.risks.find(({ place, siteEdit }) => place === 'etcd' && siteEdit);
  if (risk?.siteEdit === undefined) return plan;

  const message =
    'The network config in etcd differs from the site file, so this plan replaces it.';
  const fix = asSiteEdit(risk.siteEdit);
  const warning = liveWarning('network-differs', risk.objects[0], message, fix);
  return { ...plan, findings: [...plan.findings, { ...warning, place: 'etcd' }] };
}

function maskSecret(change: FieldChange): FieldChange {
  return { ...change, before: maskConfigField(change.field, change.before) };
}

/** Lists what else has to change for the site file to be valid with this config, in which the user must choose the values. */
function listBigipEdits(site: Site, config: NetworkConfig): string[] {
  if (!isVxlan(config)) return [];

  return vxlanBigips(site).flatMap((bigip) =>
    (['ipv4', 'ipv6'] as const).flatMap((family): string[] => {
      const network = config[family]?.network;
      const subnet = bigip[family]?.subnet;
      const label = family === 'ipv4' ? 'IPv4' : 'IPv6';
      if (network === undefined)
        return subnet ? [`Also remove the ${label} settings of ${bigip.name}.`] : [];
      if (subnet && subnetContains(network, subnet)) return [];
      return [
        `${bigip.name} then needs ${label} settings with a subnet in ${formatSubnet(network)}.`,
      ];
    }),
  );
}

function describeRangeConflict(bigipName: string): string {
  return `The allocation range in etcd includes the subnet of ${bigipName}, which a site file does not allow. Also narrow the range so that it still includes every node, or move that subnet out of it.`;
}
