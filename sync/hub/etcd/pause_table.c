/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/pause_table.h"

#include "shim/base/problem.h"
#include "sync/enrol/file.h"
#include "sync/etcd/keys.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define VERSION_MAX (INT64_C(1) << 53) /* the largest integer that every JSON reader keeps exact */
#define VERSION_TEXT_BYTES 24
#define PUSH_TRIES 8 /* each failure means that another hub has written meanwhile */

static enum err no_memory(char *problem)
{
	return problem_say(problem, fault(ERR_NOMEM, "the table of pauses"), "out of memory");
}

/* --- the table -------------------------------------------------------------------------------- */

static int64_t version_of(const json_t *table, const char *site)
{
	return json_integer_value(json_object_get(table, site));
}

/* Names become file names, so those from the etcd are checked too. */
static bool is_valid(const char *site, int64_t version)
{
	char problem[ENROL_PROBLEM_BYTES];

	return version && version > -VERSION_MAX && version < VERSION_MAX &&
	       (!site[0] || site_name_is_valid(bytes_of_string(site), problem));
}

/* A pause wins a tie. */
static bool merge_one(json_t *table, const char *site, int64_t version)
{
	int64_t known = version_of(table, site);

	if (!is_valid(site, version) || llabs(version) < llabs(known) ||
	    (llabs(version) == llabs(known) && version <= known))
		return true;
	return !json_object_set_new(table, site, json_integer(version));
}

bool pause_table_has(const json_t *table, const char *site)
{
	return version_of(table, site) > 0;
}

bool pause_table_set(json_t *table, const char *site, bool is_paused, int64_t wall_ms)
{
	int64_t version = llabs(version_of(table, site)) + 1;

	if (version < wall_ms)
		version = wall_ms;
	return !json_object_set_new(table, site, json_integer(is_paused ? version : -version));
}

/* --- files ------------------------------------------------------------------------------------ */

/* Returns 0 if there is no such file. */
static int64_t file_version(const char *folder, const char *name)
{
	struct buffer text = BUFFER_INIT(VERSION_TEXT_BYTES);
	char path[PATH_BYTES], problem[ENROL_PROBLEM_BYTES];
	int64_t version = 0;
	struct stat file;
	bool found;

	if (stat(path_join(folder, name, path), &file))
		return 0;
	if (!file_read(folder, name, &text, &found, problem) &&
	    buffer_append(&text, BYTES_LITERAL("\0")))
		version = strtoll((const char *)buffer_bytes(&text).data, NULL, 10);
	buffer_fini(&text);
	if (version <= 0 || version >= VERSION_MAX)
		version = (int64_t)file.st_mtim.tv_sec * 1000;
	return version > 0 ? version : 1;
}

json_t *pause_table_load(const char *data_dir, char problem[STORE_PROBLEM_BYTES])
{
	const size_t prefix = sizeof(PAUSE_FILE_PREFIX) - 1;
	char folder[PATH_BYTES];
	DIR *directory = opendir(folder_of(data_dir, folder));
	const struct dirent *entry;
	json_t *table;
	bool ok;

	if (!directory) {
		problem_say(problem, ERR_STORAGE, "cannot read the directory %s: %s", folder,
			    strerror(errno));
		return NULL;
	}
	table = json_object();
	ok = table;
	while (ok && (entry = readdir(directory)))
		if (!strncmp(entry->d_name, PAUSE_FILE_PREFIX, prefix))
			ok = merge_one(table, entry->d_name + prefix,
				       file_version(folder, entry->d_name));
	closedir(directory);
	if (ok)
		return table;
	json_decref(table);
	no_memory(problem);
	return NULL;
}

static enum err save_one(const char *folder, const char *site, int64_t version, char *problem)
{
	char name[sizeof(PAUSE_FILE_PREFIX) + ENROL_NAME_BYTES_MAX], text[VERSION_TEXT_BYTES];

	snprintf(name, sizeof(name), PAUSE_FILE_PREFIX "%s", site);
	if (version < 0)
		return file_exists(folder, name) ? file_remove(folder, name, problem) : ERR_OK;
	if (file_version(folder, name) == version)
		return ERR_OK;
	snprintf(text, sizeof(text), "%lld\n", (long long)version);
	return file_replace(folder, name, bytes_of_string(text), problem);
}

enum err pause_table_save(const json_t *table, const char *data_dir,
			  char problem[STORE_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];
	enum err e = ERR_OK;
	const char *site;
	json_t *version;

	folder_of(data_dir, folder);
	json_object_foreach((json_t *)table, site, version)
	{
		if (!e)
			e = save_one(folder, site, json_integer_value(version), problem);
	}
	return e;
}

/* --- the etcd --------------------------------------------------------------------------------- */

struct stored_pauses {
	int64_t mod_revision;
	bool is_current; /* the etcd has every decision of the merged table */
};

/* A value that is not a table counts as an empty one, and the next push replaces it. */
static enum err pull(json_t *table, struct etcd_client *client, struct stored_pauses *ret_stored,
		     char *problem)
{
	json_t *theirs = NULL, *version;
	const char *site;
	bool ok = true;
	struct kv kv;

	if (keys_get(client, BYTES_LITERAL(PAUSE_TABLE_KEY), 0, &kv, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	if (kv.value.size && kv.value.size <= PAUSE_TABLE_BYTES_MAX)
		theirs = json_loadb((const char *)kv.value.data, kv.value.size, 0, NULL);
	json_object_foreach(theirs, site, version)
	{
		ok = ok && merge_one(table, site, json_integer_value(version));
	}
	ret_stored->mod_revision = kv.mod_revision;
	ret_stored->is_current = !json_object_size(table) || json_equal(table, theirs);
	json_decref(theirs);
	return ok ? ERR_OK : no_memory(problem);
}

enum err pause_table_pull(json_t *table, struct etcd_client *client,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct stored_pauses stored;

	return pull(table, client, &stored, problem);
}

/* AGAIN: the key has changed since it was read. */
static enum err put(const json_t *table, struct etcd_client *client, int64_t mod_revision,
		    char *problem)
{
	char *text = json_dumps(table, JSON_COMPACT);
	enum err e = ERR_OK;

	if (!text)
		return no_memory(problem);
	if (strlen(text) > PAUSE_TABLE_BYTES_MAX)
		e = problem_say(problem, ERR_REQUEST_TOO_LARGE,
				"the etcd key " PAUSE_TABLE_KEY " would exceed %d bytes",
				PAUSE_TABLE_BYTES_MAX);
	else
		e = keys_swap(client, BYTES_LITERAL(PAUSE_TABLE_KEY), bytes_of_string(text),
			      &mod_revision, problem);
	free(text);
	return e;
}

enum err pause_table_push(json_t *table, struct etcd_client *client,
			  char problem[STORE_PROBLEM_BYTES])
{
	enum err e = ERR_AGAIN;

	for (int i = 0; e == ERR_AGAIN && i < PUSH_TRIES; i++) {
		struct stored_pauses stored = {.is_current = false};

		e = pull(table, client, &stored, problem);
		if (!e && !stored.is_current)
			e = put(table, client, stored.mod_revision, problem);
	}
	return e;
}

enum err pause_table_move(const char *data_dir, struct etcd_client *client,
			  char problem[STORE_PROBLEM_BYTES])
{
	json_t *table = pause_table_load(data_dir, problem);
	enum err e = table ? pause_table_push(table, client, problem) : ERR_STORAGE;

	if (!e)
		e = pause_table_save(table, data_dir, problem);
	json_decref(table);
	return e;
}
