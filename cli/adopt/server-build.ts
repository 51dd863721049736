import { scaledDeadline } from '../../base/deadline.ts';
import type { MySqlInstallation } from '../../mysql-bridge/server/mysql-server.ts';
import { runProgram } from '../../mysql-bridge/server/process/run-program.ts';
import type { FindingList } from '../import/core/findings.ts';

/** Matches the `version_comment` and the `--version` of Percona Server and XtraDB Cluster. */
export const percona: RegExp = /percona/i;

/** Percona Server reads the files of Oracle's MySQL, but it also has formats of its own. */
export async function checkBuild(
  isSourcePercona: boolean,
  { mysqldCommand }: Pick<MySqlInstallation, 'mysqldCommand'>,
  findings: FindingList,
): Promise<void> {
  if (!isSourcePercona) return;
  const timeoutMs = scaledDeadline(30_000);
  const { stdout } = await runProgram([...mysqldCommand, '--version'], { timeoutMs });
  // The line begins with the path of the program.
  if (percona.test(stdout.replace(/.* Ver /, '')))
    findings.note(
      'Percona Server',
      'every node must run it, because other builds misread its files',
    );
  else
    findings.refuse(
      'Percona Server',
      "this host's MySQL is another build, which misreads formats such as COLUMN_FORMAT COMPRESSED; install Percona Server on every node, and give it with --mysqld",
    );
}
