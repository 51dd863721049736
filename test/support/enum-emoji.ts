import { testInstallation } from './mysql-server.ts';

/**
 * Two emoji that the MySQL under test can hold in one ENUM. MySQL 8 turns each character of four
 * bytes there into a question mark, and then refuses the second member as a duplicate.
 */
export async function enumEmoji(): Promise<readonly [string, string]> {
  return (await testInstallation()).version.startsWith('8.') ? ['✅', '❌'] : ['👍', '👎'];
}
