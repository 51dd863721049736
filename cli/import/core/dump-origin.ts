import type { DumpPart } from './dump-reader.ts';
import type { FindingList } from './findings.ts';
import type { ParsedSql } from './parsed-sql.ts';

/** The header lines of mysqldump, phpMyAdmin and HeidiSQL; of Adminer; of Sequel Ace. */
const versionLine =
  /^(?:-- Server[ -]version:?\s+|-- Adminer \S+ (?:MySQL|MariaDB) |# Host: .*\(MySQL )(\d+\.\d+\.[\w.-]+)/i;

/**
 * Recognises the tool that wrote a file, and notices when the lines are missing that this tool
 * always writes last.
 */
export class DumpOrigin {
  /** The tools that were recognised so far. */
  readonly tools = new Set<string>();
  /** The version of the server that the current file was dumped from, if the file says it. */
  serverVersion: string | undefined;
  readonly #findings: FindingList;
  /** The current file has a header of mysqldump or mariadb-dump, and not yet the last line. */
  #isInDump = false;
  /** Without comments, mysqldump is known by two variables that it saves. */
  #savesSqlNotes = false;
  #savesCharacterSet = false;
  #isPhpMyAdmin = false;
  #isInTransaction = false;

  constructor(findings: FindingList) {
    this.#findings = findings;
  }

  get isInDump(): boolean {
    return this.#isInDump;
  }

  /** A program has written the current file. Only people leave a delimiter out, or cut a value. */
  get isOfTool(): boolean {
    const hasHeader = this.#isInDump || this.#isPhpMyAdmin || this.serverVersion !== undefined;
    return hasHeader || this.#savesCharacterSet;
  }

  read(part: DumpPart): void {
    if (part.kind === 'statement') this.#readStatement(part.sql);
    else if (part.kind === 'comment') this.#readComment(part.text, part.location);
    else if (part.kind === 'message') this.#readMessage(part.text, part.location);
    else if (part.kind === 'end') this.#readEnd(part.ending, part.location);
  }

  #readComment(text: string, location: string): void {
    this.serverVersion = versionLine.exec(text)?.[1] ?? this.serverVersion;
    const [, product] = /^-- (MySQL|MariaDB) dump \d/.exec(text) ?? [];
    if (product !== undefined) {
      if (this.#isInDump) this.#cutOff(location, 'the next dump begins before "Dump completed"');
      this.tools.add(product === 'MySQL' ? 'mysqldump' : 'mariadb-dump');
      this.#isInDump = true;
    } else if (text.startsWith('-- Dump completed')) this.#isInDump = false;
    else if (text.startsWith('-- phpMyAdmin SQL Dump')) this.#isPhpMyAdmin = true;
  }

  #readMessage(text: string, location: string): void {
    if (/got error|couldn't execute|error \d{4}/i.test(text))
      this.#findings.refuse(location, `the dump tool reported an error: ${text}`);
    else this.#findings.note(location, `skipped a message of the dump tool: ${text}`);
  }

  #readStatement(sql: ParsedSql): void {
    const verb = sql.word(0);
    if (verb === 'start' || verb === 'commit') this.#isInTransaction = verb === 'start';
    if (verb !== 'set') return;
    if (sql.word(2) === 'old_sql_notes') this.#savesSqlNotes = true;
    else if (sql.word(2) === 'saved_cs_client') this.#savesCharacterSet = true;
    else if (sql.word(1) === 'sql_notes') this.#savesSqlNotes = false;
  }

  #readEnd(ending: Extract<DumpPart, { kind: 'end' }>['ending'], location: string): void {
    if (this.#isInDump) this.#cutOff(location, 'the line "Dump completed" is missing');
    else if (ending === 'open') this.#cutOff(location, 'the file ends inside quotes or a comment');
    else if (this.#savesSqlNotes && this.#savesCharacterSet)
      this.#cutOff(location, 'the last statements of mysqldump are missing');
    else if (this.#isPhpMyAdmin && this.#isInTransaction)
      this.#cutOff(location, 'the final COMMIT of phpMyAdmin is missing');
    else if (ending === 'undelimited' && this.isOfTool)
      this.#cutOff(location, 'the last statement has no delimiter; if it is whole, add one');
    else if (ending === 'undelimited')
      this.#findings.note(location, 'the last statement has no delimiter; is the file complete?');
    this.#isInDump = false;
    this.#savesSqlNotes = false;
    this.#savesCharacterSet = false;
    this.#isPhpMyAdmin = false;
    this.serverVersion = undefined;
  }

  #cutOff(location: string, evidence: string): void {
    this.#findings.refuse(location, `the dump was cut off: ${evidence}`);
  }
}
