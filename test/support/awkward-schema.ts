import type { SourceSeries } from './source-server.ts';

// Definitions and values that a dump changes, or that versions print differently.

const numbers = [
  `CREATE TABLE numbers (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT DEFAULT 1234567, fm FLOAT(10,2),
     d DOUBLE DEFAULT 1e-7, dm DOUBLE(20,10), n DECIMAL(65,30), b BIT(64) DEFAULT b'101',
     z INT(5) ZEROFILL, t TINYINT(1), u BIGINT UNSIGNED, y YEAR) AUTO_INCREMENT = 900`,
  `INSERT INTO numbers VALUES
     (0, 1234567, 99999999.99, -1.7976931348623157e308, 0.1, 1 / 3, ~0, 7, 1, ~0, 0),
     (1, 3.4028234e38, 1234567.89, 5e-324, -1234567890.0123456789, -1, 0, 0, 0, 0, 2155),
     (2, -0e0, -0.01, -0e0, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`,
  `INSERT INTO numbers (f, fm, d, dm) SELECT (RAND(1) - 0.5) * POW(10, id % 70 - 35.0),
     (RAND(2) - 0.5) * POW(10, id % 9), (RAND(3) - 0.5) * POW(10, id % 60 - 30.0),
     (RAND(4) - 0.5) * POW(10, id % 11) FROM information_schema.collations`,
  `CREATE TABLE vacant (f FLOAT DEFAULT 1.0000001, g FLOAT NOT NULL DEFAULT 7654321,
     b VARBINARY(4) DEFAULT X'FF0027', v VARCHAR(4) DEFAULT '😀?')`,
];

const texts = [
  'CREATE TABLE names (v VARCHAR(9) PRIMARY KEY) COLLATE utf8mb4_general_ci',
  "INSERT INTO names VALUES ('bob '), ('ß')",
  `CREATE TABLE \`größe ?\` (l CHAR(5) DEFAULT 'ä''\\\\' COMMENT 'it''s\\nü', m TEXT CHARSET utf8mb4,
     o VARCHAR(9) CHARSET utf8, s VARCHAR(9) CHARSET cp932, w CHAR(3) CHARSET utf16,
     b BINARY(3) DEFAULT 'a', e ENUM('', '2', '1', 'ü') CHARSET utf8mb4, st SET('a', 'b'),
     FULLTEXT (m), KEY (o(3)) USING BTREE COMMENT 'k') CHARSET latin1 COMMENT 'ü' ROW_FORMAT = COMPACT`,
  `INSERT INTO \`größe ?\` VALUES (X'81FF', '😀''\\\\\\0', 'bob', X'ED40955C', '😀', X'00275C', 'none', 3),
     ('', '', '', '', '', '', '', ''), (NULL, NULL, NULL, NULL, NULL, NULL, '1', NULL)`,
];

const times = [
  `CREATE TABLE times (a TIMESTAMP, b TIMESTAMP, c TIMESTAMP(6) NULL DEFAULT '2020-01-01 00:00:00',
     d DATE NOT NULL DEFAULT '0000-00-00' PRIMARY KEY, e DATETIME(3), t TIME(6))`,
  `INSERT INTO times VALUES (0, 0, '2038-01-19 03:14:07.999999', 0, '2020-00-00', '-838:59:59'),
     (NOW(), NOW(), NULL, '2021-02-31', '9999-12-31 23:59:59.999', '-00:00:00.000001')`,
];

const documents = [
  `CREATE TABLE j (id INT PRIMARY KEY, v JSON, b BLOB, bits BIT(9), fixed BINARY(2), at TIMESTAMP NULL,
     name VARCHAR(20) AS (v ->> '$.name') STORED)`,
  `INSERT INTO j (id, v, b, bits, fixed, at) VALUES (1, NULL, X'FF00', 257, 'a', '2020-01-02 03:04:05')`,
  `UPDATE j SET v = JSON_OBJECT('name', 'ü😀', 'whole', 1e0, 'price', 1.5, 'a "b"', JSON_ARRAY(b, bits,
     fixed, at, X'FE', 1.50, DATE '2020-01-02', '2020-01-02', TIME '-01:02:03', CAST(1 AS UNSIGNED),
     2147483648, 4294967296, -0e0, NULL, TRUE, JSON_OBJECT('', 2.5e0, 'ü😀\\n*.\\\\', 2.5, '1', JSON_ARRAY())))`,
  "INSERT INTO j (id, v) VALUES (2, NULL), (3, 'null'), (4, '1.0'), (5, '\"\"')",
  'INSERT INTO j (id, v) SELECT id, JSON_ARRAY(d, f) FROM numbers WHERE id > 5',
  'CREATE TABLE shapes (g GEOMETRY NOT NULL, c GEOMETRYCOLLECTION, SPATIAL KEY (g))',
  "INSERT INTO shapes (g) VALUES (POINT(0.1, 1 / 3e0)), (ST_GeomFromText('POINT(10 20)', 4326))",
];

