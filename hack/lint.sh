#!/usr/bin/env bash
# Lints the files that were added after the baseline, committed or not. A file that was moved counts as old.
# usage: lint.sh go|shell|typescript
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

baseline=06783dd47419
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# added lists the new files. With an index of its own, git also recognizes moves that are not staged.
added() (
  cp "$(git rev-parse --git-path index)" "$work/index"
  export GIT_INDEX_FILE=$work/index
  git add --all --intent-to-add
  git -c core.quotePath=false diff --name-only --find-renames -l0 --diff-filter=A "$baseline" --
)

# choose sets files to the new files that match. If there are none, the script ends.
choose() {
  files=()
  while read -r file; do
    [[ ! $file =~ $1 || $file == */testdata/* ]] || files+=("$file")
  done <"$work/added"
  [ ${#files[@]} -gt 0 ] || exit 0
}

# golangci-lint reads whole packages, and reports what is in the files of a patch.
lint_go() {
  local packages=()
  for file in "${files[@]}"; do
    [[ $file != hack/registry/* ]] || continue
    packages+=("./$(dirname "$file")")
    printf -- '--- /dev/null\n+++ b/%s\n@@ -0,0 +1 @@\n+\n' "$file"
  done >"$work/patch"
  hack/tool.sh golangci-lint run --new-from-patch="$work/patch" --whole-files "${packages[@]}"
  # This module is outside go.work, and all of it is new.
  (cd hack/registry && GOWORK=off ../tool.sh golangci-lint run .)
}

added >"$work/added"
case ${1-} in
  go)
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
  *) echo 'usage: lint.sh go|shell|typescript' >&2 && exit 1 ;;
esac
