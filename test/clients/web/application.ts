import type { Login } from '../session.ts';
import type { Browser, Page } from './browser.ts';

/** A PHP application, which the test uses through its web pages. */
export interface WebApplication {
  readonly name: string;
  /** Debian packages to install; the first one has the version if nothing is unpacked. */
  readonly debian: readonly string[];
  /**
   * Debian packages that are unpacked instead, as their installation would bring a web server that
   * starts at once. The first one has the version.
   */
  readonly unpacked: readonly string[];
  /** Configures the unpacked packages, and returns the document root. */
  configure(directory: string, login: Login): string;
  install(browser: Browser): Promise<Page>;
  logIn(browser: Browser, login: Login): Promise<Page>;
  /** Stores a text, and returns the confirmation page. */
  write(browser: Browser, text: string): Promise<Page>;
  /** Returns an ordinary page that includes the newest texts. */
  read(browser: Browser): Promise<Page>;
  /** Returns a page with at least the newest hundred texts. */
  list(browser: Browser): Promise<Page>;
}
