/** Splits `user@host`, as MySQL writes it without quotes. Only the user name can contain an `@`. */
export function splitAccount(name: string): { readonly user: string; readonly host: string } {
  const at = name.lastIndexOf('@');
  return at < 0 ? { user: name, host: '' } : { user: name.slice(0, at), host: name.slice(at + 1) };
}
