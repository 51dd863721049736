import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** A link from a Markdown page to a local file. Both paths are absolute. */
export interface PageLink {
  readonly page: string;
  readonly file: string;
  readonly anchor: string | undefined;
}

export function linksOf(page: string): readonly PageLink[] {
  const text = withoutCodeBlocks(page).replaceAll(/`[^`\n]*`/g, 'code');
  return [...text.matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)].map(([, target = '']) => {
    const [path = '', anchor] = target.split('#');
    return { page, file: path === '' ? page : join(dirname(page), path), anchor };
  });
}

export function isBroken({ file, anchor }: PageLink): boolean {
  return !existsSync(file) || (anchor !== undefined && !anchorsOf(file).includes(anchor));
}

function withoutCodeBlocks(page: string): string {
  return readFileSync(page, 'utf8').replaceAll(/^ *```[\s\S]*?^ *```/gm, '');
}

/** The anchors that GitHub generates for a page's headings. */
function anchorsOf(page: string): string[] {
  const headings = withoutCodeBlocks(page).matchAll(/^#+ (.*)$/gm);
  return [...headings].map(([, heading = '']) =>
    heading
      .trim()
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  );
}
