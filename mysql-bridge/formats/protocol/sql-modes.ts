/**
 * The modes that `ANSI` stands for (MySQL manual, "Combination SQL Modes"). Under `ANSI` itself,
 * MySQL omits the character set and row format from the definitions that it generates for the
 * binlog, as for CREATE TABLE … SELECT. Replicas would then use their defaults. So a server is
 * configured with these modes instead.
 */
export const ansiModes =
  'REAL_AS_FLOAT,PIPES_AS_CONCAT,ANSI_QUOTES,IGNORE_SPACE,ONLY_FULL_GROUP_BY';
