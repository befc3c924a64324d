# shellcheck shell=bash
# Finds what a change touches. A package is named by its directory.

# find_base prints the commit with which files are compared.
find_base() {
  local fork
  if [ -n "${CI_BASE:-}" ]; then
    git rev-parse --quiet --verify "$CI_BASE^{commit}" && return
    echo "cannot use CI_BASE=$CI_BASE: it is not a commit of this clone; fetch it, or unset it" >&2
    return 2
  fi
  if fork=$(git merge-base HEAD '@{upstream}' 2>/dev/null) &&
    [ -n "$(list_changed_files "$fork")" ]; then
    echo "$fork"
  else
    # A commit without a parent is compared with the empty tree, so everything has changed.
    git rev-parse --quiet --verify HEAD~ || git hash-object -t tree /dev/null
  fi
}

# list_changed_files BASE prints the files that differ from a commit, with new and deleted ones.
list_changed_files() {
  git -c core.quotePath=false diff --name-only --no-renames "$1" --
  git -c core.quotePath=false ls-files --others --exclude-standard
}

# list_edited_files BASE prints the new, deleted and edited files, but not those that only moved.
# Imports and comments do not count in Go, and only the indented commands count in a page.
list_edited_files() {
  git -c core.quotePath=false diff --find-renames -l0 --unified=0 --no-color --no-ext-diff \
    --no-prefix "$1" -- | awk '
    /^diff --git / { file = $NF; in_hunk = 0 }
    /^@@ / { in_hunk = 1 }
    !in_hunk || !/^[-+]/ { next }
    file ~ /\.md$/ && !/^.    / { next }
    file ~ /\.go$/ && /^.(import |\t)?([a-z0-9_]+ )?"[^"]*"$|^.\t*(\/\/ .*)?$/ { next }
    !seen[file]++ { print file }'
  git -c core.quotePath=false ls-files --others --exclude-standard
}

# list_owners reads files, and prints for each the nearest package above it. That covers embedded
# files and test data.
list_owners() {
  local file dir
  while read -r file; do
    dir=${file%%/testdata/*}
    until [ "$dir" = . ] || compgen -G "$dir/*.go" >/dev/null; do dir=$(dirname "$dir"); done
    echo "$dir"
  done | sort -u
}

# list_users reads files, and prints the packages whose tests exercise them from outside: those that
# import a file's package, in their code or their tests. A package also stands for those below it
# that it imports, as node/deploy does for its plan, and cmd for each command.
list_users() {
  local changed
  changed=$(sed -E '/(\.md|_test\.go)$|\/testdata\/|^$/d' | list_owners)
  go list -e -tags slow -deps -f '{{.ImportPath}}|{{.Dir}}|{{join .Imports " "}}|
    {{- join .TestImports " "}} {{join .XTestImports " "}}' ./... |
    CHANGED=$changed awk -F '|' -v root="$PWD/" '
      BEGIN { split(ENVIRON["CHANGED"], dirs, "\n"); for (i in dirs) changed[root dirs[i]] }
      index($2, root) != 1 { next }
      $2 in changed { hit[$1] }
      # go list prints each package after those that it imports.
      {
        uses[substr($2, length(root) + 1)] = $3 " " $4
        split($3, imports, " ")
        for (i in imports) if (imports[i] in hit && index(imports[i], $1 "/") == 1) hit[$1]
      }
      END {
        for (dir in uses) {
          split(uses[dir], imports, " ")
          for (i in imports) if (imports[i] in hit) { print dir; break }
        }
      }'
}
