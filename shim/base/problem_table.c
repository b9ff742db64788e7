/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/problem_table.h"

#include <string.h>

#define PROBLEM_KIND(id, name, severity, remedy) {name, SEVERITY_##severity, remedy},

const struct problem_kind problem_kinds[] = {{"", SEVERITY_INFO, "Run `kedge status` for details."},
					     PROBLEM_TABLE(PROBLEM_KIND)};

static const char *const severities[] = {"critical", "warning", "unknown", "info", "none"};

enum problem_id problem_named(const char *name)
{
	for (size_t id = 0; id < sizeof(problem_kinds) / sizeof(*problem_kinds); id++)
		if (!strcmp(problem_kinds[id].name, name))
			return (enum problem_id)id;
	return PROBLEM_NOTICE;
}

const char *severity_name(enum severity severity)
{
	return severities[severity];
}

enum severity severity_named(const char *name)
{
	for (enum severity severity = 0; name && severity < SEVERITY_NONE; severity++)
		if (!strcmp(severities[severity], name))
			return severity;
	return name ? SEVERITY_UNKNOWN : SEVERITY_NONE;
}
