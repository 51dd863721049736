#!/bin/sh
# The command `binraft`: runs main with a Node that can. Every package brings one, whatever the machine has.
# A shell script, so that the program takes its place: signals and exit status are those of one process.
file=$(readlink -f "$0") || exit 1
package=${file%/cli/*}
main=$package/cli/main.ts
[ -e "$main" ] || main=$package/dist/cli/main.js

for node in "$package/node_modules/node/bin/node" "${package%/*}/node/bin/node" node; do
  version=$("$node" --version 2>/dev/null) || continue
  major=${version#v} major=${major%%.*}
  minor=${version#*.} minor=${minor%%.*}
  if [ "$major" -gt 24 ] || { [ "$major" -eq 24 ] && [ "$minor" -ge 12 ]; }; then
    exec "$node" "$main" "$@"
  fi
done

# Only the packages for hosts have this file.
if [ -e "$package/THIRD-PARTY-LICENSES" ]; then
  echo 'binraft: the Node of this package does not run here.' \
    "Use the package for $(uname -m), on a host with glibc 2.28 or newer and libstdc++." >&2
  exit 1
fi
echo "binraft: needs Node 24.12 or newer, this one is ${version:-missing}." \
  'npm brings one unless install scripts are switched off: `npm rebuild node`, or install one.' >&2
exit 1
