import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import type { Page } from '../clients/web/browser.ts';
import { runMySqlClient } from '../support/mysql-client.ts';

/** An account at a read-write port on 127.0.0.1. */
export interface Account {
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

export interface Application {
  readonly name: string;
  /** Debian packages that are unpacked inside the namespace. */
  readonly packages: readonly string[];
  /** Debian packages that are installed on the machine. None of them has a daemon. */
  readonly debian: readonly string[];
  /** Follows the application's manual. Its servers run until the namespace ends. */
  install(administrator: Account): Promise<Installation>;
}

/** An application with a user logged in. A method rejects if that user would see an error. */
export interface Installation {
  /** Resolves when the application has confirmed that the text is stored. */
  write(text: string): Promise<void>;
  /** Whether the application finds the text. */
  has(text: string): Promise<boolean>;
  /** The database errors in the application's logs, which also have those that it hides. */
  loggedErrors(): readonly string[];
}

/** Runs the `mysql` client, which stops at the first error. */
export async function mysql(
  { port, user, password }: Account,
  words: readonly string[],
  files: { readonly input?: string } = {},
): Promise<void> {
  const login = ['--host=127.0.0.1', `--port=${port}`, `--user=${user}`, `--password=${password}`];
  const { status, output } = await runMySqlClient('mysql', [...login, ...words], files);
  assert.equal(status, 0, output);
}

/** Throws if the page shows an error. */
export function bodyOf({ html, problem }: Page): string {
  if (problem !== null) throw new Error(problem);
  return html;
}

export function matchingLines(log: string, pattern: RegExp): string[] {
  const text = existsSync(log) ? readFileSync(log, 'utf8') : '';
  return text.split('\n').filter((line) => pattern.test(line));
}
