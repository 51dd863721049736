/** The value of a backslash and this character in a string. Any other one stands for itself. */
export const stringEscapes: Readonly<Record<string, string>> = {
  0: '\0',
  b: '\b',
  n: '\n',
  r: '\r',
  t: '\t',
  Z: '\x1a',
  _: '\\_',
  '%': '\\%',
};
