// `doctor --bigip` generates a site file in memory. It answers each question of `init` with what the BIG-IPs are configured
// to do, or else with the default. The defaults are not validated, so that `doctor` can report an invalid setup.

import type { NetworkConfig } from '../../../../core/flannel/network-config.ts';
import { advise, citeCommand } from '../../../../core/model/advice.ts';
import { type DeviceState, listCisArpEntries } from '../../../../core/model/bigip/device-state.ts';
import { CliError, EXIT } from '../../../../core/model/errors.ts';
import { hasFloatingTunnel } from '../../../../core/traffic/routing/floating-addresses.ts';
import { findRouteSite } from '../../../../core/traffic/site-objects.ts';
import {
  type Answers,
  buildSiteDraft,
  type DiscoveredBigip,
  getAnsweredManagementUrl,
  type InitFacts,
} from '../../../init/pure/answers.ts';
import { extractDeviceDetails } from '../../../init/pure/discovered-bigip.ts';
import {
  detectExistingConnection,
  type ExistingConnection,
} from '../../../init/pure/existing/existing-path.ts';
import { listAllLeases } from '../../../init/pure/node-addresses.ts';
import {
  convertFlagsToAnswers,
  formatFlagForQuestion,
  type InitOptions,
} from '../../../init/pure/options.ts';
import { findNextSiteQuestion } from '../../../init/pure/questions/questions.ts';
import { validateAnswer, validateChoice } from '../../../init/pure/questions/validate-answer.ts';
import { parseDraftNetworkConfig, type SiteDraft } from '../../../init/pure/site-draft.ts';
import {
  type BigipValues,
  buildPlaceholderBigipValues,
  deriveBigipValues,
  getTunnelObjectNames,
} from './existing-bigip.ts';

interface InspectedBigip extends Pick<ExistingConnection, 'routes'> {
  readonly url: string;
  /** Absent if the BIG-IP was not read. */
  readonly discovered?: DiscoveredBigip;
  /** The answers to the questions of `init` about this BIG-IP, with their question ids. */
  readonly values: readonly (readonly [id: string, value: string])[];
  readonly hasTunnelRoutes?: boolean;
  readonly hasCisEntries?: boolean;
  /** The local address of the cluster's tunnel. Absent unless that address floats. */
  readonly floatingAddress?: string | undefined;
}

export interface ExistingSetup {
  readonly draft: SiteDraft;
  /** The values of `--bigip`, `--name` and `--without-cis` with which `init` would write a site file that matches the existing setup. */
  readonly initFlags: {
    readonly bigip: readonly string[];
    readonly name: string | undefined;
    readonly withoutCis: boolean;
  };
}

/**
 * Builds the contents of a site file that matches how the cluster and the BIG-IPs are configured now.
 *
 * @param devicesByUrl the BIG-IPs that could be read
 * @throws CliError if the cluster CIDR is unknown, or if a `--bigip` flag has an invalid value
 */
export function deriveSiteFromLiveState(
  facts: InitFacts,
  devicesByUrl: ReadonlyMap<string, DeviceState>,
  flags: InitOptions,
): ExistingSetup {
  // The network section is built without BIG-IPs. Adding them would change `SubnetMin` or `SubnetMax`, and the section must
  // match the live config.
  const networkAnswers = answerQuestions(
    new Map(facts.flagAnswers).set('bigips.0', 'none'),
    facts,
    flags,
  );
  const networkDraft = buildSiteDraft(networkAnswers, facts);
  const config = parseDraftNetworkConfig(networkDraft);
  if (config === null) {
    throw new CliError('Cannot determine the cluster CIDR, because no node has a pod subnet.', {
      fix: advise`Run ${citeCommand('init', '--network', 'CIDR')} to create a site file, and then run \`doctor\` without --bigip.`,
    });
  }

  const bigips = (flags.bigip ?? []).map((_, index) =>
    inspectBigip(index, devicesByUrl, config, facts),
  );
  const idleIndex = findUnitWithoutOwnTunnel(bigips, devicesByUrl);
  if (idleIndex >= 0) {
    const otherFlags = { ...flags, bigip: (flags.bigip ?? []).toSpliced(idleIndex, 1) };
    const siteAnswers = [...facts.flagAnswers].filter(([id]) => !id.startsWith('bigips.'));
    const flagAnswers = new Map([...convertFlagsToAnswers(otherFlags), ...siteAnswers]);
    return deriveSiteFromLiveState({ ...facts, flagAnswers }, devicesByUrl, otherFlags);
  }

  const presets = new Map(bigips.flatMap(({ values }) => values));
  const bigipsByUrl = new Map(
    bigips.flatMap(({ url, discovered }) => (discovered ? [[url, discovered]] : [])),
  );

  const [name] = bigips.flatMap(({ routes }) =>
    routes.flatMap((route) => findRouteSite(route) ?? []),
  );
  if (name !== undefined) presets.set('name', name);
  const withoutCis =
    bigips.some(({ hasTunnelRoutes }) => hasTunnelRoutes) &&
    !bigips.some(({ hasCisEntries }) => hasCisEntries);
  if (withoutCis) presets.set('cis', 'no');
  presets.set(`bigips.${bigips.length}`, 'none');

  const flagAnswers = new Map([...presets, ...facts.flagAnswers]);
  const setupFacts = { ...facts, bigipsByUrl, flagAnswers };
  const answers = answerQuestions(flagAnswers, setupFacts, flags, facts.flagAnswers);
  const draft = buildSiteDraft(answers, setupFacts);
  const entries = draft.bigips.map((entry, index) => {
    const hasPodRoutes = entry.mode === undefined && !withoutCis && bigips[index]?.hasTunnelRoutes;
    return hasPodRoutes ? { ...entry, podRoutes: true } : entry;
  });
  return {
    draft: { ...draft, network: networkDraft.network, bigips: entries },
    initFlags: { bigip: flags.bigip ?? [], name, withoutCis },
  };
}

