// JSON has no comments, so people leave remarks in a network config under keys that flannel ignores. A misspelled or misplaced setting
// is ignored in the same way, but its author expects it to take effect.

import { parseAddress } from '../../util/net/address.ts';
import { parseMac } from '../../util/net/mac.ts';
import { findClosestWord } from '../../util/suggest.ts';
import type { ObjectEntry } from '../../util/syntax/ast.ts';
import { ALL_BACKEND_KEYS, findBackendKeys } from './backends.ts';
import { CONFIG_FIELDS } from './config-fields.ts';
import { parseLenientSubnet } from './lenient-cidr.ts';

const FLANNEL_KEYS = [...Object.keys(CONFIG_FIELDS), ...ALL_BACKEND_KEYS];

/** Returns whether an entry of a network config is a remark: neither its key nor its value looks like one of flannel's settings. */
export function isRemark({ key, value }: ObjectEntry): boolean {
  if (value.kind !== 'string') return false;
  return !resemblesSettingValue(String(value.value).trim()) && !resemblesFlannelKey(key);
}

function resemblesFlannelKey(key: string): boolean {
  // Compare with one key at a time, because `findClosestWord` finds nothing if two keys are equally close.
  return FLANNEL_KEYS.some((flannelKey) => findClosestWord(key, [flannelKey]) !== undefined);
}

function resemblesSettingValue(text: string): boolean {
  const isNumber = text !== '' && Number.isFinite(Number(text));
  const isBackendType = findBackendKeys(text) !== undefined;
  const isListOrRange = text.split(/[\s,-]+/).every(isAddressOrNetwork);
  return isNumber || isBackendType || isAddressOrNetwork(text) || isListOrRange;
}

function isAddressOrNetwork(text: string): boolean {
  return (parseAddress(text) ?? parseLenientSubnet(text) ?? parseMac(text)) !== null;
}
