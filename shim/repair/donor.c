/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/donor.h"

#include "shim/snapshot/etcd_snapshot.h"
#include "shim/store/files/backup.h"
#include "shim/store/load.h"

#include <sys/param.h>
#include <unistd.h>

#define CONVERTED_NAME "donor.kedge" /* with FRESH_PART, the name of a leftover file */

/* --- opening ---------------------------------------------------------------------------------- */

/* etcd's format has no cluster ID, so only the rows can show whose snapshot it is. */
static enum err convert(struct etcd_snapshot *snapshot, const char *data_dir, uint64_t cluster_id,
			struct remains **ret_remains, char *problem)
{
	const struct store_identity identity = {.cluster_id = cluster_id};
	struct fresh_file file;
	char path[PATH_MAX];
	enum err e;

	snprintf(path, sizeof(path), "%s/" CONVERTED_NAME, data_dir);
	e = fresh_open(&file, path, &identity);
	if (!e)
		e = etcd_snapshot_copy(snapshot, &file.conn, true, problem);
	if (!e)
		e = conn_setting_set(&file.conn, SETTING_HEAD,
				     etcd_snapshot_status(snapshot).revision);
	if (!e)
		e = conn_setting_set(&file.conn, SETTING_COMPACTED,
				     etcd_snapshot_compacted(snapshot));
	if (!e)
		e = conn_do(&file.conn, STMT_COMMIT);
	conn_close(&file.conn);
	if (!e)
		e = remains_open(file.part_path, false, ret_remains);
	fresh_fini(&file);
	return e;
}

static enum err open_etcd(struct donor *donor, const char *path, const char *data_dir,
			  uint64_t cluster_id, char *problem)
{
	struct etcd_snapshot *snapshot = NULL;
	enum err e = etcd_snapshot_open(path, &snapshot, problem);

	if (!e && etcd_snapshot_forgets(snapshot))
		e = problem_say(problem, ERR_STORAGE,
				"cannot repair from %s: etcd has written to it. Use an unmodified "
				"snapshot that kedge created",
				path);
	if (!e)
		e = convert(snapshot, data_dir, cluster_id, &donor->remains, problem);
	etcd_snapshot_close(snapshot);
	return e;
}

/* Diverged histories assign the same numbers to different rows.  A row that is identical in both
 * therefore proves the history before it. */
static void compare(struct donor *donor, const struct remains *own)
{
	const struct remains *other = donor->remains;
	int64_t end = last_row_of(MIN(own->head, other->head));
	bool is_last_identical = false;

	donor->is_related = own->cluster_id && own->cluster_id == other->cluster_id;
	for (size_t i = 0; i < other->log->count && donor->is_related; i++) {
		const struct row_entry *theirs = &other->log->entries[i];
		const struct row_entry *ours = catalog_find(own->log, theirs->number);

		if (theirs->number > end)
			break;
		is_last_identical = false;
		if (!ours || ours->state == STATE_BAD_HEADER)
			continue;
		if (ours->header_crc == theirs->header_crc &&
		    ours->value_crc == theirs->value_crc) {
			donor->common = theirs->number;
			is_last_identical = true;
		} else if (ours->header_crc != theirs->header_crc ||
			   (ours->state == STATE_INTACT && theirs->state == STATE_INTACT)) {
			donor->is_related = false;
		}
	}
	if (is_last_identical && !catalog_has_gap(other->log, donor->common, end))
		donor->common = end;
	donor->is_same_run =
		donor->is_related && salvage_setting(own->small, SETTING_TERM, -1) ==
					     salvage_setting(other->small, SETTING_TERM, -2);
}

enum err donor_open(struct donor *donor, const struct rebuild_donor *given, const char *data_dir,
		    const struct remains *own, char problem[PROBLEM_BYTES])
{
	struct snapshot_status status;
	enum err e;

	*donor = (struct donor){.is_chosen = given->is_required};
	if (etcd_snapshot_is_one(given->path))
		e = open_etcd(donor, given->path, data_dir, own->cluster_id, problem);
	else
		e = remains_open(given->path, false, &donor->remains);
	/* The check of a snapshot explains what the file is instead. */
	if (!e && !donor->remains->cluster_id && !donor->remains->log->count)
		e = store_snapshot_status(given->path, &status, problem);
	if (!e)
		e = remains_find_gaps(donor->remains, false);
	if (e) {
		donor_close(donor);
		return e;
	}
	if (given->is_peer && !donor->remains->cluster_id)
		donor->remains->cluster_id = own->cluster_id;
	catalog_assert_sorted(donor->remains->log);
	compare(donor, own);
	if (given->common_revision)
		donor->common = last_row_of(
			MIN(given->common_revision, MIN(own->head, donor->remains->head)));
	return ERR_OK;
}

void donor_close(struct donor *donor)
{
	remains_close(donor->remains);
	*donor = (struct donor){0};
}

/* --- giving rows ------------------------------------------------------------------------------ */