const structures = [
  `CREATE TABLE parts (id INT, made DATE, even INT AS (NOT id % 2), gap INT AS (made IS NULL OR id > -5),
     tag VARCHAR(20) AS (CONCAT('ü''', CAST(id AS CHAR))), PRIMARY KEY (id, made))
     PARTITION BY RANGE (YEAR(made)) SUBPARTITION BY HASH (MOD(id, 7)) SUBPARTITIONS 2
     (PARTITION early VALUES LESS THAN (2000), PARTITION late VALUES LESS THAN MAXVALUE)`,
  "INSERT INTO parts (id, made) VALUES (1, '1999-01-01'), (2, '2020-01-01')",
  `CREATE TABLE lists (c VARCHAR(3)) PARTITION BY LIST COLUMNS (c)
     (PARTITION p VALUES IN ('a', 'ü', NULL) COMMENT 'first')`,
  `CREATE TABLE children (n INT, v VARCHAR(9) COLLATE utf8mb4_general_ci,
     FOREIGN KEY (n) REFERENCES numbers (id) ON DELETE CASCADE ON UPDATE NO ACTION,
     FOREIGN KEY (v) REFERENCES names (v) ON DELETE RESTRICT)`,
  '/*!80400 SET restrict_fk_on_non_standard_key = OFF */',
  'CREATE TABLE loose (n INT, FOREIGN KEY (n) REFERENCES children (n))',
  `CREATE TABLE grouped (a INT, n INT AUTO_INCREMENT, PRIMARY KEY (a, n), KEY (n)) ENGINE = MyISAM ROW_FORMAT = FIXED`,
  'CREATE TABLE hashed (a INT, KEY (a) USING HASH) ENGINE = MEMORY',
];

const programs = [
  `CREATE FUNCTION known(x VARCHAR(9) CHARSET utf8mb4, y TEXT) RETURNS VARCHAR(30) READS SQL DATA
     BEGIN DECLARE z CHAR(9) CHARSET utf8mb4 DEFAULT x; /* ü;; */ RETURN COLLATION(z); END`,
  `CREATE VIEW inner_view AS SELECT v, 'ü' AS literal, CAST(1 AS CHAR) AS converted, known(v, v) AS k
     FROM names WHERE v IS NOT NULL AND NOT v REGEXP '^x'`,
  'CREATE SQL SECURITY INVOKER VIEW a_view AS SELECT COUNT(*) FROM (SELECT i.v FROM inner_view i) d',
  'CREATE TRIGGER a BEFORE INSERT ON children FOR EACH ROW SET NEW.n = NEW.n + 1',
  'CREATE TRIGGER b BEFORE INSERT ON children FOR EACH ROW PRECEDES a SET NEW.n = NEW.n * 2',
  "CREATE EVENT daily ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' COMMENT 'ü' DO DELETE FROM lists",
  "SET sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES,TRADITIONAL', NAMES latin1",
  `CREATE PROCEDURE "quoted"(n INT(3)) SELECT 'ü\\' || "v" FROM "names"`,
  'SET sql_mode = DEFAULT, NAMES utf8mb4',
  'ALTER DATABASE CHARACTER SET latin1',
  'CREATE FUNCTION one() RETURNS INT DETERMINISTIC RETURN 1',
];

const sinceMySql8 = [
  `CREATE TABLE modern (a INT CHECK (a > 2), hidden INT INVISIBLE DEFAULT 5, e TEXT DEFAULT (CONCAT('ü', a)),
     p POINT SRID 4326, v JSON, PRIMARY KEY (a DESC), KEY ((a + 2)) INVISIBLE,
     KEY ((CAST(v -> '$.a' AS UNSIGNED ARRAY))))`,
  'INSERT INTO modern (a, hidden) VALUES (3, 6)',
  'SET sql_generate_invisible_primary_key = ON',
  'CREATE TABLE keyed (a INT)',
  'SET sql_generate_invisible_primary_key = OFF',
  'INSERT INTO keyed VALUES (1), (1)',
];

export function awkwardSchema(series: SourceSeries, name = 'odd'): readonly string[] {
  return [
    "SET NAMES utf8mb4, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+05:30'",
    `CREATE DATABASE ${name} CHARSET utf8mb4`,
    `USE ${name}`,
    `CREATE TABLESPACE ${name} ADD DATAFILE '${name}.ibd'`,
    ...[name, 'innodb_system'].map(
      (one, at) => `CREATE TABLE shared${at} (a INT, KEY (a)) TABLESPACE ${one}`,
    ),
    ...[
      numbers,
      texts,
      times,
      documents,
      structures,
      series === '5.7' ? [] : sinceMySql8,
      programs,
    ].flat(),
  ];
}
