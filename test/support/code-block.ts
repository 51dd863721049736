import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

/** All blocks of code on a page of the manual. */
export function codeBlocks(page: string): string[] {
  const markdown = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  return markdown
    .matchAll(/^( *)```\w*(\n.*?)```/gms)
    .map(([, indent, code = '']) => code.replaceAll(`\n${indent}`, '\n').trim())
    .toArray();
}

/** The first one that contains this text. */
export function codeBlock(page: string, text: string): string {
  const blocks = codeBlocks(page);
  return blocks.find((code) => code.includes(text)) ?? assert.fail(`${page} lacks ${text}`);
}
