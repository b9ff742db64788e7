/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots in etcd's format: a store that went through one is the same store, and damage is told.
 * That an etcd takes them is tested by tests/cli/migrate/snapshot.sh. */
#include "shim/snapshot/etcd_image.h"

#include "shim/repair/rebuild.h"
#include "shim/snapshot/bolt.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/snapshot/bolt_tree.h"
#include "shim/snapshot/extra.h"
#include "shim/store/files/trailer.h"
#include "shim/store/read/etcd_row.h"
#include "shim/store/sync.h"
#include "tests/lib/store_rig.h"

#include <openssl/sha.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define PATH_BYTES 256
#define BIG_BYTES 100000
#define STEPS 600
#define DAMAGED_FILES 40

struct scene {
	struct rig rig;
	struct rig restored;
	struct rig_random random;
	char file[PATH_BYTES];
	char data_dir[PATH_BYTES];
	uint8_t *data; /* of the file */
	size_t size;
};

/* --- a store with something of everything ----------------------------------------------------- */

/* Keys with s are those that sync. */
static const void *in_scope(void *context, struct bytes key)
{
	(void)context;
	return key.data[0] == 's' ? "the rule" : NULL;
}

static enum err stamp(void *context, struct apply *apply, const struct stamp_row *row,
		      struct bytes *ret_meta)
{
	static char meta[32];

	(void)context;
	(void)apply;
	snprintf(meta, sizeof(meta), "stamp %lld", (long long)row->revision);
	*ret_meta = bytes_of_string(meta);
	return ERR_OK;
}

/* One transaction of sync: rows that clients see and others that they do not, and a record. */
static enum err merge(struct apply *apply, void *context)
{
	struct rig_random *random = context;
	char key[16], name[1000];

	for (uint64_t i = 0, count = 1 + rig_random(random, 3); i < count; i++) {
		struct kv kv = {.value = BYTES_LITERAL("merged")};
		bool visible = rig_random(random, 2);

		snprintf(key, sizeof(key), "s%u", (unsigned)(i * 10 + rig_random(random, 9)));
		kv.key = bytes_of_string(key);
		if (rig_random(random, 4))
			assert_int_equal(apply_put(apply, &kv, BYTES_LITERAL("meta"), visible),
					 ERR_OK);
		else
			assert_int_equal(
				apply_delete(apply, kv.key, BYTES_LITERAL("gone"), visible),
				ERR_OK);
	}
	snprintf(name, sizeof(name), "record %0900llu",
		 (unsigned long long)rig_random(random, 5000));
	return apply_set_state(apply, bytes_of_string(name),
			       bytes_of(name, rig_random(random, sizeof(name))));
}

static void put_big(struct rig *rig)
{
	char *big = malloc(BIG_BYTES + 1);

	assert_non_null(big);
	memset(big, 'b', BIG_BYTES);
	big[BIG_BYTES] = 0;
	rig_put(rig, "big", big);
	free(big);
}

static void step(struct scene *scene)
{
	struct rig *rig = &scene->rig;
	struct op op = {.kind = OP_APPLY, .in.apply = {merge, &scene->random}};
	char key[16], value[64];

	snprintf(key, sizeof(key), "%c%llu", rig_random(&scene->random, 2) ? 's' : 'k',
		 (unsigned long long)rig_random(&scene->random, 40));
	snprintf(value, sizeof(value), "%*d", (int)rig_random(&scene->random, 60), 1);
	switch (rig_random(&scene->random, 12)) {
	case 0:
		assert_int_equal(rig_do(rig, &op), ERR_OK);
		break;
	case 1:
	case 2:
		rig_delete(rig, key, NULL);
		break;
	case 3:
		rig_delete(rig, key, "s2"); /* many rows of one revision, or none */
		break;
	default:
		rig_put(rig, key, value);
	}
	rig_forget(rig);
}

