import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { build, type Plugin } from 'rolldown';
import { assert } from '../base/assert.ts';

// Joins the source and most libraries into few files, which Node loads several times as fast.

const checkout = dirname(import.meta.dirname);
const main = 'cli/main';
/** Stands for the way from an output file to the output directory, until that file is known. */
const outputRoot = '@OUTPUT_ROOT@';

/** The dependencies load files by their own paths, or are large and seldom needed. */
const { dependencies } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
const external = Object.keys(dependencies).map(
  (name) => new RegExp(`^${RegExp.escape(name)}(/|$)`),
);

/** A line of code, not of a comment, that asks where its file is. */
const ownPath = /^(?!\s*(?:\/?\*|\/\/)).*\b(?:__dirname|__filename|import\.meta)\b/m;

/**
 * Writes each program to the path that its source has, and the shared code to `parts/`. Returns the
 * directories of the libraries whose code they contain.
 */
export async function bundlePrograms(directory: string): Promise<ReadonlySet<string>> {
  const { output } = await build({
    cwd: checkout,
    input: { [main]: `${main}.ts` },
    platform: 'node',
    external,
    // A program awaits its whole run at the top level, so a part that imported it would never load.
    preserveEntrySignatures: 'strict',
    plugins: [sourcePaths()],
    output: {
      dir: directory,
      // With the hash, a process whose package was replaced fails instead of mixing two versions.
      chunkFileNames: 'parts/[name]-[hash].js',
      keepNames: true,
      minifyInternalExports: false,
    },
  });
  const modules = output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
  return new Set(modules.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []));
}

/** The browser gets the libraries of the page from the node, through an import map. */
export async function bundlePage(source: string, directory: string): Promise<void> {
  const output = { dir: directory, keepNames: true };
  await build({ cwd: checkout, input: source, external, output });
}

/**
 * Gives each of our modules the `import.meta` that it would have as a file of its own, and bundles
 * each program that it names with `programPath`.
 */
function sourcePaths(): Plugin {
  const programs = new Set([main]);
  return {
    name: 'source-paths',
    transform(code, id) {
      const path = relative(checkout, id);
      if (id.startsWith('\0')) return null;
      if (!id.endsWith('.ts')) {
        assert(
          !ownPath.test(code),
          `${path} needs its own path, so its library must be in dependencies`,
        );
        return null;
      }
      for (const [, named = ''] of code.matchAll(/programPath\(\s*import\.meta\.url,\s*'(.+?)'/g)) {
        const program = join(dirname(path), named);
        if (programs.has(program)) continue;
        programs.add(program);
        const source = join(checkout, `${program}.ts`);
        this.emitFile({ type: 'chunk', id: source, fileName: `${program}.js` });
      }
      return code.replaceAll(/\bimport\.meta\.(\w+)/g, (_, field) => metaOf(path, field));
    },
    renderChunk: (code, { fileName }) =>
      code.replaceAll(outputRoot, relative(dirname(fileName), '.')),
  };
}

function metaOf(path: string, field: string): string {
  const file = `${outputRoot}/${path.replace(/\.ts$/, '.js')}`;
  const expressions: Readonly<Record<string, string>> = {
    url: `new URL('${file}', import.meta.url).href`,
    dirname: `(import.meta.dirname + '/${dirname(file)}')`,
    resolve: 'import.meta.resolve',
  };
  const expression = expressions[field];
  assert(expression !== undefined, `${path} uses import.meta.${field}, which a bundle lacks`);
  return expression;
}
