import {
  type ClientWorkload,
  readWriteSession,
  type SessionContext,
  type Step,
} from '../../../../cli/fault-test/load/client-workload.ts';
import { changer, faultsDatabase } from '../accounts.ts';
import { change, lookUp, type ObjectChange } from './objects.ts';

// CREATE USER, DROP USER, GRANT and REVOKE (HAZARDS G8): an account or a grant that was
// acknowledged is there, on every node.

const accountsPerSession = 10;

export const accounts: ClientWorkload = {
  name: 'accounts',
  streams: { accounts: { model: 'register', initial: 'gone' } },
  rateMax: 8,
  schema: [],
  sessions: [readWriteSession({ count: 1, account: changer, begin })],
  killsItself: false,
  // Each session reads between its changes, and the accounts of all nodes are compared at the end.
  final: () => [],
};

function begin(context: SessionContext): Step {
  const { random } = context;
  const names = Array.from({ length: accountsPerSession }, () => `u_${context.uniqueNumber()}`);
  return async () => {
    const name = names[random.below(0, names.length)] ?? '';
    const grant = `${name} may select`;
    const kind = random.below(0, 8);
    if (kind === 0)
      await read(context, name, `SELECT COUNT(*) AS found FROM mysql.user WHERE user = '${name}'`);
    else if (kind === 1)
      await read(context, grant, `SELECT COUNT(*) AS found FROM mysql.db WHERE user = '${name}'`);
    else if (kind < 4) {
      await make(context, name, 'there', `CREATE USER ${name} IDENTIFIED BY 'a-password'`);
    } else if (kind === 4) {
      const dropped = await make(context, name, 'gone', `DROP USER ${name}`);
      // DROP USER also removes the grants, which their registers do not record, so the name is not
      // reused.
      if (dropped !== 'fail') names[names.indexOf(name)] = `u_${context.uniqueNumber()}`;
    } else if (kind < 7) {
      await make(context, grant, 'there', `GRANT SELECT ON ${faultsDatabase}.* TO ${name}`);
    } else {
      await make(context, grant, 'gone', `REVOKE SELECT ON ${faultsDatabase}.* FROM ${name}`);
    }
  };
}

async function make(
  context: SessionContext,
  object: string,
  presence: ObjectChange['presence'],
  sql: string,
): Promise<string> {
  return (await change(context, { stream: 'accounts', object, presence, sql })).type;
}

async function read(context: SessionContext, object: string, sql: string): Promise<void> {
  await lookUp(context, { stream: 'accounts', object, sql });
}
