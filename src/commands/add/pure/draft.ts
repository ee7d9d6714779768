import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import type { FileFinding } from '../../../core/model/finding.ts';
import { getRuleTraits } from '../../../core/model/rule-traits.ts';
import { buildFlannelNetworkSettings } from '../../../core/site/read-network.ts';
import type { Site } from '../../../core/site/site.ts';
import type { BigipDocument } from '../../../generated/documents.ts';
import { normalizeSubnet } from '../../init/pure/answers.ts';
import { importConfigText, importNetworkConfig } from '../../init/pure/existing/import-live.ts';
import {
  type FlannelDocument,
  formatFindingWithFix,
  type SiteDraft,
  validateDraft,
} from '../../init/pure/site-draft.ts';
import type { AddRequest } from './request.ts';

/** The flag of `add` that sets each value of the draft, by JSON pointer. */
const FLAG_BY_PATH: Readonly<Record<string, string>> = {
  '/bigips/0/name': '--bigip-name',
  '/bigips/0/publicIP': '--public-ip',
  '/bigips/0/vtepMAC': '--vtep-mac',
  '/bigips/0/selfIP': '--bigip-self-ip',
};

/** Returns the network config in the file, or else that in etcd, or else a new one for the requested CIDR. */
export function selectNetwork(
  { network: cidr, configFile }: Partial<Pick<AddRequest, 'network' | 'configFile'>>,
  keys: DecodedSnapshot,
): FlannelDocument {
  const imported = configFile ? importConfigText(configFile.text) : importNetworkConfig(keys);
  if (imported !== null) return imported.network;
  return {
    ...buildFlannelNetworkSettings(normalizeSubnet(cidr) ?? '', []),
    Backend: { Type: 'vxlan' },
  };
}

export function buildDraft(
  network: FlannelDocument,
  bigips: readonly BigipDocument[] = [],
): SiteDraft {
  return { name: 'add', etcd: {}, network, bigips };
}

/**
 * Validates a draft with the rules for site files, and returns its site and warnings.
 *
 * @throws CliError (exit 3) if a value is invalid
 */
export function readDraft(draft: SiteDraft): {
  readonly site: Site;
  readonly warnings: readonly FileFinding[];
} {
  const { parsedSite: site, findings: allFindings } = validateDraft(draft);
  const findings = allFindings.filter(({ rule }) => !getRuleTraits(rule).isHandledByAdd);
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (site !== null && errors.length === 0) return { site, warnings: findings };

  const descriptions = errors.map((error) => {
    const flag = FLAG_BY_PATH[error.path];
    return `${flag ? `${flag}: ` : ''}${formatFindingWithFix(error)}`;
  });
  throw new CliError(descriptions.join(' '), { exit: EXIT.invalid, fix: 'Nothing was changed.' });
}
