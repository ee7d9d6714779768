import { ownValue } from '../../../util/json-object.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';
import { type Attributes, qualifyAddressesForPartition } from '../../model/bigip/attributes.ts';
import type { RouteDomains } from '../../model/bigip/device-state.ts';
import { getObjectName, getParentFolder } from '../../model/bigip/full-paths.ts';
import {
  getExternalAttributeName,
  RESOURCE_KINDS,
  type ResourceKind,
} from '../../model/bigip/kinds.ts';
import type { FdbRecord } from '../../model/bigip/objects.ts';
import {
  addsTunnelToRouteDomainZero,
  splitVlanEntryPath,
} from '../../model/bigip/route-domain-vlans.ts';
import type { ManualStep } from '../../model/finding.ts';

type WordQuoter = (word: string) => string;

/** Renders changes as commands for the BIG-IP's shell, where each starts with `tmsh`. The last one saves the configuration. */
export function renderTmshShellCommands(
  changes: readonly ManualStep[],
  routeDomains: RouteDomains = {},
): string[] {
  const { make: commands } = renderTmshCommands(changes, routeDomains, quoteTmshShellWord);
  return commands.map((command) => `tmsh ${command}`);
}

/**
 * Renders the changes of one BIG-IP as tmsh commands, followed by a command that saves the configuration.
 *
 * @param routeDomains the default route domain of each partition
 * @returns the commands that apply the changes (`make`), and the commands that roll them back (`undo`)
 */
export function renderTmshCommands(
  changes: readonly ManualStep[],
  routeDomains: RouteDomains = {},
  quote: WordQuoter = quoteTmshWord,
) {
  const qualifyAddresses = (step: ManualStep): ManualStep => {
    const partition = step.object.split('/')[1] ?? '';
    const defaultRouteDomain = ownValue(routeDomains, partition) ?? 0;
    return {
      ...step,
      after: step.after && qualifyAddressesForPartition(step.after, defaultRouteDomain),
    };
  };
  const saveCommands = changes.length > 0 ? ['save sys config'] : [];
  const renderScript = (steps: readonly ManualStep[]) => [
    ...steps.flatMap((step) => renderCommand(qualifyAddresses(step), quote) ?? []),
    ...saveCommands,
  ];

  const rollbackSteps = changes
    .filter((step) => !addsTunnelToRouteDomainZero(step))
    .map((step) => ({ ...step, before: step.after, after: step.before }))
    .reverse();
  return { make: renderScript(changes), undo: renderScript(rollbackSteps) };
}

function renderCommand(
  { target, object, before, after }: ManualStep,
  quote: WordQuoter,
): string | null {
  if (target === 'saved-config') return null;
  const component = RESOURCE_KINDS[target].tmshComponent;

  if (target === 'route-domain-vlan') return renderVlanListCommand(object, after !== null, quote);
  if (target === 'fdb') {
    const records = (after?.['records'] ?? []) as readonly FdbRecord[];
    const entries = records.map(
      ({ mac, ...attributes }) => `${mac} { ${renderOptions('fdb-record', attributes, quote)} }`,
    );
    const replacement = entries.length === 0 ? 'none' : `replace-all-with { ${entries.join(' ')} }`;
    return `modify ${component} ${quote(formatTmshName(object))} records ${replacement}`;
  }
  if (target === 'fdb-record') {
    const [tunnel = '', mac = ''] = object.split(' ');
    const writeVerb = before === null ? 'add' : 'modify';
    const verb = after === null ? 'delete' : writeVerb;
    const record = after === null ? mac : `${mac} { ${renderOptions(target, after, quote)} }`;
    return `modify ${component} ${quote(formatTmshName(tunnel))} records ${verb} { ${record} }`;
  }

  if (after === null) return `delete ${component} ${quote(formatTmshName(object))}`;
  const verb = before === null ? 'create' : 'modify';
  return `${verb} ${component} ${quote(formatTmshName(object))} ${renderOptions(target, after, quote)}`;
}

function renderVlanListCommand(entryPath: string, isAdded: boolean, quote: WordQuoter): string {
  const { routeDomain, tunnel } = splitVlanEntryPath(entryPath);
  const verb = isAdded ? 'add' : 'delete';
  return `modify net route-domain ${quote(formatTmshName(routeDomain))} vlans ${verb} { ${quote(tunnel)} }`;
}

function renderOptions(kind: ResourceKind, attributes: Attributes, quote: WordQuoter): string {
  return Object.entries(attributes)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => {
      // tmsh takes `blackhole` as a flag without a value.
      if (name === 'blackhole') return name;
      const text = String(value);
      const option = getExternalAttributeName(kind, name, 'tmshName');
      const isServiceList = name === 'allowService' && !['all', 'default', 'none'].includes(text);
      if (isServiceList) return `${option} replace-all-with { ${text} }`;
      return `${option} ${quote(text)}`;
    })
    .join(' ');
}

/** Plain words, such as an owner tag, keep their double quotes, which both the shell and tmsh's own prompt accept. */
function quoteTmshShellWord(word: string): string {
  return /^[\w .-]+$/.test(word) ? quoteTmshWord(word) : quoteShellWord(word);
}

function quoteTmshWord(word: string): string {
  return /[\s"]/.test(word) ? JSON.stringify(word) : word;
}

/** Omits the folder of an object in /Common, which is the default folder of tmsh. */
function formatTmshName(path: string): string {
  return getParentFolder(path) === '/Common' ? getObjectName(path) : path;
}
