#!/bin/sh
# npm runs this after `npm ci`, before it packs, and in its clone of a git URL.
[ -x node_modules/.bin/rolldown ] && exec npm run --silent build

# With --global, npm installs no dependencies into its clone, and would leave a broken program.
if [ -n "$_PACOTE_NO_PREPARE_" ]; then
  echo 'binraft: npm cannot build a git URL with --global.' \
    'Run `npm pack URL`, and install the file that it writes.' >&2
  exit 1
fi
