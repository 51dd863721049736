#!/bin/sh
# The command `binraft`: runs main with a Node that can. Every package brings one, whatever the machine has.
# A shell script, so that the program takes its place: signals and exit status are those of one process.
file=$(readlink -f "$0") || exit 1
package=${file%/cli/*}
main=$package/cli/main.ts
[ -e "$main" ] || main=$package/dist/cli/main.js

lacks_library=false
for node in "$package/node_modules/node/bin/node" "${package%/*}/node/bin/node" node; do
  if ! version=$("$node" --version 2>/dev/null); then
    case $("$node" --version 2>&1) in *libatomic*) lacks_library=true ;; esac
    continue
  fi
  major=${version#v} major=${major%%.*}
  minor=${version#*.} minor=${minor%%.*}
  if [ "$major" -gt 26 ] || { [ "$major" -eq 26 ] && [ "$minor" -ge 6 ]; }; then
    exec "$node" "$main" "$@"
  fi
done

if "$lacks_library"; then
  echo 'binraft: Node.js needs the library libatomic, which this host lacks.' \
    'Install it with `apt-get install libatomic1` or `dnf install libatomic`.' >&2
  exit 1
fi
# Only the packages for hosts have this file.
if [ -e "$package/THIRD-PARTY-LICENSES" ]; then
  echo 'binraft: the Node of this package does not run here.' \
    "Use the package for $(uname -m), on a host with glibc 2.28 or newer and libstdc++." >&2
  exit 1
fi
echo "binraft: needs Node 26.6 or newer, this one is ${version:-missing}." \
  'npm brings one unless install scripts are switched off: `npm rebuild node`, or install one.' >&2
exit 1