static void fill(struct scene *scene)
{
	struct rig *rig = &scene->rig;

	assert_int_equal(rig_grant(rig, 7, 600), ERR_OK);
	assert_int_equal(rig_grant(rig, -7, 700), ERR_OK);
	assert_int_equal(rig_grant(rig, INT64_MAX, 800), ERR_OK);
	for (int i = 0; i < STEPS; i++) {
		step(scene);
		if (i == STEPS / 2)
			assert_int_equal(rig_compact(rig, store_head(rig->store) - 20, true),
					 ERR_OK);
		if (i % 200 == 0)
			put_big(rig);
	}
}

/* --- there and back --------------------------------------------------------------------------- */

static void image_read(struct scene *scene, struct etcd_image *image)
{
	struct buffer all = BUFFER_INIT(SIZE_MAX / 2);
	struct bytes piece;

	do {
		assert_int_equal(etcd_image_next(image, &piece), ERR_OK);
		assert_true(buffer_append(&all, piece));
	} while (piece.size);
	assert_int_equal(all.size, etcd_image_bytes(image));
	free(scene->data);
	scene->size = all.size + SNAPSHOT_TRAILER_BYTES;
	scene->data = malloc(scene->size);
	assert_non_null(scene->data);
	memcpy(scene->data, buffer_bytes(&all).data, all.size);
	SHA256(scene->data, all.size, scene->data + all.size);
	buffer_fini(&all);
}

static struct etcd_image *image_open(struct scene *scene)
{
	struct etcd_image *image = NULL;

	assert_int_equal(etcd_image_open(scene->rig.store, scene->rig.dir, &image), ERR_OK);
	return image;
}

static void file_write(struct scene *scene, size_t size)
{
	FILE *file = fopen(scene->file, "wb");

	assert_non_null(file);
	assert_int_equal(fwrite(scene->data, 1, size, file), size);
	assert_int_equal(fclose(file), 0);
}

static void restore(struct scene *scene, const struct restore_how *how)
{
	char problem[STORE_PROBLEM_BYTES] = "";

	if (store_snapshot_restore(scene->file, scene->data_dir, how, problem))
		fail_msg("%s", problem);
	assert_string_equal(problem, "");
	scene->restored.config.data_dir = scene->data_dir;
	arena_init(&scene->restored.arena, 1 << 20);
	if (rig_up(&scene->restored, problem))
		fail_msg("%s", problem);
}

static void restored_end(struct scene *scene)
{
	rig_down(&scene->restored);
	arena_fini(&scene->restored.arena);
	rig_remove_folder(scene->data_dir);
}

/* What a snapshot in kedge's own format has in it: rows with all that sync knows, leases,
 * records. */
static uint32_t contents_of(struct scene *scene, struct rig *rig)
{
	char problem[STORE_PROBLEM_BYTES] = "", path[PATH_BYTES + 8];
	struct snapshot_status status;

	snprintf(path, sizeof(path), "%s.own", scene->file);
	unlink(path);
	assert_int_equal(store_snapshot_save(rig->config.data_dir, path, problem), ERR_OK);
	assert_int_equal(store_snapshot_status(path, &status, problem), ERR_OK);
	return status.hash;
}

static int setup(void **state)
{
	struct scene *scene = calloc(1, sizeof(*scene));

	assert_non_null(scene);
	scene->random.state = rig_seed();
	scene->rig.config.no_fsync = true;
	scene->rig.config.stamp = (struct store_stamp){.in_scope = in_scope, .stamp = stamp};
	rig_open(&scene->rig);
	scene->restored.config.clock = &clock_system;
	scene->restored.config.no_fsync = true;
	snprintf(scene->file, sizeof(scene->file), "%s/snapshot", scene->rig.dir);
	snprintf(scene->data_dir, sizeof(scene->data_dir), "%s/restored", scene->rig.dir);
	fill(scene);
	*state = scene;
	return 0;
}

static int teardown(void **state)
{
	struct scene *scene = *state;

	rig_close(&scene->rig);
	free(scene->data);
	free(scene);
	return 0;
}

/* --- the tests -------------------------------------------------------------------------------- */

