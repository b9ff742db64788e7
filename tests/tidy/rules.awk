# SPDX-License-Identifier: Apache-2.0
# rules.awk FILE... : prints "file:line rule: what" for each breach of the rules in docs/internals/style.md.

function report(rule, what) { printf "%s:%d %s: %s\n", FILENAME, FNR, rule, what }

# The include rule of docs/internals/architecture.md: a module may include itself and the modules before it.
# A module contains its subdirectories, unless the list names them.
BEGIN {
	split("shim/base shim/output api shim/index shim/store shim/net shim/watch shim/auth shim/snapshot shim/repair shim/rpc shim/metrics" \
	      " shim/pair sync sync/causal sync/codec sync/object sync/reconcile sync/merge sync/message sync/rules sync/ledger" \
	      " sync/engine sync/query sync/inspect sync/kube sync/link sync/enrol sync/etcd sync/mirror sync/fleet sync/undo" \
	      " sync/access sync/host sync/hub/etcd sync/hub sync/service" \
	      " shim/app/config shim/app/runtime shim/app/cli shim/app/status shim/app/client" \
	      " shim/app/machine shim/app/doctor" \
	      " shim/app/migrate shim/app/pair shim/app/repair shim/app/serve shim/app/twin shim/app/fleet shim/app/get" \
	      " shim/app/setup shim/app/upkeep shim/app/upgrade shim/app/commands shim/app", modules)
	for (i in modules)
		rank[modules[i]] = i + 0
}

# The rank of the module that contains `path`, or 0.  The list must name each directory in shim, shim/app and sync.
function rank_of(path) {
	sub(/\/[^\/]*$/, "", path)
	if (path in rank)
		return rank[path]
	return path ~ /^(shim|shim\/app|sync)\/[^\/]*$/ || path !~ /\// ? 0 : rank_of(path)
}

function may_include(file, header) {
	return file ~ /^deploy\// || header !~ /\// || rank_of(header) && rank_of(header) <= rank_of(file)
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
	if (!test && !may_include(FILENAME, quoted[2]))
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