/**
 * Returns the index of a unit that is not active, and shares its floating tunnel address with an HA peer in the list, or -1. Such a pair
 * has one lease, so it is one BIG-IP of the site.
 */
function findUnitWithoutOwnTunnel(
  bigips: readonly InspectedBigip[],
  devicesByUrl: ReadonlyMap<string, DeviceState>,
): number {
  return bigips.findLastIndex(({ url, floatingAddress }) => {
    const device = devicesByUrl.get(url);
    if (!floatingAddress || !device || device.failoverState === 'active') return false;
    const isPeer = (other: InspectedBigip) =>
      device.peers.some(({ hostname }) => hostname === devicesByUrl.get(other.url)?.hostname);
    return bigips.some(
      (other) => other.url !== url && other.floatingAddress === floatingAddress && isPeer(other),
    );
  });
}

function inspectBigip(
  index: number,
  devicesByUrl: ReadonlyMap<string, DeviceState>,
  config: NetworkConfig,
  facts: InitFacts,
): InspectedBigip {
  const url = getAnsweredManagementUrl(index, facts.flagAnswers);
  const toAnswers = (values: BigipValues) =>
    Object.entries(values).flatMap(([key, value]) =>
      value === undefined ? [] : [[`bigips.${index}.${key}`, value] as const],
    );
  const defaults = buildPlaceholderBigipValues(index, config);
  const device = devicesByUrl.get(url);
  if (device === undefined) return { url, values: toAnswers(defaults), routes: [] };

  const tunnelName = facts.flagAnswers.get(`bigips.${index}.tunnel`);
  const path = detectExistingConnection(device, listAllLeases(facts), config, tunnelName);
  // Keep only the cluster's tunnel, so that it cannot be confused with a tunnel of the same name in another
  // partition.
  const details = extractDeviceDetails(device, (tunnel) =>
    tunnel === path.tunnel ? getTunnelObjectNames(tunnel) : null,
  );
  const tunnel = path.mode === 'vxlan' ? (path.tunnel ?? null) : null;
  const isFloating = hasFloatingTunnel({ tunnel, selfIps: device.selfIps });
  return {
    url,
    discovered: { fingerprint: null, ...details },
    values: toAnswers({
      ...defaults,
      ...deriveBigipValues(path, details.selfIps ?? [], config, facts),
    }),
    routes: path.routes,
    hasTunnelRoutes: path.mode === 'vxlan' && path.routes.length > 0,
    hasCisEntries: listCisArpEntries(device).length > 0,
    floatingAddress: isFloating ? tunnel?.localAddress : undefined,
  };
}

/**
 * Answers every question of `init` with a preset value, or else with its default.
 *
 * @param userAnswers the presets that come from flags, and are therefore validated
 */
function answerQuestions(
  presets: Answers,
  facts: InitFacts,
  flags: InitOptions,
  userAnswers: Answers = new Map(),
): Answers {
  const answers = new Map<string, string>();
  for (;;) {
    const question = findNextSiteQuestion(answers, facts);
    if (question === null) return answers;

    const value = presets.get(question.id) ?? question.initial ?? '';
    const error = userAnswers.has(question.id)
      ? question.choices
        ? validateChoice(question.choices, value)
        : validateAnswer(question, value, answers, facts)
      : null;
    if (error !== null) {
      const flag = formatFlagForQuestion(question, flags, value);
      throw new CliError(`Cannot use ${flag}. ${error}`, { exit: EXIT.usage });
    }
    answers.set(question.id, value);
  }
}
