/** A processor that a release has packages for. */
export interface Architecture {
  /** The value of `process.arch`, which npm uses too. */
  readonly node: string;
  /** Debian's name, which Docker uses too. */
  readonly debian: string;
  /** The name in `uname -m`, rpm and GCC. */
  readonly gnu: string;
}

export const architectures: readonly Architecture[] = [
  { node: 'x64', debian: 'amd64', gnu: 'x86_64' },
  { node: 'arm64', debian: 'arm64', gnu: 'aarch64' },
];

/** The compiler that builds for this architecture on this machine. */
export function compilerFor({ node, gnu }: Architecture, language: 'cc' | 'c++'): string {
  if (process.platform === 'linux' && node === process.arch) return language;
  return `${gnu}-linux-gnu-${language === 'cc' ? 'gcc' : 'g++'}`;
}