static void hashes_are_equal(struct scene *scene, int64_t from, int64_t to)
{
	for (int64_t revision = from; revision <= to; revision++) {
		struct store_hash here, there;

		assert_int_equal(store_hash_kv(scene->rig.reader, revision, &here), ERR_OK);
		assert_int_equal(store_hash_kv(scene->restored.reader, revision, &there), ERR_OK);
		assert_int_equal(here.hash, there.hash);
		assert_int_equal(here.compact_revision, there.compact_revision);
	}
}

static void with_its_history_a_store_comes_back_row_by_row(void **state)
{
	struct scene *scene = *state;
	struct etcd_image *image = image_open(scene);
	int64_t head = store_head(scene->rig.store);
	uint32_t here = 0, there = 1;

	image_read(scene, image);
	etcd_image_close(image);
	file_write(scene, scene->size);
	restore(scene, &(struct restore_how){.keeps_history = true});
	assert_int_equal(store_head(scene->restored.store), head);
	hashes_are_equal(scene, store_compacted(scene->rig.store), head);
	assert_int_equal(store_hash(scene->rig.reader, &here), ERR_OK);
	assert_int_equal(store_hash(scene->restored.reader, &there), ERR_OK);
	assert_int_equal(here, there);
	assert_int_equal(contents_of(scene, &scene->rig), contents_of(scene, &scene->restored));
	restored_end(scene);
}

static void without_it_as_from_a_snapshot_of_kedges_own_format(void **state)
{
	struct scene *scene = *state;
	struct etcd_image *image = image_open(scene);
	uint32_t contents = contents_of(scene, &scene->rig);

	image_read(scene, image);
	etcd_image_close(image);
	file_write(scene, scene->size - SNAPSHOT_TRAILER_BYTES);
	restore(scene, &(struct restore_how){.bump_revision = 1000});
	assert_int_equal(store_head(scene->restored.store), store_head(scene->rig.store) + 1000);
	assert_int_equal(contents_of(scene, &scene->restored), contents);
	restored_end(scene);
}

/* Clients write and compact while it is sent, and more records come than memory is meant for. */
static void a_snapshot_is_of_the_moment_at_which_it_began(void **state)
{
	struct scene *scene = *state;
	struct etcd_image *image;
	struct store_hash here, there;
	int64_t head;

	for (int i = 0; i < 1500; i++)
		assert_int_equal(
			rig_do(&scene->rig,
			       &(struct op){.kind = OP_APPLY, .in.apply = {merge, &scene->random}}),
			ERR_OK);
	head = store_head(scene->rig.store);
	assert_int_equal(store_hash_kv(scene->rig.reader, 0, &here), ERR_OK);
	image = image_open(scene);
	for (int i = 0; i < STEPS; i++)
		step(scene);
	assert_int_equal(rig_compact(&scene->rig, head + 20, false), ERR_OK);
	rig_advance(&scene->rig, 1000000000);
	image_read(scene, image);
	etcd_image_close(image);
	file_write(scene, scene->size);
	restore(scene, &(struct restore_how){.keeps_history = true});
	assert_int_equal(store_hash_kv(scene->restored.reader, 0, &there), ERR_OK);
	assert_int_equal(there.hash_revision, head);
	assert_int_equal(here.hash, there.hash);
	restored_end(scene);
}

static enum err merge_unseen(struct apply *apply, void *context)
{
	struct kv kv = {.key = BYTES_LITERAL("s1"), .value = BYTES_LITERAL("as it was")};

	(void)context;
	return apply_put(apply, &kv, BYTES_LITERAL("more is known"), false);
}

struct last {
	uint8_t key[ETCD_ROW_KEY_BYTES + 1];
	size_t key_bytes;
	size_t value_bytes;
};

static enum err on_entry(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct last *last = context;

	(void)problem;
	memcpy(last->key, key.data, key.size);
	last->key_bytes = key.size;
	last->value_bytes = value.size;
	return ERR_OK;
}

