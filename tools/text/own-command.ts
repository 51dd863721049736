/** `binraft` as one types it in a checkout, installed for the whole machine, or in a folder. */
export const ownCommand: string = commandOf(import.meta.url);

/** Where npm keeps what is installed with `--global` (npm-folders). Pure. */
export function commandOf(program: string): string {
  if (program.endsWith('.ts')) return 'npm run -s binraft --';
  return program.includes('/lib/node_modules/binraft/') ? 'binraft' : 'npx binraft';
}

/** A command that begins with `binraft`, as one types it here; any other as it is. */
export function asTyped(command: string): string {
  return command.replace(/^binraft(?= |$)/, ownCommand);
}
