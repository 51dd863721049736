const titles: readonly string[] = [
  // No run can be both root and an ordinary user.
  process.getuid?.() === 0
    ? 'directory without write access is refused'
    : 'files that root writes belong to the owner of the directory',
  // This test skips itself only on MySQL 8, which has a single format.
  'a password from the history gets the storage format that the server enforces',
];

/** Whether a run that has all tools may still skip this test. */
export function isExpectedSkip(name: string): boolean {
  return titles.some((title) => name.endsWith(title));
}
