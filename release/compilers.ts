/** The C compiler for each value of `process.arch` that the package can have a library for. */
export const compilers: Readonly<Record<string, string>> = {
  x64: 'x86_64-linux-gnu-gcc',
  arm64: 'aarch64-linux-gnu-gcc',
  ...(process.platform === 'linux' && { [process.arch]: 'cc' }),
};
