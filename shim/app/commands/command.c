/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/command.h"

#include "sync/etcd/client.h"

#include <string.h>

const struct command_area command_areas[] = {
	{"Set up a machine", setup_commands},
	{"Run and inspect a server", server_commands},
	{"Back up, repair and migrate data", data_commands},
	{"Run a high-availability pair", pair_commands},
	{"Connect sites to a hub", site_commands},
	{"Query sites and deliver applications", twin_commands},
	{"Review conflicts and pending changes", conflict_commands},
	{"Other commands", other_commands},
	{0},
};

static const struct {
	unsigned traits;
	struct command_flag flag;
} trait_flags[] = {
	{USES_DATA_DIR | ASKS_SERVER,
	 FLAG("--data-dir", "DIR",
	      "The data directory. Default: $ETCD_DATA_DIR, then ./default.kedge if it exists, then"
	      " the directory of the installed service.",
	      .kind = FLAG_PATH)},
	{USES_DATA_DIR | ASKS_SERVER,
	 FLAG("--config-file", "FILE", "Use the data directory that this configuration file names.",
	      .kind = FLAG_PATH)},
	{ASKS_SERVER, FLAG("--control-socket", "FILE",
			   "The server's control socket, if it is not in the data directory."
			   " Default: $KEDGE_CONTROL_SOCKET.",
			   .kind = FLAG_PATH)},
	{CONNECTS_TO_HUB, FLAG("--endpoints", "URLS",
			       "The hub's client URLs, or those of its etcd if it uses "
			       "--sync-etcd. Default: $ETCDCTL_ENDPOINTS, then the configuration "
			       "of the installed service, then 127.0.0.1:2379.",
			       .repeats_max = ETCD_ENDPOINTS_MAX)},
	{CONNECTS_TO_HUB | LOGS_IN_TO_HUB,
	 FLAG("--cacert", "FILE",
	      "Verify the endpoints with this CA bundle. Default: $ETCDCTL_CACERT.",
	      .kind = FLAG_PATH)},
	{CONNECTS_TO_HUB | LOGS_IN_TO_HUB,
	 FLAG("--cert", "FILE", "The client certificate. Default: $ETCDCTL_CERT.",
	      .kind = FLAG_PATH)},
	{CONNECTS_TO_HUB | LOGS_IN_TO_HUB,
	 FLAG("--key", "FILE", "The private key of the client certificate. Default: $ETCDCTL_KEY.",
	      .kind = FLAG_PATH)},
	{CONNECTS_TO_HUB | LOGS_IN_TO_HUB,
	 FLAG("--user", "NAME[:PASSWORD]",
	      "Authenticate as this etcd user. Default: $ETCDCTL_USER.")},
	{CONNECTS_TO_HUB | LOGS_IN_TO_HUB,
	 FLAG("--password", "PASSWORD",
	      "The password, if --user does not include it. Default: $ETCDCTL_PASSWORD.")},
	{CONNECTS_TO_HUB,
	 FLAG("--config-file", "FILE",
	      "Take the endpoints and certificates from this configuration file of the hub.",
	      .kind = FLAG_PATH)},
	{REPORTS, FLAG("--output", "text|json|yaml", "The output format. Default: text.",
		       .kind = FLAG_CHOICE, .aliases = "-o|-w|--write-out",
		       .old_values = "simple|table|fields")},
	{REPORTS, SWITCH("--json", NULL)},
};

/* --- commands --------------------------------------------------------------------------------- */

const struct command *command_at(size_t index)
{
	for (const struct command_area *area = command_areas; area->title; area++)
		for (const struct command *command = area->commands; command->name; command++)
			if (!index--)
				return command;
	return NULL;
}

const struct command *command_find(const char *name)
{
	const struct command *command;

	for (size_t i = 0; (command = command_at(i)); i++)
		if (!strcmp(command->name, name) || list_contains(command->aliases, name))
			return command;
	return NULL;
}

bool command_is_group(const struct command *command)
{
	return !command->run && !command->run_words;
}

const char *command_word_in(const struct command *command, const struct command *group)
{
	const char *space = strchr(command->name, ' ');
	size_t size;

	if (!group)
		return space ? NULL : command->name;
	size = strlen(group->name);
	if (space != command->name + size || strncmp(command->name, group->name, size) != 0)
		return NULL;
	return space + 1;
}

/* --- flags ------------------------------------------------------------------------------------ */

const struct command_flag *command_flag_at(const struct command *command, size_t index)
{
	for (const struct command_flag *flag = command->flags; flag && flag->name; flag++)
		if (!index--)
			return flag;
	for (size_t i = 0; i < sizeof(trait_flags) / sizeof(*trait_flags); i++)
		if ((trait_flags[i].traits & command->traits) && !index--)
			return &trait_flags[i].flag;
	return NULL;
}

const struct command_flag *command_flag_find(const struct command *command, const char *name)
{
	const struct command_flag *flag;
	const struct command *member;

	for (size_t i = 0; (flag = command_flag_at(command, i)); i++)
		if (!strcmp(flag->name, name) || list_contains(flag->aliases, name))
			return flag;
	for (size_t i = 0; command_is_group(command) && (member = command_at(i)); i++)
		if (command_word_in(member, command) && (flag = command_flag_find(member, name)))
			return flag;
	return NULL;
}
