/* SPDX-License-Identifier: Apache-2.0 */
/* rig.h - a store with a ledger of its writes, and the means to damage and rebuild it. */
#ifndef TESTS_UNIT_REPAIR_RIG_H
#define TESTS_UNIT_REPAIR_RIG_H

#include "shim/repair/rebuild.h"
#include "shim/snapshot/check.h"
#include "shim/store/load.h"
#include "tests/lib/store_rig.h"

#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define KEYS 60
#define REVISIONS 1000
#define VALUE_BYTES 8000
#define PATH_BYTES 256

struct site {
	struct rig rig;
	int64_t head;
	int16_t written[REVISIONS][KEYS]; /* the revision of each key's value; 0: it is absent */
	int16_t sizes[REVISIONS];
	char db[PATH_BYTES], copy_dir[PATH_BYTES / 2 + 16], copy[PATH_BYTES];
	struct rebuild_donor donor;
	struct rebuild_options options;
	struct rebuild_outcome outcome;
	struct check_report report;
	struct index *index;
};

static inline int site_setup(void **state)
{
	struct site *site = calloc(1, sizeof(*site));

	assert_non_null(site);
	rig_open(&site->rig);
	site->head = 1;
	snprintf(site->db, PATH_BYTES, "%s/" STORE_DB_NAME, site->rig.dir);
	snprintf(site->copy_dir, sizeof(site->copy_dir), "%s/copy", site->rig.dir);
	snprintf(site->copy, PATH_BYTES, "%s/" STORE_DB_NAME, site->copy_dir);
	site->donor.path = site->copy;
	site->options = (struct rebuild_options){
		.data_dir = site->rig.dir, .donors = &site->donor, .is_automatic = true};
	*state = site;
	return 0;
}

static inline int remove_below(const char *path, const struct stat *status, int type,
			       struct FTW *at)
{
	(void)status;
	(void)type;
	return at->level ? remove(path) : 0;
}

static inline int site_teardown(void **state)
{
	struct site *site = *state;

	if (site->rig.store)
		rig_down(&site->rig);
	nftw(site->rig.dir, remove_below, 4, FTW_DEPTH | FTW_PHYS);
	rig_close(&site->rig);
	index_free(site->index);
	free(site);
	return 0;
}

static inline const char *key_name(int key)
{
	static char name[24];

	snprintf(name, sizeof(name), "key-%02d", key);
	return name;
}

static inline const char *value_of(const struct site *site, int64_t revision)
{
	static char value[INT16_MAX + 32];

	snprintf(value, sizeof(value), "value-%d-%0*d", (int)revision, site->sizes[revision],
		 (int)revision);
	return value;
}

/* A size of 0 deletes the key. */
static inline void site_write(struct site *site, int key, int size)
{
	int64_t revision = site->head + 1;

	if (!size && !rig_delete(&site->rig, key_name(key), ""))
		return;
	site->sizes[revision] = (int16_t)size;
	if (size)
		assert_int_equal(rig_put(&site->rig, key_name(key), value_of(site, revision)),
				 revision);
	memcpy(site->written[revision], site->written[site->head], sizeof(*site->written));
	site->written[revision][key] = (int16_t)(size ? revision : 0);
	site->head = revision;
}

static inline void site_up(struct site *site)
{
	char problem[PROBLEM_BYTES];

	assert_int_equal(rig_up(&site->rig, problem), ERR_OK);
}

/* Makes a donor from the database as it is now. */
static inline void site_copy(struct site *site)
{
	rig_down(&site->rig);
	rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME);
	site_up(site);
	site->options.donor_count = 1;
}

/* Stops the store as a server does that has found damage. */
static inline void site_stop_with_index(struct site *site)
{
	store_reader_free(site->rig.reader);
	store_stop(site->rig.store);
	site->options.index = site->index = load_take_index(site->rig.store);
	site->options.known_head = site->head;
	store_close(site->rig.store);
	site->rig.store = NULL;
	site->rig.reader = NULL;
}

static inline void overwrite(const char *path, off_t offset, const void *data, size_t size)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC);

	assert_int_equal(pwrite(fd, data, size, offset), size);
	close(fd);
}

static inline struct bytes file_contents(const char *path)
{
	static uint8_t data[4 * MIB];
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t size = read(fd, data, sizeof(data));

	assert_in_range(size, 0, sizeof(data) - 1);
	close(fd);
	return bytes_of(data, (size_t)size);
}

static inline enum err site_rebuild(struct site *site)
{
	char problem[PROBLEM_BYTES];

	site->report = (struct check_report){0};
	return rebuild_database(&site->options, &site->report, &site->outcome, problem);
}

/* Fails the test if the store answers anything but the ledger's value or an error. */
static inline enum err site_read(struct site *site, int key, int64_t revision)
{
	struct range_op op = {.key = bytes_of_string(key_name(key)), .revision = revision};
	int written = site->written[revision ? revision : site->head][key];
	struct range_result result = {0};
	enum err e = store_range(site->rig.reader, &op, &site->rig.arena, &result);

	if (!e)
		assert_int_equal(result.kv_count, written != 0);
	if (!e && result.kv_count)
		assert_true(
			bytes_equal(result.kvs[0].value, bytes_of_string(value_of(site, written))));
	rig_forget(&site->rig);
	return e;
}

/* Starts the store, and compares the present and the remaining history with the ledger. */
static inline void site_verify(struct site *site)
{
	struct check_report report = {0};
	char problem[PROBLEM_BYTES];
	int64_t failed = 0;

	store_check(site->rig.dir, &report, problem);
	assert_int_equal(report.findings, site->outcome.lost_values);
	assert_int_equal(report.placeholders, site->outcome.lost_values);
	site_up(site);
	assert_int_equal(store_head(site->rig.store) > site->head,
			 !!(site->outcome.losses & ~LOSSES_IN_PLACE));
	for (int key = 0; key < KEYS; key++) {
		int64_t oldest = store_compacted(site->rig.store);
		enum err e = site_read(site, key, 0);

		failed += e != ERR_OK;
		for (int64_t at = oldest > 1 ? oldest : 1; !e && at < site->head; at += 13)
			assert_int_equal(site_read(site, key, at), ERR_OK);
	}
	assert_int_equal(failed, site->outcome.lost_values);
}

/* Key N gets the revision N + 2. */
static inline void fill(struct site *site)
{
	for (int key = 0; key < KEYS; key++)
		site_write(site, key, 300);
}

static inline const char *inside(const struct site *site, const char *name)
{
	static char path[PATH_BYTES];

	snprintf(path, sizeof(path), "%s/%s", site->rig.dir, name);
	return path;
}

static inline off_t find(const char *path, const char *text)
{
	struct bytes file = file_contents(path);
	const uint8_t *found = memmem(file.data, file.size, text, strlen(text));

	assert_non_null(found);
	return found - file.data;
}

static inline void assert_exact(struct site *site)
{
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.losses, 0);
	site_verify(site);
}

#endif
