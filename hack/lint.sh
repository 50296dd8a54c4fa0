#!/usr/bin/env bash
# Lints the files that were added after the baseline, committed or not. A file that was moved counts as old.
# usage: lint.sh go|lines|shell|typescript
#   lines  checks only the lines of Go that were added after lines_baseline, in old files too. It takes seconds, and is part of go.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

baseline=06783dd47419
lines_baseline=1c53a4030036
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# added lists the new files. With an index of its own, git also recognizes moves that are not staged.
added() (
  cp "$(git rev-parse --git-path index)" "$work/index"
  export GIT_INDEX_FILE=$work/index
  git add --all --intent-to-add
  git -c core.quotePath=false diff --name-only --find-renames -l0 --diff-filter=A "$baseline" -- | grep -vxFf hack/oldfiles.txt
)

# choose sets files to the new files that match. If there are none, the script ends.
choose() {
  files=()
  while read -r file; do
    [[ ! $file =~ $1 || $file == */testdata/* ]] || files+=("$file")
  done <"$work/added"
  [ ${#files[@]} -gt 0 ] || exit 0
}

# module_of prints the folder of the module that has a file.
module_of() {
  local dir=$PWD/$1
  until [ -f "$dir/go.mod" ]; do dir=${dir%/*}; done
  echo "$dir"
}

# golangci-lint reads whole packages, and reports what is in the files of a patch. A module outside go.work is linted as a whole.
lint_go() {
  local packages=() tool=$PWD/hack/tool.sh workspace module
  local -A outside=()
  workspace=$(go list -m -f '{{.Dir}}')
  for file in "${files[@]}"; do
    module=$(module_of "$file")
    if ! grep -qxF "$module" <<<"$workspace"; then
      outside[$module]=1
      continue
    fi
    packages+=("./$(dirname "$file")")
    printf -- '--- /dev/null\n+++ b/%s\n@@ -0,0 +1 @@\n+\n' "$file"
  done >"$work/patch"
  "$tool" golangci-lint run --new-from-patch="$work/patch" --whole-files "${packages[@]}"
  for module in "${!outside[@]}"; do
    (cd "$module" && GOWORK=off "$tool" golangci-lint run ./...)
  done
}

lint_lines() { go run ./hack/newlines "$lines_baseline"; }

added >"$work/added"
case ${1-} in
  lines) lint_lines ;;
  go)
    lint_lines
    choose '\.go$'
    lint_go
    ;;
  shell)
    choose '\.sh$|^\.ci/[^.]*$'
    command -v shellcheck >/dev/null || { echo 'shellcheck is not on the PATH. On Debian: sudo apt-get install shellcheck' >&2 && exit 1; }
    shellcheck "${files[@]}"
    ;;
  typescript)
    choose '^ui/.*\.tsx?$'
    cd ui
    node_modules/.bin/eslint --max-warnings=0 "${files[@]#ui/}"
    ;;
  *) echo 'usage: lint.sh go|lines|shell|typescript' >&2 && exit 1 ;;
esac
