const titles: readonly string[] = [
  // No run can be both root and an ordinary user.
  process.getuid?.() === 0
    ? 'directory without write access is refused'
    : 'files that root writes belong to the owner of the directory',
  // This test skips itself only on MySQL 8, which has a single format.
  'a password from the history gets the storage format that the server enforces',
];

/** The builds of MySQL 8 from conda-forge lack the component for OpenTelemetry. */
const telemetryTitle =
  'a server exports traces from its first start, and refuses a misspelled option';

/** Whether a run that has all tools may still skip this test. */
export function isExpectedSkip(name: string): boolean {
  const isCondaMysql8 = process.env['BINRAFT_MYSQLD']?.includes('/conda-mysql-8.') === true;
  if (isCondaMysql8 && name.endsWith(telemetryTitle)) return true;
  return titles.some((title) => name.endsWith(title));
}
