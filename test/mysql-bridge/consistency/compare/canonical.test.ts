import { expect, test } from 'vitest';
import { canonicalDefinition } from '../../../../mysql-bridge/consistency/compare/core/canonical-definition.ts';
import type { DefinitionDigests } from '../../../../mysql-bridge/consistency/compare/core/match-definitions.ts';
import { matchDefinitions } from '../../../../mysql-bridge/consistency/compare/core/match-definitions.ts';

const templates = {
  table: 't\nCREATE TABLE `t` (\n  #\n)',
  view: 'v\nCREATE VIEW `v` AS #',
  function: 'f\nCREATE FUNCTION `f`() RETURNS #',
  account: 'GRANT # TO `u`@`%`',
} as const;

function printed(
  kind: keyof typeof templates,
  part: string,
  mysqlVersion: string,
): DefinitionDigests {
  const { text, outline, unprintable } = canonicalDefinition(
    kind,
    templates[kind].replace('#', part),
  );
  return {
    digest: part,
    canonical: { text, outline, unprintable: unprintable.join(), mysqlVersion },
  };
}

function outcomeOf(...all: readonly (DefinitionDigests | undefined)[]): string {
  const { texts, doubt } = matchDefinitions(all);
  if (new Set(texts).size === 1) return 'equal';
  return doubt === null ? 'different' : 'unknown';
}

test.for([
  ['equal', 'table', "`a` binary(2) DEFAULT '??'", '`a` binary(2) DEFAULT 0xFF80'],
  ['equal', 'table', "CHECK ((v > _utf8mb4'2020'))", "CHECK ((`v` > _latin1'2020'))"],
  ['equal', 'table', "`p` point NOT NULL DEFAULT ''", '`p` point NOT NULL'],
  ['equal', 'table', "`j` json NOT NULL DEFAULT 'null',", '`j` json NOT NULL,'],
  ['equal', 'table', '`j` json NOT NULL,', "`j` json NOT NULL /*  DEFAULT 'null' */ ,"],
  ['equal', 'view', 'select concat(convert(`a` using utf8),`b`)', 'select concat(`a`,`b`)'],
  ['equal', 'view', 'select exists(select 1) is false', 'select (not exists(select 1))'],
  [
    'equal',
    'view',
    'select 1 union select 2 union all select 3',
    '(select 1 union select 2) union all select 3',
  ],
  ['equal', 'view', 'with rollup order by `d`.`t`.`a`', 'with rollup order by `a`'],
  ['equal', 'function', 'text COLLATE utf8_bin\nutf8', 'text COLLATE utf8mb3_bin\nutf8mb3'],
  ['equal', 'account', 'SET_USER_ID ON *.*', 'ALLOW_NONEXISTENT_DEFINER,SET_ANY_DEFINER ON *.*'],
  ['equal', 'account', 'CREATE USER ON *.*', 'CREATE USER, CREATE ROLE, DROP ROLE ON *.*'],
  ['equal', 'account', "PROXY ON 'o\\'b'@'%'", "PROXY ON `o'b`@`%`"],
  ['different', 'table', '`a` int', '`a` bigint'],
  ['different', 'table', 'CHECK ((`v` > 1))', 'CHECK ((`v` > 2))'],
  ['different', 'view', 'select `a`', 'select `b`'],
  ['different', 'function', 'int RETURN 1 + 2', 'int RETURN 1 - 2'],
  ['different', 'account', 'SELECT ON *.*', 'SELECT, DELETE ON *.*'],
  ['different', 'account', 'SELECT ON `a`.*', 'SELECT ON `b`.*'],
  ['unknown', 'view', 'select ceil(`a`)', 'select ceiling(`a`)'],
  ['unknown', 'table', 'CHECK ((`v` > 1))', 'CHECK ((1 < `v`))'],
  ['unknown', 'account', 'SELECT ON *.*', 'SELECT,FLUSH_PRIVILEGES ON *.*'],
] as const)(
  'between MySQL versions the outcome is %s: %s, %s and %s',
  ([outcome, kind, old, newer]) => {
    expect(outcomeOf(printed(kind, old, '8.0.26'), printed(kind, newer, '9.7.4'))).toBe(outcome);
  },
);

test('a difference between two servers of one MySQL version is certain', () => {
  const view = (name: string, version: string): DefinitionDigests =>
    printed('view', `select ${name}(\`a\`)`, version);
  expect(outcomeOf(view('min', '8.4.2'), view('max', '8.4.2'), view('max', '9.7.4'))).toBe(
    'different',
  );
});
