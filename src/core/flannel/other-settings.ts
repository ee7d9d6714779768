// flanneld reads the allocation range again whenever it acquires a lease. It reads all other settings of the network config only at
// startup. A change of the range is therefore the only one that needs no restart, and the only one that `add` makes.

import { isEquivalentConfig } from './compare-config.ts';
import { copyRangeBounds } from './range-text.ts';
import { type DecodedSnapshot, parseConfigForStore } from './snapshot.ts';

/** Returns whether the stored network config is valid, and the given one is equivalent to it apart from the allocation range. */
export function differsOnlyInRange(store: DecodedSnapshot, configText: string): boolean {
  const { config: storedKey, api } = store.snapshot;
  if (storedKey === null) return false;

  const text = copyRangeBounds(storedKey.value, configText);
  const config = parseConfigForStore(text, api);
  const stored = { text: storedKey.value, config: store.config };
  return config !== null && isEquivalentConfig(stored, { text, config });
}