/* The checksum of a value covers the row's number.  Sync metadata identifies a write by itself. */
static bool is_same_version(const struct donor *donor, const struct row_entry *ours,
			    const struct row_entry *theirs)
{
	bool is_same_value = ours->value_crc && ours->value_crc == theirs->value_crc;

	if (ours->state == STATE_BAD_HEADER)
		return is_same_value && (donor->is_related || ours->number <= donor->common);
	return ours->header_crc == theirs->header_crc &&
	       (is_same_value || ours->has_meta || donor->is_same_run ||
		ours->number <= donor->common);
}

int64_t donor_replace_rows(const struct donor *donor, struct remains *own)
{
	int64_t given = 0;

	for (size_t i = 0; i < own->log->count; i++) {
		struct row_entry *ours = &own->log->entries[i];
		const struct row_entry *theirs;

		if (ours->state == STATE_INTACT || ours->is_swept)
			continue;
		theirs = catalog_find(donor->remains->log, ours->number);
		if (theirs && theirs->state == STATE_INTACT &&
		    is_same_version(donor, ours, theirs)) {
			*ours = *theirs;
			/* A row with a damaged header did not count for the head. */
			own->head = MAX(own->head, row_main(ours->number));
			given++;
		}
	}
	catalog_assert_sorted(own->log);
	return given;
}

/* Returns the next row that either log has.  `at` holds the position in each of them. */
static const struct row_entry *next_of_both(const struct catalog *one, const struct catalog *other,
					    size_t at[2])
{
	const struct row_entry *a = at[0] < one->count ? &one->entries[at[0]] : NULL;
	const struct row_entry *b = at[1] < other->count ? &other->entries[at[1]] : NULL;
	const struct row_entry *next = a && (!b || a->number <= b->number) ? a : b;

	at[0] += a && a->number == next->number;
	at[1] += b && b->number == next->number;
	return next;
}

/* A gap of `one` may hide a deletion that `other` has swept.  The deleted key's row could then be
 * left in `one`, at a place where `other` has a gap too and cannot contradict it.  Nothing is
 * hidden between two rows that follow each other directly. */
static bool may_hide_deletion(const struct remains *one, const struct remains *other)
{
	int64_t from, to = last_row_of(other->sweeping), before = 0;
	const struct row_entry *entry;
	size_t at[2] = {0};

	if (!other->log->gap_count)
		return false;
	from = MAX(last_row_of(one->swept) + 1, other->log->gaps[0].from);
	for (; (entry = next_of_both(one->log, other->log, at)); before = entry->number) {
		struct row row = {0};

		if (catalog_has_gap(one->log, MAX(from, before + 1), MIN(to, entry->number - 1)) &&
		    (salvage_row(entry, &row) || !load_follows(&row, before, NEVER_COMPACTED)))
			return true;
	}
	return catalog_has_gap(one->log, MAX(from, before + 1), to);
}

static bool has_swept(const struct remains *remains, int64_t number)
{
	return number <= last_row_of(remains->sweeping) && !catalog_find(remains->log, number) &&
	       !catalog_has_gap(remains->log, number, number);
}

void donor_mark_swept(const struct donor *donor, struct remains *own)
{
	for (size_t i = 0; i < own->log->count; i++)
		own->log->entries[i].is_swept |=
			has_swept(donor->remains, own->log->entries[i].number);
}

static void narrow_gaps(const struct donor *donor, struct catalog *log)
{
	const struct catalog *other = donor->remains->log;
	struct catalog left = {0};
	size_t first = 0;

	for (size_t i = 0; i < log->gap_count; i++) {
		struct gap gap = log->gaps[i];

		catalog_add_gap(&left, MAX(gap.from, donor->common + 1), gap.to);
		while (first < other->gap_count && other->gaps[first].to < gap.from)
			first++;
		for (size_t j = first; j < other->gap_count && other->gaps[j].from <= gap.to; j++)
			catalog_add_gap(&left, MAX(gap.from, other->gaps[j].from),
					MIN(gap.to, other->gaps[j].to));
	}
	catalog_take_gaps(log, &left);
}

int64_t donor_close_gaps(const struct donor *donor, struct remains *own)
{
	const struct remains *other = donor->remains;
	int64_t sweeping = MAX(own->sweeping, other->sweeping), given = 0;

	if (!catalog_has_gap(own->log, 1, donor->common) || last_row_of(sweeping) > donor->common ||
	    may_hide_deletion(own, other) || may_hide_deletion(other, own))
		return 0;
	donor_mark_swept(donor, own);
	for (size_t i = 0; i < other->log->count; i++) {
		struct row_entry entry = other->log->entries[i];

		if (entry.number > donor->common || catalog_find(own->log, entry.number))
			continue;
		entry.is_swept = has_swept(own, entry.number);
		given += !entry.is_swept;
		catalog_add(own->log, entry);
	}
	narrow_gaps(donor, own->log);
	catalog_assert_sorted(own->log);
	own->sweeping = sweeping;
	own->swept = MIN(own->swept, other->swept);
	return given;
}
