import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { importRole } from '../../../mysql-bridge/formats/protocol/kill-role.ts';
import type { Script } from '../own-statements.ts';
import { type Assignment, assignmentsOf } from './assignments.ts';
import { flushScriptOf } from './flush-script.ts';
import { globalPrivileges, grantScript } from './grant-script.ts';
import { namesOnlyLocalhost, withoutHostWarning } from './localhost-grant.ts';
import { refuse } from './refusal.ts';
import { revokeScript } from './revoke-script.ts';
import { activateRole, refusedAnswer } from './script-steps.ts';
import { noChange, settingRewrites } from './setting-rewrites.ts';
import type { Statement } from './statement.ts';
import type { WrittenText } from './text-edits.ts';
import { isUnchanged } from './unchanged-script.ts';

// The administrator lacks the privileges with which a server could leave its cluster, and MySQL
// ties some harmless statements to them. Each script here first runs the client's statement as it
// is. Only if the server denies it does the script take another way, or name one.

/** Setting these in a session needs SESSION_VARIABLES_ADMIN, which also allows `sql_log_bin`. */
const privilegedVariables =
  /^(?:binlog_\w+|default_table_encryption|gtid_next|innodb_strict_mode|sql_log_off|sql_require_primary_key)$/;
/** The output of mysqlbinlog begins by setting this variable. */
const replayMode = /^pseudo_(?:slave|replica)_mode$/;

/** Null for a statement that needs no script. A prepared statement starts its script many times. */
export function denialScriptOf(statement: Statement, written: WrittenText): (() => Script) | null {
  switch (statement.word(0)) {
    case 'flush':
      return flushScriptOf(statement);
    case 'grant':
    case 'revoke':
      return privilegeScriptOf(statement, written);
    case 'set':
      return setScriptOf(statement, written);
    case 'create':
    case 'alter':
      return isDefinedByRoot(statement) ? definerScript : null;
    default:
      return null;
  }
}

function privilegeScriptOf(statement: Statement, written: WrittenText): (() => Script) | null {
  const globalScript = statement.word(0) === 'grant' ? grantScript : revokeScript;
  const script = globalPrivileges(statement) && (() => globalScript(statement, written));
  return namesOnlyLocalhost(statement) ? () => withoutHostWarning(script?.() ?? null) : script;
}

function setScriptOf(statement: Statement, written: WrittenText): (() => Script) | null {
  if (statement.word(1) === 'password')
    return statement.word(2) === 'for' ? () => passwordScript(statement, written) : null;
  const assignments = assignmentsOf(statement);
  if (assignments.some(({ name }) => replayMode.test(name))) return replayScript;
  const privileged = assignments.filter(({ name }) => privilegedVariables.test(name));
  // The script builds on the client's own text, which has neither rewrites nor parameter values.
  const isPlain = (): boolean =>
    settingRewrites(statement).length === 0 && statement.tokens.every(({ text }) => text !== '?');
  return privileged.length > 0 && isPlain() ? () => variablesScript(privileged, written) : null;
}

/** SET PASSWORD FOR needs a privilege on the schema `mysql`, and ALTER USER does not. */
function* passwordScript(statement: Statement, written: WrittenText): Script {
  const answer = yield null;
  if (answer.error !== ErrorNumber.dbAccessDenied) return answer;
  const { tokens } = statement;
  const toAt = statement.find(4, 'to');
  const equalsAt = tokens.findIndex((_, at) => statement.mark(at) === '=');
  const clause =
    equalsAt === -1
      ? `${written(3, toAt)} IDENTIFIED BY RANDOM PASSWORD ${written(toAt + 2)}`
      : `${written(3, equalsAt).replace(/:$/, '')} IDENTIFIED BY ${written(equalsAt + 1)}`;
  const altered = yield `ALTER USER ${clause}`;
  return altered.error === ErrorNumber.specificAccessDenied ? answer : altered;
}

function* replayScript(): Script {
  const answer = yield null;
  if (answer.error !== ErrorNumber.specificAccessDenied) return answer;
  if (yield* activateRole(importRole)) return null;
  return refusedAnswer(
    refuse('PROXY_SETTING_REFUSED', {
      what: 'the output of mysqlbinlog',
      reason: 'this account may not apply row events',
      instead: `load it as the administrator, or grant the role '${importRole}' to this account`,
    }),
  );
}

/** Leaves out the assignments that need a privilege, if they change nothing. */
function* variablesScript(assignments: readonly Assignment[], written: WrittenText): Script {
  const answer = yield null;
  if (answer.error !== ErrorNumber.specificAccessDenied) return answer;
  let sql = '';
  let from = 0;
  for (const assignment of assignments) {
    const { name, nameAt, valueAt } = assignment;
    if (!(yield* isUnchanged(assignment, written, `@@SESSION.${name}`))) {
      return refusedAnswer(
        refuse('PROXY_SETTING_REFUSED', {
          what: `SET ${name}`,
          reason: 'it needs SESSION_VARIABLES_ADMIN, with which a session could bypass the log',
          instead: 'leave it out, or set it under mysql.options in the node.yaml of every node',
        }),
      );
    }
    sql += `${written(from, nameAt).replace(/\w$/, '$& ')}${noChange}`;
    from = valueAt.last + 1;
  }
  return sql + written(from);
}

function isDefinedByRoot(statement: Statement): boolean {
  const at = statement.find(0, 'definer') + 2;
  return at < statement.kindAt && statement.name(at) === 'root';
}

function* definerScript(): Script {
  const answer = yield null;
  if (answer.error !== ErrorNumber.specificAccessDenied) return answer;
  return refusedAnswer(
    refuse('PROXY_ACCOUNT_PROTECTED', {
      what: 'DEFINER = root',
      reason: 'the object would run with privileges that this account lacks',
      instead: 'leave the DEFINER clause out, or load the file with binraft import',
    }),
  );
}
