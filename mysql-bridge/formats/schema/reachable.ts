/** The starts, and all that `next` leads to from them. Each key comes once. */
export function reachable<Item>(
  starts: readonly Item[],
  keyOf: (item: Item) => string,
  next: (item: Item) => readonly Item[],
): readonly Item[] {
  const found = new Map(starts.map((item) => [keyOf(item), item]));
  // The loop also visits what it adds.
  for (const item of found.values())
    for (const one of next(item)) found.getOrInsert(keyOf(one), one);
  return [...found.values()];
}
