import { InvalidArgumentError } from 'commander';

/** Parses the value of a command-line option. */
export function wholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('a whole number is needed');
  return Number(text);
}

/** Parses a port. The next port must be valid too. */
export function portNumber(text: string): number {
  const port = wholeNumber(text);
  if (port < 1 || port > 65_534) throw new InvalidArgumentError('1 to 65534');
  return port;
}