/* It would give out revisions a second time if it began at the newest one that clients saw. */
static void an_etcd_begins_at_a_revision_that_no_client_saw(void **state)
{
	struct scene *scene = *state;
	struct op op = {.kind = OP_APPLY, .in.apply = {merge_unseen, NULL}};
	char problem[STORE_PROBLEM_BYTES] = "";
	uint8_t key[ETCD_ROW_KEY_BYTES + 1];
	struct etcd_image *image;
	struct bolt *bolt = NULL;
	struct last last;
	int64_t head;

	assert_int_equal(rig_do(&scene->rig, &op), ERR_OK);
	head = store_head(scene->rig.store);
	image = image_open(scene);
	image_read(scene, image);
	etcd_image_close(image);
	file_write(scene, scene->size);
	assert_int_equal(bolt_open(scene->file, &bolt, problem), ERR_OK);
	assert_int_equal(bolt_scan(bolt, ETCD_ROW_BUCKET, on_entry, &last, problem), ERR_OK);
	bolt_close(bolt);
	assert_int_equal(last.key_bytes, etcd_row_key(key, ROW_OF(head, 0), false));
	assert_memory_equal(last.key, key, last.key_bytes);
	assert_int_equal(last.value_bytes, 0);
	restore(scene, &(struct restore_how){.keeps_history = true});
	assert_int_equal(store_head(scene->restored.store), head);
	assert_int_equal(contents_of(scene, &scene->rig), contents_of(scene, &scene->restored));
	restored_end(scene);
}

static void refused(struct scene *scene, size_t size, const char *words)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	struct snapshot_status status;

	file_write(scene, size);
	assert_int_not_equal(store_snapshot_status(scene->file, &status, problem), ERR_OK);
	if (!strstr(problem, words))
		fail_msg("no \"%s\" in: %s", words, problem);
	assert_int_not_equal(store_snapshot_restore(scene->file, scene->data_dir,
						    &(struct restore_how){.keeps_history = false},
						    problem),
			     ERR_OK);
	assert_int_not_equal(access(scene->data_dir, F_OK), 0);
}

static void a_cut_file_is_refused(void **state)
{
	struct scene *scene = *state;
	struct etcd_image *image = image_open(scene);
	size_t pages;

	image_read(scene, image);
	etcd_image_close(image);
	pages = scene->size / BOLT_PAGE_BYTES;
	for (int i = 0; i < 10; i++)
		refused(scene, (1 + rig_random(&scene->random, pages - 1)) * BOLT_PAGE_BYTES,
			"it is truncated");
	refused(scene, scene->size - BOLT_PAGE_BYTES, "it is truncated");
}

/* A flipped bit is refused for the checksum of the file.  Where that was cut off, it is refused or
 * was in a byte that says nothing. */
static void a_flipped_bit_is_refused(void **state)
{
	struct scene *scene = *state;
	struct etcd_image *image = image_open(scene);
	char problem[STORE_PROBLEM_BYTES] = "";
	struct snapshot_status whole, status;
	int refusals = 0;

	image_read(scene, image);
	etcd_image_close(image);
	file_write(scene, scene->size);
	assert_int_equal(store_snapshot_status(scene->file, &whole, problem), ERR_OK);
	for (int i = 0; i < 150; i++) {
		size_t at = rig_random(&scene->random, scene->size - SNAPSHOT_TRAILER_BYTES);

		scene->data[at] ^= 1 << i % 8;
		if (i < 10 && at > 4 * BOLT_PAGE_BYTES)
			refused(scene, scene->size, "its SHA-256 does not match");
		file_write(scene, scene->size - SNAPSHOT_TRAILER_BYTES);
		if (store_snapshot_status(scene->file, &status, problem))
			refusals++;
		else
			assert_int_equal(status.hash, whole.hash);
		scene->data[at] ^= 1 << i % 8;
	}
	assert_true(refusals > 50);
}

/* Makes the file one that an etcd wrote last, with all checksums that such a one has. */
static void mend(struct scene *scene)
{
	uint8_t *meta = scene->data + BOLT_HEAD_BYTES;
	size_t size = scene->size - SNAPSHOT_TRAILER_BYTES;

	bolt_put(meta + 48, 2, 8);
	bolt_put(meta + BOLT_META_SUMMED_BYTES, bolt_sum(meta), 8);
	SHA256(scene->data, size, scene->data + size);
}

