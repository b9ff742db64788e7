/* SPDX-License-Identifier: Apache-2.0 */
/* The repair, which reads pages, cells and WAL frames without SQLite.  The input is a byte of
 * options, followed by damage to a database, its WAL and a snapshot that serves as a donor.
 *
 * Invariants: a repair that fails gives a reason, and an automatic one then leaves the files as
 * they were.  After a repair, the store opens, has no damage except for the reported placeholders,
 * and returns only values that were written.  Unless a loss is reported, no key is missing. */
#include "tests/fuzz/damage.h"

#include "shim/repair/rebuild.h"
#include "shim/snapshot/check.h"
#include "shim/snapshot/local_snapshots.h"

#include <stdio.h>
#include <stdlib.h>

#define CHANGES_MAX 16

enum { DATABASE, WAL, DONOR, FILES };
enum {
	ACCEPTS_LOSS = 1,
	IS_AUTOMATIC = 2,
	HAS_DONOR = 4,
	FORGES_PAGES = 8, /* The checksums are computed again after the damage. */
	FORGES_FRAMES = 16,
	LACKS_WAL = 32,
};

static char folder[FUZZ_PATH_BYTES];
static char paths[FILES][FUZZ_PATH_BYTES + 32];

/* These two replace local_snapshots.c, so that no snapshot of this machine becomes a donor. */
size_t local_snapshots(const char *data_dir, char (*found)[PATH_MAX], size_t found_max)
{
	(void)data_dir, (void)found, (void)found_max;
	return 0;
}

void local_snapshots_remember(const char *data_dir, const char *path)
{
	(void)data_dir, (void)path;
}

static void remove_folder(void)
{
	fuzz_folder_remove(folder);
}

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	static const char *const names[FILES] = {"kedge.db", "kedge.db-wal", "donor"};

	(void)arg_count, (void)args;
	fuzz_folder_make(folder);
	atexit(remove_folder);
	for (int i = 0; i < FILES; i++)
		snprintf(paths[i], sizeof(paths[i]), "%s/%s", folder, names[i]);
	damage_base();
	return 0;
}

static struct bytes contents_of(const struct damage_file *file)
{
	return bytes_of(file->data, file->size);
}

static void write_files(struct fuzz_input *input, unsigned flags, struct damage_file files[FILES])
{
	damage_copy(damage_base()->db, &files[DATABASE]);
	damage_copy(damage_base()->wal, &files[WAL]);
	damage_copy(damage_base()->snapshot, &files[DONOR]);
	for (int i = 0; i < CHANGES_MAX && fuzz_more(input); i++)
		damage_bytes(input, &files[fuzz_below(input, FILES)]);
	if (flags & LACKS_WAL)
		files[WAL].size = 0;
	if (flags & FORGES_FRAMES)
		damage_mend_wal(&files[WAL]);
	if (flags & FORGES_PAGES) {
		damage_mend_pages(&files[DATABASE]);
		damage_mend_pages(&files[DONOR]);
	}
	for (int i = 0; i < FILES; i++)
		fuzz_file_write(paths[i], contents_of(&files[i]));
}

static void check_unchanged(const struct damage_file files[FILES])
{
	for (int i = 0; i < FILES; i++) {
		struct bytes found = fuzz_file_read(paths[i]);

		fuzz_must_say(bytes_equal(found, contents_of(&files[i])), paths[i]);
		free((void *)found.data);
	}
}

static void check_repaired(const struct rebuild_outcome *outcome, unsigned flags)
{
	const struct store_config config = {
		.data_dir = folder, .clock = &clock_system, .no_fsync = true};
	char problem[STORE_PROBLEM_BYTES] = "";
	struct check_report report = {0};
	struct store *store;
	int64_t key_count;

	(void)store_check(folder, &report, problem);
	fuzz_must_say(!store_open(&config, &store, problem), problem);
	fuzz_must(report.findings == outcome->lost_values);
	key_count = damage_judge(store);
	fuzz_must(key_count >= 0 || outcome->lost_values);
	/* Without the known head, a WAL that lacks its end looks like the result of a power cut. */
	if (!outcome->losses && flags & IS_AUTOMATIC && !(flags & (FORGES_PAGES | FORGES_FRAMES))) {
		fuzz_must(store_head(store) == damage_base()->head);
		fuzz_must(key_count == (int64_t)damage_base()->key_count);
	}
	store_close(store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	const unsigned flags = fuzz_byte(&input);
	const struct rebuild_options options = {
		.data_dir = folder,
		.donors = &(struct rebuild_donor){.path = paths[DONOR]},
		.donor_count = flags & HAS_DONOR ? 1 : 0,
		.known_head = flags & IS_AUTOMATIC ? damage_base()->head : 0,
		.accepted = flags & ACCEPTS_LOSS ? UINT_MAX : 0,
		.is_automatic = flags & IS_AUTOMATIC,
	};
	struct damage_file files[FILES];
	struct rebuild_outcome outcome;
	char problem[PROBLEM_BYTES];

	write_files(&input, flags, files);
	if (!rebuild_database(&options, &(struct check_report){0}, &outcome, problem)) {
		fuzz_must(!(outcome.losses & ~options.accepted));
		check_repaired(&outcome, flags);
	} else {
		fuzz_must(problem[0]);
		if (options.is_automatic)
			check_unchanged(files);
	}
	for (int i = 0; i < FILES; i++)
		free(files[i].data);
	fuzz_folder_empty(folder);
	return 0;
}
