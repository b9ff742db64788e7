/* SPDX-License-Identifier: Apache-2.0 */
/* Keys out of an etcd's own database.  Its bucket "key" is a log like ours: each change of a key
 * under its revision.  So a first reading fills an index; the others give out what is newest. */
#include "shim/app/migrate/source.h"
#include "shim/app/migrate/wal_tail.h"
#include "shim/snapshot/etcd_rows.h"
#include "shim/snapshot/etcd_users.h"

#include "api/reader.h"
#include "shim/index/index.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/snapshot/etcd_small.h"
#include "shim/snapshot/records.h"
#include "shim/store/db/schema.h"

#include <stdlib.h>

#define IS_LEARNER "\"isLearner\":true" /* who has no vote has nothing that others lack */
#define FIRST 1				/* the revision of an etcd in which nothing was written */

struct bolt_source {
	struct source source;
	struct bolt *bolt;
	struct etcd_rows rows;
	struct index *index;
	int64_t applied; /* raft's index of the newest entry that is in it */
	int64_t members; /* of its cluster that vote */
	int64_t compacted;
	int64_t gap_end; /* the last revision that does not follow the one before it */
	const struct sink *sink;
};

static struct bolt_source *of(struct source *source)
{
	return (struct bolt_source *)source;
}

/* --- the first reading ------------------------------------------------------------------------ */

static enum err row_count(struct bolt_source *self, const struct row *row, char *problem)
{
	int64_t revision = row_main(row->rev);
	struct version version = {
		.row = row->rev,
		.tombstone = row->flags & ROW_TOMBSTONE,
		.invisible = row->flags & ROW_INVISIBLE,
	};

	if (revision > (self->source.revision ? self->source.revision : FIRST) + 1)
		self->gap_end = revision;
	self->source.revision = revision;
	if (prefix_has(self->source.prefix, row->key) && index_add(self->index, row->key, &version))
		return problem_say(problem, ERR_NOMEM, "out of memory");
	return ERR_OK;
}

static enum err rows_count(struct bolt_source *self, char *problem)
{
	struct row row;
	enum err e = etcd_rows_open(&self->rows, self->bolt, problem);

	while (!e && !(e = etcd_rows_next(&self->rows, &row, problem)) && row.rev)
		e = row_count(self, &row, problem);
	return e;
}

/* The head may be newer than the newest change: that one was of a key that is compacted away. */
static enum err on_meta(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct bolt_source *self = context;
	int64_t number = value.size >= 8 ? (int64_t)big_endian(value.data, 8) : 0;

	(void)problem;
	if (bytes_equal(key, BYTES_LITERAL(ETCD_META_INDEX)) && value.size == 8)
		self->applied = number;
	if ((bytes_equal(key, BYTES_LITERAL(ETCD_META_SCHEDULED)) ||
	     bytes_equal(key, BYTES_LITERAL(ETCD_META_FINISHED))) &&
	    number > self->compacted && number <= REV_MAIN_MAX)
		self->compacted = number;
	if (self->compacted > self->source.revision)
		self->source.revision = self->compacted;
	return ERR_OK;
}

static enum err on_member(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct bolt_source *self = context;

	(void)key;
	(void)problem;
	if (!memmem(value.data, value.size, IS_LEARNER, strlen(IS_LEARNER)))
		self->members++;
	return ERR_OK;
}

/* --- the others ------------------------------------------------------------------------------- */

static enum err row_give(struct bolt_source *self, const struct row *row, char *problem)
{
	struct version room;
	const struct version *newest = index_get(self->index, row->key, REV_MAIN_MAX, &room);
	struct kv kv = records_kv(row);

	if (!newest || newest->row != row->rev || newest->tombstone)
		return ERR_OK;
	return self->sink->key(self->sink->context, &kv, problem);
}

/* leasepb.Lease: 1 id, 2 TTL, 3 what was left of it. */
static enum err on_lease(void *context, struct bytes key, struct bytes value, char *problem)
{
	struct bolt_source *self = context;
	int64_t id = (int64_t)reader_find(value, 1, FIELD_VARINT).value;
	int64_t ttl_s = (int64_t)reader_find(value, 2, FIELD_VARINT).value;

