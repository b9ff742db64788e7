/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/local_changes.h"

#include "shim/base/base64.h"
#include "sync/fleet/commands.h"
#include "tests/sim/fleet/controllers.h"
#include "tests/sim/fleet/servers.h"

#include <stdio.h>
#include <stdlib.h>

#define CHANGES_MAX 1000

static struct {
	const struct sim_site *site; /* NULL: the value may be gone */
	int index, field;
} changes[CHANGES_MAX];
static int change_count;

int local_change_new(const struct sim_site *site, int index, int field)
{
	/* A number of replicas cannot be found by searching for a text. */
	bool is_text = catalog[index].kind != SIM_DEPLOYMENT || !field;

	if (change_count == CHANGES_MAX)
		world_fail("host", "there are too many local changes");
	changes[change_count].site = is_text ? site : NULL;
	changes[change_count].index = index;
	changes[change_count].field = field;
	return FIRST_LOCAL_VALUE + change_count++;
}

void local_change_forget(int value)
{
	if (value >= FIRST_LOCAL_VALUE)
		changes[value - FIRST_LOCAL_VALUE].site = NULL;
}

void local_changes_forget_site(const struct sim_site *site)
{
	for (int i = 0; i < change_count; i++)
		if (!site || changes[i].site == site)
			changes[i].site = NULL;
}

/* Whether `kedge fleet status --replaced` shows the text. */
static bool is_saved(const struct sim_site *site, const char *text)
{
	struct fleet_controller *command = controllers_new_command(site->name);
	char message[FLEET_MESSAGE_BYTES], in_secret[64];
	bool is_found = false;

	base64_encode(in_secret, bytes_of_string(text), BASE64_STANDARD);
	for (int i = 0; i < PLACEMENTS; i++) {
		json_t *list = fleet_report_replaced(command, placement_names[i], message);
		char *printed = json_dumps(list, 0);

		is_found |= printed && (strstr(printed, text) || strstr(printed, in_secret));
		free(printed);
		json_decref(list);
	}
	fleet_controller_free(command);
	return is_found;
}

void local_changes_check(void)
{
	for (int i = 0; i < change_count; i++) {
		const struct sim_site *site = changes[i].site;
		int index = changes[i].index, value = FIRST_LOCAL_VALUE + i;
		char text[32];

		snprintf(text, sizeof(text), VALUE_FORMAT, value);
		if (!site || end_object(&site->edge, index).fields[changes[i].field] == value ||
		    is_saved(site, text))
			continue;
		if (!server_has_conflict_with(&site->edge, index, text) &&
		    !server_has_conflict_with(&site->twin, index, text))
			world_fail("local", "the value %d of %s at %s is lost", value,
				   catalog[index].key, site->name);
		count_path(PATH_CROSSED);
	}
}
