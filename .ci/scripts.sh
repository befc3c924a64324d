# shellcheck shell=bash
# The step scripts lints shell and Python. Files that are older than this check are left alone.

unlinted_commit=5f5b2c66

# script_language FILE prints shell, python or nothing. The first line outranks the name.
script_language() {
  local first=''
  IFS= read -r -n 200 first <"$1" || true # the line may have no end
  if [[ $first =~ ^#!.*python ]]; then
    echo python
  elif [[ $first =~ ^#!.*[/\ ](ba|da)?sh($|\ ) || $1 =~ \.(ba)?sh$ ]]; then
    echo shell
  elif [[ $1 = *.py ]]; then
    echo python
  fi
}

# new_files prints the files that unlinted_commit lacks, committed or not.
new_files() {
  git -c core.quotePath=false diff --name-only --no-renames --diff-filter=A "$unlinted_commit" -- &&
    git -c core.quotePath=false ls-files --others --exclude-standard
}

is_test_script() { [[ /$1 =~ ^/\.ci/compat/|/testdata/|/test_[^/]*$|_test\.py$ ]]; }

# The versions are fixed, because a linter's new rule would fail a change that is not at fault.
step_scripts() {
  local files file shell=() python=() typed=()
  files=$(new_files)
  while read -r file; do
    [ -f "$file" ] || continue
    case $(script_language "$file") in
    shell) shell+=("$file") ;;
    python)
      python+=("$file")
      is_test_script "$file" || typed+=("$file")
      ;;
    esac
  done <<<"$files"

  if [ ${#shell[@]} -gt 0 ]; then
    need_version shellcheck 0.11.0
    shellcheck --external-sources "${shell[@]}"
  fi
  if [ ${#python[@]} -gt 0 ]; then
    need_version ruff 0.16.9
    ruff check --no-cache "${python[@]}"
  fi
  # One at a time, because scripts in different folders may have the same name.
  for file in "${typed[@]}"; do
    need_version mypy 2.3.0
    mypy --strict --follow-imports silent --cache-dir .cache/mypy "$file"
  done

  echo "ok: ${#shell[@]} shell and ${#python[@]} Python files, ${#typed[@]} of them with types"
}
