/** A loaded page, and any error that it shows. */
export interface Page {
  readonly html: string;
  /** Null if the page shows no error. */
  readonly problem: string | null;
}

/** The error messages of PHP, WordPress and phpMyAdmin. */
const complaints: readonly RegExp[] = [
  /Error establishing a database connection/,
  /WordPress database error[^<]*/,
  /<b>(?:Fatal error|Warning|Notice|Deprecated)<\/b>:[^\n]*/,
  /<div class="alert alert-danger"[\s\S]{0,600}/,
  /<div id="login_error"[\s\S]{0,600}/,
];
/** Warnings that only a script shows, or only a browser without scripts. */
const hidden =
  /<noscript>[\s\S]*?<\/noscript>|<div class="hide" id="js-https-mismatch">[\s\S]*?<\/div>\s*<\/div>/g;
const redirectionsMax = 5;
const problemLengthMax = 300;
/** Longer than the proxy waits for a leader. */
const answerTimeoutMs = 60_000;

/** Cookies, forms and redirections: enough for pages that need no script. */
export class Browser {
  readonly #origin: string;
  readonly #cookies = new Map<string, string>();

  constructor(port: number, host = '127.0.0.1') {
    this.#origin = `http://${host}:${port}`;
  }

  get(path: string): Promise<Page> {
    return this.#ask(path, { method: 'GET' });
  }

  /** Submits a form. */
  post(path: string, fields: Readonly<Record<string, string>>): Promise<Page> {
    return this.#ask(path, { method: 'POST', body: new URLSearchParams(fields) });
  }

  async #ask(path: string, request: RequestInit): Promise<Page> {
    let url = new URL(path, this.#origin);
    let next = request;
    for (let count = 0; count <= redirectionsMax; count += 1) {
      const answer = await fetch(url, {
        ...next,
        headers: { cookie: [...this.#cookies].map((pair) => pair.join('=')).join('; ') },
        redirect: 'manual',
        signal: AbortSignal.timeout(answerTimeoutMs),
      });
      for (const line of answer.headers.getSetCookie()) this.#keep(line);
      const html = (await answer.text()).replaceAll(hidden, '');
      const location = answer.headers.get('location');
      if (location === null) return { html, problem: problemOn(answer.status, html) };
      url = new URL(location, url);
      next = { method: 'GET' };
    }
    throw new Error(`${path}: more than ${redirectionsMax} redirections`);
  }

  #keep(line: string): void {
    const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
    this.#cookies.set(name, value);
  }
}

function problemOn(status: number, html: string): string | null {
  const said = complaints.map((one) => one.exec(html)?.[0]).find((text) => text !== undefined);
  if (said === undefined && status < 400) return null;
  return `${status}: ${textOf(said ?? html).slice(0, problemLengthMax)}`;
}

/** Without tags, scripts and styles. */
export function textOf(html: string): string {
  return html
    .replaceAll(/<(script|style)\b[\s\S]*?<\/\1>/g, ' ')
    .replaceAll(/<[^>]*>/g, ' ')
    .replaceAll(/\s+/g, ' ')
    .trim();
}
