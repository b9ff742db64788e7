#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# miscompiled.sh : finds expressions in the product that GCC 14.2 (Debian 13) compiles wrongly.
#
# That compiler rewrites `flag ? p->n + 1 : 1` to `flag * p->n + 1`, even at -O0, and so reads p->n when flag is
# false. The same happens with | and ^, and with a division. No option turns the rewrite off. The script asks the
# compiler which of its rewrite rules does this, and then where it applies those rules. Use an `if` there, or assign
# `flag ? p->n : 0` to a variable and add in the next statement.
#
# With a compiler that does not have the bug there is nothing to find. The script needs `make compile-db`.
set -u
cd "$(dirname "$0")/../.." || exit 1
dump=(-fsyntax-only -fdump-tree-original-folding=stdout)

rules=$("${CC:-cc}" "${dump[@]}" -x c - 2>/dev/null <<'C' | awk '/^Applying pattern/ { rule = $3 } /return.* \* / { print rule }'
long if_set(const long *p, _Bool flag) { return flag ? *p + 1 : 1; }
long if_clear(const long *p, unsigned flags) { return (flags & 1) == 0 ? 1 : *p + 1; }
C
)
[ -n "$rules" ] || exit 0

read -r -a compile < <(make --no-print-directory -s fuzz-compile)
# The compiler names the rules that it applied to a function, and then the function.
found=$(git ls-files -co --exclude-standard 'shim/*.c' 'sync/*.c' 'api/*.c' 'deploy/machine/*.c' | while read -r file; do
	echo ";; File $file"
	"${compile[@]}" "${dump[@]}" "$file"
done | awk -v rules="$rules" '
	/^;; File/ { file = $3 }
	/^Applying pattern/ && index(rules, $3) { hit = 1 }
	/^;; Function/ && hit { print file ": " $3 "(): GCC 14.2 miscompiles a conditional; see tests/tidy/miscompiled.sh"; hit = 0 }')
[ -z "$found" ] || {
	echo "$found"
	exit 1
}
