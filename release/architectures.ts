/** A processor that a release has packages for. */
export interface Architecture {
  /** The value of `process.arch`, which npm uses too. */
  readonly node: string;
  /** Debian's name, which Docker uses too. */
  readonly debian: string;
  /** The name in `uname -m`, rpm and GCC. */
  readonly gnu: string;
  /** `e_machine` in the header of a program. */
  readonly elfMachine: number;
}

export const architectures: readonly Architecture[] = [
  { node: 'x64', debian: 'amd64', gnu: 'x86_64', elfMachine: 62 },
  { node: 'arm64', debian: 'arm64', gnu: 'aarch64', elfMachine: 183 },
];

/** The C compiler that builds for this architecture on this machine. */
export function compilerFor({ node, gnu }: Architecture): string {
  return process.platform === 'linux' && node === process.arch ? 'cc' : `${gnu}-linux-gnu-gcc`;
}
