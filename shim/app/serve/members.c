/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/members.h"

#include "shim/base/log.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define NAMES_BYTES 120 /* of them, in a message */
#define WHERE_BYTES 160
#define WHAT_BYTES (NAMES_BYTES + WHERE_BYTES + 60)

/* --- names of members ------------------------------------------------------------------------- */

struct name {
	const char *text; /* NULL: there is none left */
	int length;
};

static struct name next_name(const char **at)
{
	struct name name = {0};

	while (**at && !name.length) {
		size_t entry = strcspn(*at, ",");

		name.text = *at;
		while (isspace((unsigned char)*name.text) && name.text < *at + entry)
			name.text++;
		name.length = (int)strcspn(name.text, "=,");
		while (name.length && isspace((unsigned char)name.text[name.length - 1]))
			name.length--;
		*at += entry + ((*at)[entry] == ',');
	}
	return name.length ? name : (struct name){0};
}

/* A member may have several URLs, each with its name. */
static bool is_repeated(const char *cluster, struct name name)
{
	for (struct name other = next_name(&cluster); other.text && other.text != name.text;
	     other = next_name(&cluster))
		if (other.length == name.length &&
		    !memcmp(other.text, name.text, (size_t)name.length))
			return true;
	return false;
}

static size_t count_members(const char *cluster, char names[NAMES_BYTES])
{
	const char *at = cluster;
	size_t count = 0, used = 0;

	names[0] = 0;
	for (struct name name = next_name(&at); name.text; name = next_name(&at)) {
		if (is_repeated(cluster, name))
			continue;
		count++;
		if (used + 1 < NAMES_BYTES)
			used += (size_t)snprintf(names + used, NAMES_BYTES - used, "%s%.*s",
						 used ? ", " : "", name.length, name.text);
	}
	return count;
}

/* --- the answer ------------------------------------------------------------------------------- */

static const char *where(const struct config *config, enum config_option option,
			 char text[WHERE_BYTES])
{
	config_where(config, option, text, WHERE_BYTES);
	return text;
}

/* The option by which others are to be found. */
static bool find_discovery(const struct config *config, enum config_option *ret_option)
{
	static const enum config_option options[] = {CONFIG_discovery, CONFIG_discovery_endpoints,
						     CONFIG_discovery_srv};

	for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
		char text[2];

		config_text(config, options[i], text, sizeof(text));
		*ret_option = options[i];
		if (text[0])
			return true;
	}
	return false;
}

/* What the options say of other members, for people; false: nothing. */
static bool speaks_of_others(const struct config *config, char *what, size_t what_bytes)
{
	char names[NAMES_BYTES], text[WHERE_BYTES];
	size_t count = count_members(config->initial_cluster, names);
	enum config_option discovery;

	if (count > 1)
		snprintf(what, what_bytes, "initial-cluster (%s) names %zu members (%s)",
			 where(config, CONFIG_initial_cluster, text), count, names);
	else if (find_discovery(config, &discovery))
		snprintf(what, what_bytes, "%s (%s) enables discovery of other members",
			 config_flag(discovery), where(config, discovery, text));
	else
		return false;
	return true;
}

bool members_refuse(const struct config *config, char *why, size_t why_bytes)
{
	char what[WHAT_BYTES], text[WHERE_BYTES];

	if (speaks_of_others(config, what, sizeof(what)))
		snprintf(why, why_bytes,
			 "%s: kedge does not form an etcd cluster, so each would get a separate"
			 " database. Start one replica without this option. If %.100s had a"
			 " database, check that its disk is mounted",
			 what, config->data_dir);
	else if (!strcasecmp(config->initial_cluster_state, "existing"))
		snprintf(why, why_bytes,
			 "initial-cluster-state (%s) is \"existing\", but %.100s has no database."
			 " Check that its disk is mounted, restore a snapshot, or set the option"
			 " to \"new\" to create an empty database",
			 where(config, CONFIG_initial_cluster_state, text), config->data_dir);
	else
		return false;
	return true;
}

void members_warn(const struct config *config)
{
	char what[WHAT_BYTES];

	if (speaks_of_others(config, what, sizeof(what)))
		log_warn("kedge does not form an etcd cluster. If the other members also run kedge,"
			 " each has a separate database: point all clients at only one of them",
			 LOG_STRING("because", what));
}
