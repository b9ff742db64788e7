/* SPDX-License-Identifier: Apache-2.0 */
/* hub_backup.h - a backup of the hub in memory, its restore, and `kedge fleet recover`. */
#ifndef TESTS_UNIT_FLEET_HUB_BACKUP_H
#define TESTS_UNIT_FLEET_HUB_BACKUP_H

#include "sync/fleet/recover.h"
#include "tests/unit/fleet/helm_app.h"

static struct hub_copy {
	struct kv kvs[HUB_KEYS_MAX];
	size_t count;
} backup, before_restore;

static inline void save_keys(struct hub_copy *copy)
{
	memcpy(copy->kvs, hub.kvs, sizeof(hub.kvs));
	copy->count = hub.count;
}

static inline void copy_keys(const struct hub_copy *copy, const char *prefix)
{
	hub.revision++;
	for (size_t i = hub.count; i--;)
		if (key_starts_with(hub.kvs[i].key, prefix))
			hub_write(hub.kvs[i].key, NO_OBJECT);
	for (size_t i = 0; i < copy->count; i++)
		if (key_starts_with(copy->kvs[i].key, prefix))
			hub_write(copy->kvs[i].key, copy->kvs[i].value);
}

static inline void back_up(void)
{
	save_keys(&backup);
}

/* The sites bring their twins up to date at once. */
static inline void restore(void)
{
	copy_keys(&backup, FLEET_KEYS);
	connect_berlin(!hub.disconnected);
	hub_restart_controller();
	runs[AT_BERLIN] = runs[AT_OSLO] = runs[AT_ROME] = "";
	pass(SETTLE_S);
}

static inline void restore_without_berlin(void)
{
	save_keys(&before_restore);
	copy_keys(&backup, BERLIN);
	connect_berlin(false);
	restore();
}

static inline void return_berlin(void)
{
	copy_keys(&before_restore, BERLIN);
	reconnect();
}

/* Returns the report with single quotes, or the refusal. */
static inline const char *recover(unsigned flags)
{
	struct fleet_controller *command = hub_new_controller(NULL);
	char message[FLEET_MESSAGE_BYTES];
	json_t *json = fleet_recover(command, NULL, flags, message);
	char *text = json_dumps(json, JSON_COMPACT);
	const char *result;

	for (char *at = text; at && (at = strchr(at, '"'));)
		*at = '\'';
	result = TEXT("%s", text ? text : message);
	free(text);
	json_decref(json);
	fleet_controller_free(command);
	pass(2 * SETTLE_S);
	return result;
}

#endif
