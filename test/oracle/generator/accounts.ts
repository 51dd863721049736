import * as fc from 'fast-check';
import { accountPassword, database, quoteName, quoteText } from '../statement.ts';
import { at, onTable, position, type Step, sometimes, weighted, words } from './choices.ts';
import { sent } from './ways.ts';

const user: fc.Arbitrary<string> = weighted(
  [3, fc.constant('anna')],
  [1, fc.constantFrom('jürgen', "o'neil", 'binraft2', '表')],
);

const privileges = fc.constantFrom('SELECT', 'SELECT, INSERT', 'UPDATE, DELETE', 'CREATE, DROP');

const attributes: readonly string[] = [
  'ACCOUNT LOCK',
  'WITH MAX_USER_CONNECTIONS 5',
  "COMMENT 'für 👍'",
  'PASSWORD EXPIRE NEVER',
  "REQUIRE SUBJECT '/CN=O''Neil'",
  'FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 1',
];

function accountStatements(name: string): fc.Arbitrary<Step> {
  const account = quoteText(name);
  const writer = onTable(
    {
      attribute: sometimes(5, ...attributes),
      privileges,
      level: position,
      column: position,
      form: position,
    },
    (table, chosen) => {
      const own = quoteName(table.name);
      const column = quoteName(at(table.columns, chosen.column).name);
      const levels = [
        `${chosen.privileges} ON ${database}.*`,
        `${chosen.privileges} ON ${own}`,
        `${chosen.privileges} ON \`${database.replace('_', '\\_')}\`.*`,
        `SELECT (${column}) ON ${own}`,
        `${chosen.privileges} ON \`büro\`.*`,
        `${chosen.privileges} ON \`shop%\`.*`,
      ];
      const what = at(levels, chosen.level);
      const grant = `GRANT ${what} TO ${account}`;
      const forms = [
        [grant],
        [grant, `REVOKE ${what} FROM ${account}`],
        [`${grant} WITH GRANT OPTION`, `SHOW GRANTS FOR ${account}`],
        [
          'CREATE ROLE IF NOT EXISTS reader',
          `GRANT ${what} TO reader`,
          `GRANT reader TO ${account}`,
          `SET DEFAULT ROLE ALL TO ${account}`,
        ],
        [grant, `RENAME USER ${account} TO ${account}@'10.%'`],
        [`ALTER USER ${account} ${at(attributes, chosen.column)}`],
        [`ALTER USER ${account} IDENTIFIED BY 'neu ü' RETAIN CURRENT PASSWORD`, grant],
        [`ALTER USER ${account} IDENTIFIED BY ''`],
        [grant, `DROP USER ${account}`],
        [
          `GRANT SELECT, SELECT (${column}) ON ${own} TO ${account}`,
          `REVOKE SELECT (${column}) ON ${own} FROM ${account}`,
        ],
      ];
      const create = `CREATE USER IF NOT EXISTS ${account} IDENTIFIED BY '${accountPassword}'`;
      return [words(create, chosen.attribute), ...at(forms, chosen.form)];
    },
  );
  return sent(writer);
}

const ownStatement: fc.Arbitrary<string> = sometimes(
  5,
  "ALTER USER USER() IDENTIFIED BY ''",
  `ALTER USER CURRENT_USER IDENTIFIED BY '' REPLACE '${accountPassword}'`,
);

/** Account statements. Then the account tries what it may read, or changes its password. */
export const accountStep: fc.Arbitrary<Step> = user.chain((name) =>
  fc
    .tuple(accountStatements(name), position, ownStatement)
    .map(([step, index, own]) => (catalog) => {
      if (catalog.length === 0) return [];
      const sql = `SELECT * FROM ${database}.${quoteName(at(catalog, index).name)}`;
      return [...step(catalog), { sql: own || sql, user: name }];
    }),
);
