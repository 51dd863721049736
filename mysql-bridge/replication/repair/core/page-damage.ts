/** InnoDB logs one of these before it aborts because of a page with a wrong checksum. */
const corruptPage =
  /Database page corruption on disk|corrupt database page|Unable to read page \[page id/;
/** Lines of other subsystems may quote a user's statement. */
const innodbError = /^\S+ \d+ \[ERROR\] \[MY-\d+\] \[InnoDB\]/;
const pageId = /\[page id: space=(\d+), page number=(\d+)\]/;

/** The damage that the last error lines of a crashed mysqld report; null if they report none. */
export function damageInErrorLog(lines: readonly string[]): string | null {
  const found = lines.filter((line) => innodbError.test(line) && corruptPage.test(line));
  if (found.length === 0) return null;
  const [, space, page] = pageId.exec(found.join()) ?? [];
  const what = page === undefined ? 'a page' : `page ${page} of tablespace ${space}`;
  return `MySQL crashed because ${what} is damaged`;
}