	(void)key;
	return self->sink->lease(self->sink->context, id, ttl_s, problem);
}

static enum err read_again(struct source *source, const struct sink *sink, char *problem)
{
	struct bolt_source *self = of(source);
	struct row row;
	enum err e = etcd_rows_seek(&self->rows, 0, problem);

	self->sink = sink;
	while (!e && !(e = etcd_rows_next(&self->rows, &row, problem)) && row.rev)
		if (prefix_has(source->prefix, row.key))
			e = row_give(self, &row, problem);
	return e;
}

static enum err read_all(struct source *source, const struct sink *sink, char *problem)
{
	struct bolt_source *self = of(source);
	enum err e;

	self->sink = sink;
	e = bolt_scan(self->bolt, "lease", on_lease, self, problem);
	return e ? e : read_again(source, sink, problem);
}

/* --- life ------------------------------------------------------------------------------------- */

static void close_source(struct source *source)
{
	struct bolt_source *self = of(source);

	buffer_fini(&source->users);
	index_free(self->index);
	etcd_rows_close(&self->rows);
	bolt_close(self->bolt);
	free(self);
}

/* Each revision is a change of something, and above the compaction all are kept.  Pages of several
 * moments can make a tree that is sound and lacks thousands of keys. */
static enum err check_gap(struct bolt_source *self, char *problem)
{
	if (self->gap_end - 1 <= self->compacted)
		return ERR_OK;
	return problem_say(
		problem, ERR_DAMAGED,
		"cannot import %s: revision %lld is missing, so the file is corrupt "
		"or was copied while etcd was running. Use `etcdctl snapshot save FILE`, "
		"or stop etcd before you copy the file",
		self->source.name, (long long)(self->gap_end - 1));
}

/* An etcd acknowledges what most members have: one of them may lack it. */
static enum err remark(struct bolt_source *self, char *problem)
{
	enum err e = bolt_scan(self->bolt, "members", on_member, self, problem);

	if (e)
		return e;
	wal_tail_look(&self->source, self->applied);
	if (self->members > 1)
		source_remark(
			&self->source, EXTENT_UNSURE,
			"The source is one of %lld etcd members, and the others may have writes "
			"that it never received. To get all writes, run `etcdctl snapshot save "
			"FILE` on "
			"the member with the highest revision (see `etcdctl endpoint status`).",
			(long long)self->members);
	return ERR_OK;
}

static enum err read_first(struct bolt_source *self, char *problem)
{
	struct source *source = &self->source;
	enum err e = rows_count(self, problem);

	if (!e)
		e = bolt_scan(self->bolt, "meta", on_meta, self, problem);
	if (!e && !source->revision)
		e = problem_say(
			problem, ERR_STORAGE,
			"cannot import %s: it contains no keys, so it is not an etcd database or "
			"was copied while etcd was running. Use `etcdctl snapshot save FILE`",
			source->name);
	if (!e)
		e = check_gap(self, problem);
	if (!e)
		e = etcd_users_read(self->bolt, &self->source.users, problem);
	if (!e && !bolt_is_snapshot(self->bolt))
		e = remark(self, problem);
	source->keys = index_key_count(self->index);
	return e;
}

enum err source_open_bolt(const char *path, const char *prefix, struct source **ret_source,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct bolt_source *self = calloc(1, sizeof(*self));
	enum err e;

	if (!self || index_new(&self->index)) {
		free(self);
		return problem_say(problem, ERR_NOMEM, "out of memory");
	}
	self->source = (struct source){
		.read = read_all,
		.read_again = read_again,
		.close = close_source,
		.name = path,
		.prefix = prefix,
		.users = BUFFER_INIT(STATE_VALUE_BYTES_MAX),
	};
	e = bolt_open(path, &self->bolt, problem);
	if (!e)
		e = read_first(self, problem);
	if (e)
		close_source(&self->source);
	else
		*ret_source = &self->source;
	return e;
}
