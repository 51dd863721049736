#!/bin/sh
# The command `binraft`: runs main with the Node of this package, or else with one on the PATH.
# A shell script, so that the program takes its place: signals and exit status are those of one process.
file=$(readlink -f "$0") || exit 1
package=${file%/cli/*}
main=$package/dist/cli/main.js
if [ -e "$package/cli/main.ts" ]; then
  main=$package/cli/main.ts
  # A checkout is not bundled. This spares it the compilation of a thousand files at each start.
  export NODE_COMPILE_CACHE="${NODE_COMPILE_CACHE:-$package/build/compile-cache}"
fi

minor_min=6
lacks_library=false
found='there is none on the PATH'
# `binraft-node` is a link that an operator makes if `node` is another version, or is not on the PATH of systemd.
for node in "$package/runtime/bin/node" binraft-node node; do
  command -v "$node" > /dev/null || continue
  if ! version=$("$node" --version 2>/dev/null); then
    case $("$node" --version 2>&1) in *libatomic*) lacks_library=true ;; esac
    found="$(command -v "$node") does not run"
    continue
  fi
  major=${version#v} major=${major%%.*}
  minor=${version#*.} minor=${minor%%.*}
  if [ "$major" -gt 26 ] || { [ "$major" -eq 26 ] && [ "$minor" -ge "$minor_min" ]; }; then
    exec "$node" "$main" "$@"
  fi
  found="$(command -v "$node") is $version"
done

if "$lacks_library"; then
  echo 'binraft: Node.js needs the library libatomic, which this host lacks.' \
    'Install it with `apt-get install libatomic1` or `dnf install libatomic`.' >&2
elif [ -e "$package/runtime" ]; then
  echo 'binraft: the Node of this package does not run here.' \
    "Use the package for $(uname -m), on a host with glibc 2.28 or newer and libstdc++." >&2
else
  echo "binraft: needs Node.js 26.$minor_min or newer, but $found." \
    'Install it, or link /usr/local/bin/binraft-node to it.' \
    "See $package/docs/operating/install.md." >&2
fi
exit 1
