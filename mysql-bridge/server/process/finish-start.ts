import { scaledDeadline } from '../../../base/deadline.ts';
import { FatalError } from '../../../base/fatal.ts';
import {
  componentStatements,
  delayComponent,
  loginComponents,
  passwordComponent,
  policyOffSql,
} from '../config/login-policy.ts';
import { limitRows } from '../config/row-limit.ts';
import { installComponents } from '../config/server-components.ts';
import { extrasOf } from '../config/server-config.ts';
import { telemetryChecks, telemetryComponent } from '../config/telemetry.ts';
import type { SqlConnection } from '../connection/sql-connection.ts';
import { MySqlServerError } from '../errors.ts';
import type { MySqlVersion } from '../mysql-version.ts';
import type { MysqldOptions } from '../options/mysqld-options.ts';
import { chosenOptions } from '../options/option-names.ts';
import { verifyClientAddresses } from './client-address.ts';
import { takeServerId } from './uuid-short.ts';

type StartedServer = MysqldOptions & {
  readonly version: MySqlVersion;
  readonly dataDirectory: string;
};

const deadline = { timeoutMs: scaledDeadline(5_000) };

/** Gives a server that has just begun to answer the settings that no option file can give it. */
export async function finishStart(connection: SqlConnection, server: StartedServer): Promise<void> {
  const { addressKey, port } = server;
  await takeServerId(connection, server);
  await configureComponents(connection, server);
  await limitRows(connection, server);
  if (addressKey !== undefined) await verifyClientAddresses(connection, { addressKey, port });
  await server.earlySessions?.open(connection, server);
}

async function configureComponents(
  connection: SqlConnection,
  server: StartedServer,
): Promise<void> {
  const { dataDirectory, logger, tuning } = server;
  const { components } = extrasOf(server);
  const missing = await installComponents(connection, { dataDirectory, components });
  const guard = missing.find((name) => loginComponents.includes(name));
  if (guard !== undefined)
    throw new MySqlServerError(
      'MYSQL_START_FAILED',
      `mysqld has not installed ${guard}, which plugin_load_add names${guard === delayComponent ? '; before MySQL 9.2, use connection_control' : ''}`,
    );
  // Any other missing component affects only the statements that use it.
  if (missing.length > 0) logger.warn('mysqld-components-missing', { missing });
  const chosen = chosenOptions(tuning.extraOptions);
  const hasTelemetry =
    components.includes(telemetryComponent) && !missing.includes(telemetryComponent);
  const checks = hasTelemetry ? telemetryChecks(chosen) : [];
  // The password policy is set once here, so that a wrong value fails the start and not a failover.
  for (const { option, sql } of [...componentStatements(chosen), ...checks]) {
    await connection.query(sql, deadline).catch((thrown: unknown) => {
      if (!(thrown instanceof MySqlServerError) || thrown.serverErrorNumber === null) throw thrown;
      throw new FatalError(
        'MYSQL_SETTING_UNSAFE',
        `option ${option} is refused: ${thrown.message}`,
      );
    });
  }
  if (components.includes(passwordComponent)) await connection.query(policyOffSql, deadline);
}
