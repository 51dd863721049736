/** How the user runs `binraft` here: from a checkout, a global install, or a local install. */
export const ownCommand: string = commandOf(import.meta.url);

/** Tells the three apart by the program's path; npm-folders(5) defines the global one. Pure. */
export function commandOf(program: string): string {
  if (program.endsWith('.ts')) return 'npm run -s binraft --';
  return program.includes('/lib/node_modules/binraft/') ? 'binraft' : 'npx binraft';
}

/** Replaces a leading `binraft` with `ownCommand`, and leaves other commands unchanged. */
export function asTyped(command: string): string {
  return command.replace(/^binraft(?= |$)/, ownCommand);
}
