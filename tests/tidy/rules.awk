# SPDX-License-Identifier: Apache-2.0
# rules.awk FILE... : prints "file:line rule: what" for each breach of the rules in docs/internals/style.md.

function report(rule, what) { printf "%s:%d %s: %s\n", FILENAME, FNR, rule, what }

# The include rule of docs/internals/architecture.md: a module may include itself and the modules before it.
# A module contains its subdirectories, unless the list names them.
BEGIN {
	split("shim/base shim/output api shim/index shim/store shim/net shim/watch shim/auth shim/snapshot shim/repair" \
	      " shim/rpc shim/metrics shim/pair" \
	      " sync/core sync/core/causal sync/core/codec sync/core/object sync/core/reconcile sync/core/merge" \
	      " sync/core/message sync/core/rules sync/core/ledger sync/core/engine" \
	      " sync/twin/query sync/inspect sync/kube sync/link sync/enrol sync/etcd sync/mirror sync/fleet sync/undo" \
	      " sync/apiclient sync/twin/access sync/host sync/hub/etcd sync/hub sync/service" \
	      " shim/app/config shim/app/runtime shim/app/cli shim/app/status sync/twin/client" \
	      " deploy/machine/system deploy/machine/doctor" \
	      " shim/app/migrate shim/app/pair shim/app/repair shim/app/serve" \
	      " sync/twin/apiserver sync/fleet/service sync/twin/get" \
	      " deploy/machine/setup deploy/machine/upkeep deploy/machine/upgrade shim/app/commands shim/app", modules)
	for (i in modules)
		rank[modules[i]] = i + 0
}

# The rank of the module that contains `path`, or 0.  The list must name each directory in these six.
function rank_of(path) {
	sub(/\/[^\/]*$/, "", path)
	if (path in rank)
		return rank[path]
	return path ~ /^(shim|shim\/app|sync|sync\/core|sync\/twin|deploy\/machine)\/[^\/]*$/ || path !~ /\// ? 0 : rank_of(path)
}

function may_include(file, header) {
	return file == "deploy/static.c" || header !~ /\// || rank_of(header) && rank_of(header) <= rank_of(file)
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
