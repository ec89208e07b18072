export interface PagedItems<T> {
  items: T[];
  /** The token of the next page; empty at the end of the list. */
  next: string;
}

/**
 * Follows page tokens until there are at least `most` items or the list ends. A short or empty page is not the end: only
 * an empty token is. `wanted` is the number of items still missing.
 */
export async function collectPages<T>(
  most: number,
  read: (pageToken: string, wanted: number) => Promise<PagedItems<T>>,
  from = "",
): Promise<PagedItems<T>> {
  const items: T[] = [];
  let next = from;
  do {
    const page = await read(next, most - items.length);
    for (const item of page.items) items.push(item);
    next = page.next;
  } while (next !== "" && items.length < most);
  return { items, next };
}
