import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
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

/** These start most often, so each has a bundle with only the functions that it can reach. */
const ownBundles: Readonly<Record<string, string>> = { node: 'node.ts', status: 'admin.ts' };
const dispatcher = `const name = process.argv[2];
await import(${JSON.stringify(Object.keys(ownBundles))}.includes(name) ? \`./main-\${name}.js\` : './main-any.js');
`;

/** Importing one of these does nothing that other modules need, so an unused import can go. */
const selfContained =
  /\.ts$|\/node_modules\/(?:mysql2\/(?:index|promise)\.js|iconv-lite\/lib\/index\.js|@peculiar\/.*\/index\.js)$/;

/**
 * Writes each program to the path that its source has, and what they load lazily to `parts/`.
 * Returns the directories of the libraries whose code they contain.
 */
export async function bundlePrograms(directory: string): Promise<ReadonlySet<string>> {
  const programs = new Set<string>();
  const modules: string[] = [];
  const bundle = async (name: string, source: string, ...more: Plugin[]): Promise<void> => {
    const { output } = await build({
      cwd: checkout,
      input: { [name]: `${source}.ts` },
      platform: 'node',
      external,
      // A program awaits its run at the top level, so a part that imported it would never load.
      preserveEntrySignatures: 'strict',
      plugins: [...more, sourcePaths(programs)],
      output: {
        dir: directory,
        // With the hash, a process whose package was replaced fails instead of mixing two versions.
        chunkFileNames: 'parts/[name]-[hash].js',
        keepNames: true,
        minifyInternalExports: false,
        comments: { legal: true, annotation: false, jsdoc: false },
      },
    });
    modules.push(...output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : [])));
  };
  await bundle(`${main}-any`, main);
  for (const [command, file] of Object.entries(ownBundles))
    await bundle(`${main}-${command}`, main, onlyCommandsOf(file));
  await writeFile(join(directory, `${main}.js`), dispatcher);
  for (const program of programs) if (program !== main) await bundle(program, program);
  return new Set(modules.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []));
}

/** The browser gets the libraries of the page from the node, through an import map. */
export async function bundlePage(source: string, directory: string): Promise<void> {
  const output = { dir: directory, keepNames: true };
  await build({ cwd: checkout, input: source, external, output });
}

/** Takes the other files of commands out of the list, because this bundle never loads them. */
function onlyCommandsOf(file: string): Plugin {
  const others = new RegExp(`import\\('\\./commands/(?!${RegExp.escape(file)}').+?'\\)`, 'g');
  return {
    name: 'only-commands',
    transform: (code, id) =>
      id.endsWith('/cli/command-list.ts') ? code.replaceAll(others, 'Promise.reject()') : null,
  };
}

/**
 * Gives each of our modules the `import.meta` that it would have as a file of its own, and adds
 * each program that it names with `programPath` to `programs`.
 */
function sourcePaths(programs: Set<string>): Plugin {
  return {
    name: 'source-paths',
    transform(code, id) {
      if (id.startsWith('\0')) return null;
      const path = relative(checkout, id);
      const effects = selfContained.test(id) ? { moduleSideEffects: false } : {};
      if (!id.endsWith('.ts')) {
        assert(!ownPath.test(code), `${path} needs its own path, so it must be in dependencies`);
        return effects;
      }
      assert(!/^import '/m.test(code), `${path} has an import without names, which would be lost`);
      for (const [, named = ''] of code.matchAll(/programPath\(\s*import\.meta\.url,\s*'(.+?)'/g))
        programs.add(join(dirname(path), named));
      const metas = /\bimport\.meta\.(\w+)/g;
      return { ...effects, code: code.replaceAll(metas, (_, field) => metaOf(path, field)) };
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
