#!/bin/bash
# Lints the JavaScript files that unlinted_commit lacks, checks the types of those that are no tests,
# and checks ringfence.d.ts against a sample of its use. It needs Node 20 or later, and npm.
set -euo pipefail
cd "$(dirname "$0")/../.."

unlinted_commit=d2ba972
tools=.cache/js
pinned=(eslint@9.39.1 @eslint/js@9.39.1 globals@17.15.1 typescript@5.9.3 @types/node@20.19.0)

if [ "$(cat "$tools/pinned" 2>/dev/null)" != "${pinned[*]}" ]; then
  npm install --prefix "$tools" --ignore-scripts --no-audit --no-fund --no-update-notifier \
    --save-exact "${pinned[@]}" >/dev/null
  echo "${pinned[*]}" >"$tools/pinned"
fi
PATH=$PWD/$tools/node_modules/.bin:$PATH

old=$(git ls-tree -r --name-only "$unlinted_commit")
new=() source=()
while read -r file; do
  if [ ! -f "$file" ] || grep -qxF "$file" <<<"$old"; then continue; fi
  new+=("$file")
  case /$file in
  */testdata/* | *[._]test.*) ;;
  *) source+=("$file") ;;
  esac
done < <(git ls-files --cached --others --exclude-standard '*.js' '*.[cm]js' '*.jsx' \
  ':!.ci/compat')

eslint --config .ci/js/eslint.config.mjs --max-warnings 0 "${new[@]}"

strict=(--noEmit --strict --pretty false --target es2022 --module es2022 --moduleResolution bundler
  --typeRoots "$tools/node_modules/@types")

# tsc also checks the older files that new ones import. Their errors do not count. Each error is a
# line that begins with its file, if it has one, and indented lines may follow.
# --skipLibCheck would skip our own .d.ts files too, and a misspelled type there would become any.
status=0
report=$(tsc "${strict[@]}" --allowJs --checkJs --skipDefaultLibCheck \
  --lib es2023,dom,dom.iterable .ci/js/workers.d.ts "${source[@]}") || status=$?
errors=$(awk -F '(' 'NR == FNR { old[$0]; next } /^[^ ]/ { counts = !($1 in old) } counts' \
  <(echo "$old") - <<<"$report")
if [ -n "$errors" ] || { [ "$status" != 0 ] && [ -z "$report" ]; }; then
  echo "${errors:-tsc has failed with status $status}"
  exit 1
fi

# The declarations must do with the types of a browser alone, and with those of Node alone.
tsc "${strict[@]}" --typeRoots "$tools/none" --lib es2022,dom,dom.iterable .ci/js/use.ts
tsc "${strict[@]}" --lib es2022 .ci/js/use.ts
echo "ok: ${#new[@]} files are linted, and the types of ${#source[@]} are checked"
