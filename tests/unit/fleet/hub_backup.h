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

#define RECEIPT BERLIN RECEIPT_KEYS "shop"

static const char *const site_names[SITES] = {"berlin", "oslo", "rome"};

#define assert_held(site, version) \
	do { \
		assert_string_equal(app_at(site), version); \
		assert_string_equal(runs[site], ""); \
		assert_contains(site_summary(site_names[site]), "The site has a release"); \
	} while (0)

#define assert_ready(site, version, jobs) \
	do { \
		assert_contains(site_summary(site_names[site]), "Ready"); \
		assert_string_equal(app_at(site), version); \
		assert_string_equal(runs[site], jobs); \
	} while (0)

static inline void begin_with_backup(void)
{
	begin_with_helm();
	install(1);
	runs[AT_BERLIN] = runs[AT_OSLO] = "";
	back_up();
}

static inline void set_app(int version)
{
	put_app(version);
	pass(SETTLE_S);
}

static inline void annotate_receipt(const char *name, const char *value)
{
	struct stored_object object;
	struct stored_edit edit;

	stored_open(&work, hub_get(RECEIPT), &object);
	edit = stored_edit_copy(&work, &object);
	stored_edit_annotate(&edit, name, bytes_of_string(value));
	hub_put(RECEIPT, stored_edit_finish(&edit));
}

#endif
