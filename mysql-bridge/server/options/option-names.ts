/** Words in front of an option's name that change how MySQL reads the option. */
const modifiers = /^(?:(?:loose|enable|disable|maximum)_)+/;

/** The name with its modifiers, in one spelling: lower case, underscores and today's terms. */
export function spelledName(name: string): string {
  return name
    .trim()
    .toLowerCase()
    .replaceAll('-', '_')
    .replace(/^_+/, '')
    .replaceAll('slave', 'replica');
}

/** The name of the setting that an option is about. */
export function plainName(name: string): string {
  return spelledName(name).replace(modifiers, '');
}

/** The user's own options by their plain names. */
export function chosenOptions(
  extraOptions: Readonly<Record<string, string | number | boolean>>,
): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(extraOptions).map(([name, value]) => [plainName(name), String(value)]),
  );
}

/** Whether the server stores and compares the names of tables in lower case. */
export function hasLowerCaseNames(extraOptions: Parameters<typeof chosenOptions>[0]): boolean {
  return (chosenOptions(extraOptions).get('lower_case_table_names') ?? '0') !== '0';
}

/** MySQL reads a switch without a value as ON, and a value that it does not know as OFF. */
export function isSwitchedOn(value: string): boolean {
  return /^(?:on|true|1|)$/i.test(value.trim());
}
