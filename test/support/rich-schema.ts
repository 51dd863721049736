// A schema with every kind of object, and a value of every type. It works from MySQL 8.0 on.

/** The name, the definition and a value of each column of the table `typed`. */
export const typedColumns: readonly (readonly [string, string, string])[] = [
  ['flag', 'BOOLEAN NOT NULL DEFAULT TRUE', '0'],
  ['padded', 'INT(5) ZEROFILL', '7'],
  ['big', 'BIGINT UNSIGNED NOT NULL', '4000000000'],
  ['price', 'DECIMAL(12, 3) DEFAULT 1.5', '-0.001'],
  ['single', 'FLOAT DEFAULT 0.1', '1234567.875'],
  ['rounded', 'FLOAT(7, 2)', '1.1'],
  ['tiny', 'DOUBLE NOT NULL', '1.2345678901234567e-15'],
  ['bits', "BIT(9) NOT NULL DEFAULT b'101'", '300'],
  ['code', "CHAR(3) CHARACTER SET latin1 NOT NULL DEFAULT 'é'", "'ä'"],
  ['legacy', "VARCHAR(9) CHARACTER SET utf8 COLLATE utf8_bin DEFAULT 'utf8'", "'ü'"],
  ['title', "VARCHAR(20) NOT NULL COMMENT 'Why? It''s DEFAULT NULL'", "'👍'"],
  ['wide', "VARCHAR(5) CHARACTER SET utf16 DEFAULT 'x'", "'ß'"],
  ['token', "BINARY(4) DEFAULT 'ab'", "X'00ff'"],
  ['bytes', 'VARBINARY(9) NOT NULL', "X'80'"],
  ['body', "TEXT DEFAULT ('none')", "'text'"],
  ['image', 'MEDIUMBLOB NOT NULL', "X'fe00'"],
  ['size', "ENUM('s', 'm)', 'it''s') NOT NULL", "'m)'"],
  ['tags', "SET('a', 'b') DEFAULT 'a,b'", "'b'"],
  ['born', 'DATE NOT NULL', "'2026-01-02'"],
  ['lasts', "TIME(3) DEFAULT '01:00'", "'-100:02:03.5'"],
  ['made', 'DATETIME(6) NOT NULL DEFAULT NOW(6) ON UPDATE NOW(6)', "'2026-01-02 03:04:05.06'"],
  ['seen', 'TIMESTAMP(2) NULL', "'2026-01-02 03:04:05.06'"],
  ['since', "TIMESTAMP NOT NULL DEFAULT '2020-01-01'", "'2026-01-02'"],
  ['vintage', 'YEAR', '2026'],
  [
    'details',
    'JSON',
    "JSON_OBJECT('a', 1e20, 'b', 1.50, 'c', DATE '2026-01-02', 'd', X'ff', 'e', 'é\\n')",
  ],
  ['place', 'POINT NOT NULL SRID 0', 'POINT(1, 2)'],
];

const tables: readonly string[] = [
  `CREATE TABLE typed (id INT AUTO_INCREMENT PRIMARY KEY,
    ${typedColumns.map(([name, type]) => `${name} ${type}`).join()},
    FULLTEXT (title), SPATIAL (place), KEY (body(5), born DESC) COMMENT 'prefix' INVISIBLE)`,
  `INSERT INTO typed VALUES (1, ${typedColumns.map(([, , value]) => value).join()})`,
  'CREATE TABLE parent (id INT PRIMARY KEY, name VARCHAR(20) UNIQUE) CHARSET utf8',
  `CREATE TABLE child (id INT AUTO_INCREMENT PRIMARY KEY, parent INT, FOREIGN KEY (parent)
    REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE) COLLATE utf8_unicode_ci`,
  `CREATE TABLE toy (id INT AUTO_INCREMENT PRIMARY KEY, child INT, FOREIGN KEY (child)
    REFERENCES child (id) ON DELETE SET NULL ON UPDATE RESTRICT) ROW_FORMAT = COMPRESSED`,
  `CREATE TABLE computed (id INT PRIMARY KEY, doc JSON, name VARCHAR(20) COMMENT 'who?',
    hidden INT INVISIBLE, due DATE DEFAULT (CURRENT_DATE + INTERVAL 1 DAY),
    uuid BINARY(16) DEFAULT (UUID_TO_BIN(UUID())), kind VARCHAR(9) AS (doc->>'$.kind') STORED,
    loud VARCHAR(30) AS (CONCAT(UPPER(CONVERT(name USING utf8)), _utf8'!')),
    KEY ((LOWER(name))), KEY ((CAST(doc->'$.ids' AS UNSIGNED ARRAY))),
    CHECK (id BETWEEN -1 AND 99 AND name NOT LIKE N'x%' AND name REGEXP '^a'),
    CHECK (id NOT IN (5, 6) OR NOT hidden) NOT ENFORCED)`,
  `INSERT INTO computed (id, doc, name) VALUES (1, '{"kind": "k", "ids": [1]}', 'anna')`,
  `CREATE TABLE yearly (day DATE, n INT) STATS_PERSISTENT = 1 PARTITION BY RANGE (YEAR(day))
    SUBPARTITION BY KEY (n) SUBPARTITIONS 2
    (PARTITION old VALUES LESS THAN (2020), PARTITION \`manual\` VALUES LESS THAN MAXVALUE)`,
  `CREATE TABLE regional (region CHAR(2), \`parallel\` INT) CHARSET utf8 PARTITION BY LIST COLUMNS (region, \`parallel\`)
    (PARTITION west VALUES IN (('fr', 1), ('é', 2)))`,
];

