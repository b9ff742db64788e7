#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# lint.sh [--changed-since COMMIT] : runs the linters, and the type checker on Python outside tests/.
#
# The formatter checks all C files, and clang-tidy checks all .c files of the product. Everything else is checked only
# if it is newer than the linters, that is, if it is not listed in `before` or `before-c`. ANALYZER=1 adds clang's
# static analyzer for the newer .c files of the product; the gate sets it. Each linter must first report a seeded fault.
set -u
cd "$(dirname "$0")/../.." || exit 1
# shellcheck source=tests/lib/lib.sh
. tests/lib/lib.sh
seeded=tests/tidy/seeded/lint
passed=0 failed=0 base=''
if [ "${1:-}" = --changed-since ]; then
	base=$(git rev-parse --verify --quiet "${2:-}^{commit}") || die "'${2:-}' is not a commit"
fi

for tool in clang-format-19 clang-tidy flake8 mypy shellcheck; do
	need_tool "$tool" "$tool"
done
need_go

# files PATTERN... : the files to check.
files() {
	if [ -n "$base" ]; then
		git diff --name-only --diff-filter=d "$base" -- "$@"
		git ls-files -o --exclude-standard -- "$@"
	else
		git ls-files -co --exclude-standard -- "$@"
	fi | grep -v '^tests/tidy/seeded/'
}
newer() { grep -vxF -f tests/tidy/before -f tests/tidy/before-c; }
older() { grep -xF -f tests/tidy/before-c; }

# clang-tidy sees a header as ./shim/..., and has no way to exclude one. So the filter names every newer header.
header_filter="^(\./|$PWD/)?($(git ls-files -co --exclude-standard '*.h' | newer | paste -sd '|'))\$"

# Without -Werror, clang-tidy hides compiler warnings, so the result would depend on WERROR.
tidy_with() { # CHECKS FILE...
	printf '%s\n' "${@:2}" |
		xargs -P "$(nproc)" -n 8 clang-tidy --quiet -p . --header-filter="$header_filter" --checks="$1" \
			--extra-arg=-Werror ${tidy_flags:+"$tidy_flags"} 2>/dev/null
}
lint_c() { tidy_with '-clang-analyzer-*' "$@"; }
# A header that is checked by itself does not use its own inline functions.
lint_header() { tidy_flags=--extra-arg=-Wno-unused-function lint_c "$@"; }
lint_analyzed() { tidy_with '' "$@"; }
lint_format() { clang-format-19 --dry-run -Werror "$@" 2>&1; }
lint_miscompiled() { tests/tidy/miscompiled.sh; }
lint_python() { flake8 --max-line-length 120 "$@"; }
lint_types() { mypy --strict --no-error-summary --cache-dir /dev/null "$@"; }
lint_shell() { shellcheck -x -S warning "$@"; }

# go vet checks whole packages, so findings in other files are ignored. If it fails without naming any file, it could
# not run, and that is a failure too. A file with a build constraint is part of another project's program, such as k3s.
# go vet would have to compile that whole program, so only gofmt checks such a file.
lint_go() {
	local file target output status=0
	for file in "$@"; do
		if grep -q '^//go:build ' "$file"; then
			! "$(go env GOROOT)/bin/gofmt" -l "$file" 2>&1 | grep . || status=1
			continue
		fi
		target=.
		[ "$(go -C "${file%/*}" env GOMOD)" != /dev/null ] || target=${file##*/}
		output=$(go -C "${file%/*}" vet "$target" 2>&1) && continue
		if grep -F "${file##*/}:" <<<"$output"; then
			status=1
		elif grep -vE '^(#|go: downloading |(\./)?[A-Za-z0-9_]+\.go:[0-9]+:[0-9]+: [^/]*$)' <<<"$output"; then
			echo "go vet could not check $file"
			status=1
		fi
	done
	return $status
}

# check KIND : runs one linter on the files on standard input, as one test.
check() {
	local found list
	mapfile -t list
	if [ ${#list[@]} = 0 ] || found=$("lint_$1" "${list[@]}"); then
		passed=$((passed + 1))
	else
		printf '%s\n' "${found:-the check of $1 failed without a message}"
		failed=$((failed + 1))
	fi
}

# reports KIND FILE PATTERN : the linter fails on the seeded file, and its output matches the pattern.
reports() {
	local found
	if ! found=$("lint_$1" "$seeded/$2") && [[ $found =~ $3 ]]; then
		passed=$((passed + 1))
	else
		echo "the check of $1 no longer reports $seeded/$2"
		failed=$((failed + 1))
	fi
}

make -s compile-db
if [ -z "$base" ]; then
	reports c redundant.c misc-redundant-expression
	reports c in_header.c 'in_header\.h:.*misc-redundant-expression'
	reports analyzed null.c clang-analyzer-core.NullDereference
	reports python unused.py F401
	reports types untyped.py no-untyped-def
	reports shell unused.sh SC2034
	reports go format.go 'format\.go:'
	reports go broken/main.go 'could not check'
	reports go tagged/main.go 'main\.go'
	check miscompiled <<<all
fi
product=('api/*.c' 'shim/*.c' 'sync/*.c' 'deploy/machine/*.c')
check c < <(files "${product[@]}" | older; files 'tests/*.c' | newer)
check "$([ "${ANALYZER:-}" = 1 ] && echo analyzed || echo c)" < <(files "${product[@]}" | newer)
# A changed header is checked by itself, because the files that include it may be unchanged.
[ -z "$base" ] || check header < <(files '*.h' | newer)
check format < <(files '*.c' '*.h')
check python < <(files '*.py' | newer)
check types < <(files 'api/*.py' 'deploy/*.py' 'shim/*.py' 'sync/*.py' | newer)
check shell < <(files '*.sh' .ci/run | newer)
check go < <(files '*.go' | newer)
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
