/** How the user runs `binraft` here: from a checkout, a local install of npm, or the PATH. */
export const ownCommand: string = commandOf(import.meta.url);

/** Tells the three apart by the program's path; npm-folders(5) defines npm's paths. Pure. */
export function commandOf(program: string): string {
  if (program.endsWith('.ts')) return 'npm run -s binraft --';
  return /(?<!\/lib)\/node_modules\/binraft\//.test(program) ? 'npx binraft' : 'binraft';
}

/** Replaces a leading `binraft` with `ownCommand`, and leaves other commands unchanged. */
export function asTyped(command: string): string {
  return command.replace(/^binraft(?= |$)/, ownCommand);
}
