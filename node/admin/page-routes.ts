import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import type { FastifyReply } from 'fastify';
import { scaledDeadline } from '../../base/deadline.ts';
import type { Handler } from './route.ts';

// Serves the files of the web page in `page/`. They hold no data: the page asks the JSON routes.

const pageDirectory = new URL('page/', import.meta.url);
/** A checkout has the page as TypeScript. The package has it compiled, like this file. */
const scriptExtension = import.meta.url.endsWith('.ts') ? 'ts' : 'js';

/** The files that come from other packages. */
const libraries = new Map([
  ['preact.js', 'preact'],
  ['preact-hooks.js', 'preact/hooks'],
  ['uplot.js', 'uplot/dist/uPlot.esm.js'],
  ['uplot.css', 'uplot/dist/uPlot.min.css'],
]);

const importMap = JSON.stringify({
  imports: {
    preact: './page/preact.js',
    'preact/hooks': './page/preact-hooks.js',
    uplot: './page/uplot.js',
  },
});

/** Only files of this node run or load, no text can become HTML, and no site may frame the page. */
const contentSecurityPolicy = [
  "default-src 'none'",
  `script-src 'self' 'sha256-${createHash('sha256').update(importMap).digest('base64')}'`,
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');

const contentTypes: Readonly<Record<string, string>> = {
  css: 'text/css; charset=utf-8',
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
  ts: 'text/javascript; charset=utf-8',
};

/** Addresses are relative, so that the page also works below a path of a reverse proxy. */
const html = `<!doctype html>
<html lang="en" data-deadline-scale="${scaledDeadline(1)}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>binraft</title>
<link rel="icon" href="page/icon.svg">
<link rel="stylesheet" href="page/uplot.css">
<link rel="stylesheet" href="page/base.css">
<link rel="stylesheet" href="page/state.css">
<link rel="stylesheet" href="page/activity.css">
<script type="importmap">${importMap}</script>
<script type="module" src="page/main.${scriptExtension}"></script>
</head>
<body><noscript>This page needs JavaScript. <code>binraft status</code> shows the same.</noscript></body>
</html>
`;

/** `GET /`. */
export function pageRoute(): Handler {
  return (_request, reply) => send(reply, 'html', html);
}

/** `GET /page/FILE`. Files are kept in memory, so the page still loads when the disk fails. */
export function pageFileRoute(): Handler {
  const loaded = new Map<string, string>();
  return async (request, reply) => {
    const { file } = request.params as { readonly file: string };
    const [, extension] = /^[a-z-]+\.(css|js|svg|ts)$/.exec(file) ?? [];
    const text = extension && (loaded.get(file) ?? (await load(file)));
    if (!extension || !text) return reply.callNotFound();
    loaded.set(file, text);
    return send(reply, extension, text);
  };
}

/** Null if there is no such file. */
async function load(file: string): Promise<string | null> {
  const library = libraries.get(file);
  const url = new URL(library === undefined ? file : import.meta.resolve(library), pageDirectory);
  const text = await readFile(url, 'utf8').catch(() => null);
  return text !== null && file.endsWith('.ts') ? stripTypeScriptTypes(text) : text;
}

function send(reply: FastifyReply, extension: string, text: string): FastifyReply {
  return reply
    .headers({
      'content-type': contentTypes[extension],
      'content-security-policy': contentSecurityPolicy,
      'x-content-type-options': 'nosniff',
      'referrer-policy': 'no-referrer',
      'cross-origin-opener-policy': 'same-origin',
      'cache-control': 'no-cache',
    })
    .send(text);
}
