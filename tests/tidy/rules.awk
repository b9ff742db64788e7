# SPDX-License-Identifier: Apache-2.0
# rules.awk FILE... : prints "file:line rule: what" for each breach of the rules in docs/internals/style.md.

function report(rule, what) { printf "%s:%d %s: %s\n", FILENAME, FNR, rule, what }

# Which folders an include of ours may name, seen from a folder: the floors of docs/internals/architecture.md.
BEGIN {
	below["shim/base"] = "shim/base"
	below["shim/index"] = "shim/(base|index)"
	below["shim/store"] = "shim/(base|index|store)"
	below["shim/copy"] = "(api|shim/(base|index|store|auth|copy))"
	below["shim/watch"] = "shim/(base|store|watch)"
	below["shim/net"] = "shim/(base|net)"
	below["api"] = "(api(/proto)?|shim/base)"
	below["shim/auth"] = "(api(/proto)?|shim/(base|store|auth))"
	below["shim/rpc"] = "(api(/proto)?|shim/(base|store|auth|copy|watch|net|rpc))"
	below["shim/pair"] = "(api(/proto)?|shim/(base|store|copy|net|watch|pair))"
	below["shim/migrate"] = "(api|sync/etcd|shim/(base|index|store|auth|copy|migrate))"
	below["shim/figures"] = "(api|shim/(base|store|net|watch|figures))"
	below["shim/config"] = "(sync/[a-z]*|shim/(base|store|net|config))"
	below["shim/program"] = "(sync/[a-z]*|shim/(base|store|net|watch|rpc|figures|config|program))"
	below["shim/admin"] = "(sync/[a-z]*|shim/(base|store|net|watch|rpc|figures|config|program|admin))"
	below["shim/doctor"] = "(api|sync/[a-z]*|shim/(base|store|copy|net|figures|config|program|admin|doctor))"
	below["sync/link"] = "(sync(/[a-z]*)?|api(/proto)?|shim/(base|store|net))" # it serves a port
	below["sync"] = "(sync(/[a-z]*)?|api(/proto)?|shim/(base|store))"
	# Within sync each folder may include those before it: the ledger never the engine.
	split("causal codec reconcile merge message rules ledger engine inspect kube link enrol etcd mirror daemon", sync)
	for (i in sync)
		floor["sync/" sync[i]] = i + 0
}

function may_include(from, header,    to) {
	if (from == "api" && header == "shim/store/op.h" || from == "sync/daemon" && header == "shim/net/loop.h")
		return 1
	to = header
	sub(/\/[^\/]*$/, "", to)
	if (from in floor && to in floor && floor[to] > floor[from])
		return 0
	if (!(from in below) && from ~ /^sync\//)
		from = "sync"
	return !(from in below) || header !~ /\// || header ~ "^" below[from] "/[^/]*$"
}

FNR == 1 {
	if (previous)
		end_of_file()
	previous = FILENAME
	folder = FILENAME
	sub(/\/[^\/]*$/, "", folder)
	test = FILENAME ~ /^tests\//
	header = FILENAME ~ /\.h$/
	function_start = 0
	if ($0 !~ /SPDX-License-Identifier: Apache-2.0/)
		report("license", "the first line must be the SPDX tag")
}

{
	line = $0
	while ((at = index(line, "\t")))
		line = substr(line, 1, at - 1) substr("        ", 1, 8 - (at - 1) % 8) substr(line, at + 1)
	if (length(line) > 100)
		report("width", length(line) " columns, 100 at most")
	last = FNR
}

/^#include "/ {
	split($0, quoted, "\"")
	if (!test && !may_include(folder, quoted[2]))
		report("arrow", folder " may not include " quoted[2])
}

/^\/\/|[ \t;{}]\/\/ / { if ($0 !~ /"[^"]*\/\//) report("comment", "use /* */ comments") }
/(^|[^_a-z])(strcpy|strcat|sprintf|gets|strtok|alloca|atoi)\(/ {
	report("banned", "unbounded or ambiguous libc call")
}
/TODO|FIXME|(^|[^X])XXX([^X]|$)/ { report("unfinished", "no unfinished work in the tree") }
/(^|[^a-z_])goto [a-z]/ { if ($0 !~ /goto fail;/) report("goto", "one label only: fail") }

# Functions begin with "{" alone in column 0 and end with "}" there.
/^\{/ && !header { function_start = FNR }
/^\}/ && function_start {
	if (FNR - function_start - 1 > (test ? 100 : 60))
		report("length", "function of " FNR - function_start - 1 " lines")
	function_start = 0
}

function end_of_file() {
	limit = header_of(previous) ? 300 : 500
	if (previous ~ /^tests\//)
		limit = 1000
	if (last > limit)
		printf "%s:%d size: %d lines, %d at most\n", previous, last, last, limit
}
function header_of(name) { return name ~ /\.h$/ }

END { end_of_file() }
