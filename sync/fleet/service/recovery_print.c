/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/recovery_print.h"

#include "shim/base/plain.h"
#include "sync/core/object/object_json.h"
#include "sync/fleet/workspace.h"

#define NAMES_MAX 5

static void print_sites(const char *title, const json_t *sites)
{
	size_t count = json_array_size(sites);
	char names[FLEET_MESSAGE_BYTES] = "";

	for (size_t i = 0; i < count && i < NAMES_MAX; i++)
		snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s%s",
			 i ? ", " : "", json_string_value(json_array_get(sites, i)));
	if (count > NAMES_MAX)
		plain_line(stdout, "  %s: %s and %zu more", title, names, count - NAMES_MAX);
	else if (count)
		plain_line(stdout, "  %s: %s", title, names);
}

static void print_group(const json_t *group)
{
	const json_t *changes = json_object_get(group, "changes");

	print_sites("Ahead of the hub", json_object_get(group, "sites"));
	if (!json_array_size(changes))
		plain_line(stdout, "    No object changes.");
	for (size_t i = 0; i < json_array_size(changes); i++)
		plain_line(stdout, "    %-6s  %s",
			   object_json_text(json_array_get(changes, i), "action"),
			   object_json_text(json_array_get(changes, i), "key"));
}

static void print_placement(const json_t *placement)
{
	const json_t *groups = json_object_get(placement, "groups");
	const char *obstacle = object_json_text(placement, "obstacle");

	plain_line(stdout, "Placement %s, revision %s", object_json_text(placement, "name"),
		   object_json_text(placement, "revision"));
	if (!json_array_size(groups))
		plain_line(stdout, "  No site is known to be ahead of the hub.");
	for (size_t i = 0; i < json_array_size(groups); i++)
		print_group(json_array_get(groups, i));
	print_sites("Disconnected, and possibly ahead", json_object_get(placement, "away"));
	if (obstacle[0])
		plain_line(stdout, "  You cannot decide now, because %s.", obstacle);
	putchar('\n');
}

void recovery_print(const json_t *report)
{
	const json_t *placements = json_object_get(report, "placements");

	for (size_t i = 0; i < json_array_size(placements); i++)
		print_placement(json_array_get(placements, i));
	if (json_is_true(json_object_get(report, "decided")))
		plain_line(stdout, "Delivery resumes, also to the sites that return later.");
	else
		plain_line(stdout, "Nothing was changed. When you have repeated all lost changes, "
				   "run the command again with --yes.");
}
