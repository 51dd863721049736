/**
 * What the mode `ANSI` stands for (MySQL manual, "Combination SQL Modes"). Under the combination
 * itself MySQL leaves character set and row format out of each definition that it writes to the
 * binlog in words of its own, as it does for CREATE TABLE … SELECT: other nodes would
 * take their defaults. So a server's own default is given as these parts.
 */
export const ansiModes =
  'REAL_AS_FLOAT,PIPES_AS_CONCAT,ANSI_QUOTES,IGNORE_SPACE,ONLY_FULL_GROUP_BY';