/* Of damage that no checksum tells it is refused in words, or gives a store that serves. */
static void damage_with_right_checksums_makes_no_broken_store(void **state)
{
	struct scene *scene = *state;
	struct etcd_image *image = image_open(scene);
	const struct restore_how how = {.keeps_history = true};
	uint8_t *whole;

	image_read(scene, image);
	etcd_image_close(image);
	whole = malloc(scene->size);
	assert_non_null(whole);
	memcpy(whole, scene->data, scene->size);
	for (int i = 0; i < DAMAGED_FILES; i++) {
		char problem[STORE_PROBLEM_BYTES] = "";

		memcpy(scene->data, whole, scene->size);
		for (uint64_t left = 1 + rig_random(&scene->random, 4); left;) {
			size_t at = BOLT_BEGINNING_BYTES +
				    rig_random(&scene->random, scene->size - BOLT_BEGINNING_BYTES);

			if (scene->data[at] == 'b' || !scene->data[at])
				continue; /* of a big value, or behind the last one of a page */
			scene->data[at] ^= (uint8_t)(1 + rig_random(&scene->random, 255));
			left--;
		}
		mend(scene);
		file_write(scene, scene->size);
		if (store_snapshot_restore(scene->file, scene->data_dir, &how, problem)) {
			assert_string_not_equal(problem, "");
			continue;
		}
		scene->restored.config.data_dir = scene->data_dir;
		arena_init(&scene->restored.arena, 1 << 20);
		if (rig_up(&scene->restored, problem))
			fail_msg("%s", problem);
		restored_end(scene);
	}
	free(whole);
}

/* The rows after this revision then count as written by etcd. */
static void lower_recorded_head(struct scene *scene, int64_t head)
{
	static const char entry[] = EXTRA_NUMBERS "\x09"; /* the key, and the tag of the head */
	uint8_t *found = memmem(scene->data, scene->size, entry, strlen(entry));

	assert_non_null(found);
	bolt_put(found + strlen(entry), (uint64_t)head, 8);
	mend(scene);
}

/* Without its sync metadata, a snapshot can neither roll back other sites nor supply rows. */
static void only_a_snapshot_that_etcd_has_not_written_to_serves_rollbacks_and_repairs(void **state)
{
	struct scene *scene = *state;
	int64_t head = rig_put(&scene->rig, "last", "value");
	struct etcd_image *image = image_open(scene);
	const struct restore_how how = {.rolls_back = true};
	const struct rebuild_donor donor = {.path = scene->file, .is_required = true};
	const struct rebuild_options repair = {
		.data_dir = scene->rig.dir, .donors = &donor, .donor_count = 1, .is_dry_run = true};
	char problem[STORE_PROBLEM_BYTES] = "";
	struct rebuild_outcome outcome;

	image_read(scene, image);
	etcd_image_close(image);
	file_write(scene, scene->size);
	restore(scene, &how);
	assert_true(store_rolls_back(scene->restored.store));
	restored_end(scene);
	rig_down(&scene->rig);
	assert_int_equal(rebuild_database(&repair, &(struct check_report){0}, &outcome, problem),
			 ERR_OK);
	lower_recorded_head(scene, head - 1);
	file_write(scene, scene->size);
	assert_int_equal(store_snapshot_restore(scene->file, scene->data_dir, &how, problem),
			 ERR_STORAGE);
	assert_int_equal(rebuild_database(&repair, &(struct check_report){0}, &outcome, problem),
			 ERR_STORAGE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(with_its_history_a_store_comes_back_row_by_row),
		TEST(without_it_as_from_a_snapshot_of_kedges_own_format),
		TEST(a_snapshot_is_of_the_moment_at_which_it_began),
		TEST(an_etcd_begins_at_a_revision_that_no_client_saw),
		TEST(a_cut_file_is_refused),
		TEST(a_flipped_bit_is_refused),
		TEST(damage_with_right_checksums_makes_no_broken_store),
		TEST(only_a_snapshot_that_etcd_has_not_written_to_serves_rollbacks_and_repairs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
