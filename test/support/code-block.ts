import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

/** The first block of code on a page of the manual that contains this text. */
export function codeBlock(page: string, text: string): string {
  const markdown = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  const blocks = markdown
    .matchAll(/^( *)```\w*(\n.*?)```/gms)
    .map(([, indent, code = '']) => code.replaceAll(`\n${indent}`, '\n').trim());
  return blocks.find((code) => code.includes(text)) ?? assert.fail(`${page} lacks ${text}`);
}
