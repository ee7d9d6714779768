export type Group<T> = [T, ...T[]];

/** Groups items by a key. Groups appear in the order in which their keys first occur. */
export function groupBy<T, K>(items: readonly T[], getKey: (item: T) => K): Map<K, Group<T>> {
  // `getKey` must not receive the index, because it may have an optional second parameter.
  const groups = Map.groupBy(items, (item) => getKey(item)) as Map<K, Group<T>>;
  // An array that has grown reserves room for at least 17 items, and a large cluster has thousands of small groups. A copy has no spare room.
  for (const [key, group] of groups) groups.set(key, group.slice() as Group<T>);
  return groups;
}
