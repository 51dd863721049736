import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import type { Stage } from './migration-trial.ts';

// What the programs for Node.js share: PROGRAM.ts NPM_DIRECTORY HOST PORT USER PASSWORD DATABASE

/** The frameworks are installed outside the project, so their types are not known here. */
export type Untyped = ReturnType<NodeJS.Require>;

const [directory = '', host, port, user, password, database] = process.argv.slice(2);

export const load: NodeJS.Require = createRequire(directory);

export const login = { host, port: Number(port), user, password, database };

/** mysql2 needs this for an account's first login without TLS, with a plain server too. */
export const driverOptions = { allowPublicKeyRetrieval: true };

/** Runs the migration of each stage that standard input names, until the input ends. */
export async function serveStages(migrate: (stage: Stage) => Promise<unknown>): Promise<void> {
  for await (const stage of createInterface({ input: process.stdin })) {
    try {
      await migrate(stage as Stage);
    } catch (thrown) {
      const { message, cause } = thrown as Error;
      process.stdout.write(`error ${message} ${cause ?? ''}\n`);
    }
    process.stdout.write('end\n');
  }
}