const programs: readonly string[] = [
  `CREATE VIEW families AS SELECT p.name, COUNT(*), GROUP_CONCAT(DISTINCT c.id ORDER BY c.id) ids
    FROM parent p LEFT JOIN child c ON c.parent = p.id GROUP BY p.name WITH ROLLUP`,
  `CREATE VIEW ranked AS WITH r AS (SELECT id, RANK() OVER (ORDER BY name) place FROM parent)
    SELECT * FROM r WHERE id IN (SELECT parent FROM child) AND NOT EXISTS (SELECT 1 FROM toy)`,
  `CREATE VIEW united AS (SELECT id FROM parent ORDER BY id LIMIT 3) UNION ALL
    (SELECT id FROM child) UNION SELECT 1 ORDER BY 1`,
  `CREATE SQL SECURITY INVOKER VIEW named AS SELECT id, CAST(name AS CHAR CHARSET utf8) name
    FROM parent WHERE name COLLATE utf8_bin <> _utf8'x' WITH CHECK OPTION`,
  `CREATE VIEW converted AS SELECT born > '2020-01-01' a, made = born b, CONCAT(code, legacy, title) c,
    -price d, IF(flag, N'y', 'n') e, id > ALL (SELECT id FROM toy) f, BINARY title g,
    CASE size WHEN 's' THEN 1 END h, JSON_VALUE(details, '$.a') i FROM typed`,
  `CREATE VIEW unpacked AS SELECT j.* FROM computed,
    JSON_TABLE(doc, '$.ids[*]' COLUMNS (n INT PATH '$', t VARCHAR(9) PATH '$')) j`,
  'SET NAMES utf8',
  "CREATE VIEW nested AS SELECT name, 'é' accent FROM named",
  `CREATE FUNCTION greet (who VARCHAR(9) CHARSET utf8) RETURNS VARCHAR(20) CHARSET utf8
    COLLATE utf8_bin DETERMINISTIC COMMENT 'utf8' RETURN CONCAT('Hello ', who)`,
  `CREATE PROCEDURE churn (n INT) BEGIN
    INSERT INTO parent VALUES (n, n);
    INSERT INTO child (parent) VALUES (n), (n);
    UPDATE parent SET id = -n WHERE id = n;
    DELETE FROM parent WHERE id = -n AND n % 2;
  END`,
  'CREATE TRIGGER gift AFTER INSERT ON child FOR EACH ROW INSERT INTO toy (child) VALUES (NEW.id)',
  "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM yearly",
  'SET NAMES utf8mb4',
];

/** Creates the schema, and leaves it as the session's default. */
export function richSchema(name: string): readonly string[] {
  return [
    `CREATE DATABASE ${name} CHARSET utf8mb4`,
    `USE ${name}`,
    ...tables,
    ...programs,
    `CREATE DATABASE ${name}_utf8 COLLATE utf8_bin`,
  ];
}

/** Accounts and a role for that schema. A cluster's administrator may create them. */
export function richAccounts(name: string): readonly string[] {
  return [
    `CREATE ROLE ${name}_reader`,
    `GRANT SELECT, SHOW VIEW ON ${name}.* TO ${name}_reader`,
    `CREATE USER ${name}_clerk IDENTIFIED BY 'secret' DEFAULT ROLE ${name}_reader REQUIRE SSL
      WITH MAX_USER_CONNECTIONS 5 PASSWORD HISTORY 2 FAILED_LOGIN_ATTEMPTS 3 COMMENT 'clerk'`,
    `GRANT UPDATE (name, id), INSERT ON ${name}.parent TO ${name}_clerk`,
    `GRANT EXECUTE ON PROCEDURE ${name}.churn TO ${name}_clerk`,
    `CREATE USER ${name}_owner ACCOUNT LOCK`,
    `GRANT ALL ON ${name}.* TO ${name}_owner WITH GRANT OPTION`,
    `GRANT CREATE, DROP, CREATE USER, SHOW_ROUTINE ON *.* TO ${name}_owner`,
  ];
}
