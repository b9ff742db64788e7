/* SPDX-License-Identifier: Apache-2.0 */
/* Keys out of the SQLite file of a kine, as k3s has one.  Its table is a log: each change is a row,
 * whose id is the revision.  kine counts no versions, and has no leases but a time to live at each
 * key, which its API gives out as the lease's id: so it stays one, with that time. */
#include "shim/app/migrate/kine_file.h"
#include "shim/app/migrate/source.h"
#include "shim/snapshot/records.h"
#include "shim/store/db/schema.h"

#include <stdlib.h>

/* kine's own book-keeping; the apiserver begins anew with the second one. */
#define OWN_KEYS "'compact_rev_key', 'compact_rev_key_apiserver'"
#define NEWEST "SELECT max(id) FROM kine GROUP BY name"
#define LIVE                                                                                       \
	" FROM kine WHERE id IN (" NEWEST ") AND deleted = 0 AND name NOT IN (" OWN_KEYS           \
	") AND substr(CAST(name AS BLOB), 1, length(?1)) = ?1"

struct kine_source {
	struct source source;
	struct kine_file file;
};

static struct kine_source *of(struct source *source)
{
	return (struct kine_source *)source;
}

/* Prepares with the prefix as first parameter, where there is one. */
static enum err prepare(const struct kine_source *self, const char *sql, sqlite3_stmt **ret_stmt,
			char *problem)
{
	int code = sqlite3_prepare_v2(self->file.db, sql, -1, ret_stmt, NULL);

	if (code != SQLITE_OK)
		return kine_file_failed(&self->file, code, problem);
	if (sqlite3_bind_parameter_count(*ret_stmt))
		records_bind(*ret_stmt, 1, bytes_of_string(self->source.prefix));
	return ERR_OK;
}

static enum err one_number(const struct kine_source *self, const char *sql, int64_t *ret_number,
			   char *problem)
{
	sqlite3_stmt *stmt = NULL;
	enum err e = prepare(self, sql, &stmt, problem);
	int code = e ? SQLITE_OK : sqlite3_step(stmt);

	if (!e && code == SQLITE_ROW)
		*ret_number = sqlite3_column_int64(stmt, 0);
	else if (!e)
		e = kine_file_failed(&self->file, code, problem);
	sqlite3_finalize(stmt);
	return e;
}

/* --- reading ---------------------------------------------------------------------------------- */

static enum err give(const struct kine_source *self, const struct sink *sink, const char *sql,
		     enum err (*row)(const struct sink *sink, sqlite3_stmt *stmt, char *problem),
		     char *problem)
{
	sqlite3_stmt *stmt = NULL;
	enum err e = prepare(self, sql, &stmt, problem);
	int code = SQLITE_DONE;

	while (!e && (code = sqlite3_step(stmt)) == SQLITE_ROW)
		e = row(sink, stmt, problem);
	if (!e && code != SQLITE_DONE)
		e = kine_file_failed(&self->file, code, problem);
	sqlite3_finalize(stmt);
	return e;
}

static enum err give_key(const struct sink *sink, sqlite3_stmt *stmt, char *problem)
{
	struct kv kv = {
		.mod_revision = sqlite3_column_int64(stmt, 0),
		.key = records_column(stmt, 1),
		.create_revision = sqlite3_column_int64(stmt, 2),
		.lease = sqlite3_column_int64(stmt, 3),
		.value = records_column(stmt, 4),
	};

	if (!kv.create_revision) /* as kine does in the row that creates */
		kv.create_revision = kv.mod_revision;
	kv.version = kv.create_revision == kv.mod_revision ? 1 : 2;
	return sink->key(sink->context, &kv, problem);
}

static enum err give_lease(const struct sink *sink, sqlite3_stmt *stmt, char *problem)
{
	int64_t seconds = sqlite3_column_int64(stmt, 0);

	return sink->lease(sink->context, seconds, seconds, problem);
}

static enum err read_keys(struct source *source, const struct sink *sink, char *problem)
{
	return give(of(source), sink,
		    "SELECT id, name, CASE WHEN created THEN 0 ELSE create_revision END, lease,"
		    " value" LIVE " ORDER BY id",
		    give_key, problem);
}

static enum err read_all(struct source *source, const struct sink *sink, char *problem)
{
	enum err e = give(of(source), sink, "SELECT DISTINCT lease" LIVE " AND lease > 0",
			  give_lease, problem);

	return e ? e : read_keys(source, sink, problem);
}

static enum err read_again(struct source *source, const struct sink *sink, char *problem)
{
	enum err e = read_keys(source, sink, problem);

	return e ? e : kine_file_check(&of(source)->file, problem);
}

/* --- life ------------------------------------------------------------------------------------- */

static void close_source(struct source *source)
{
	kine_file_close(&of(source)->file);
	free(of(source));
}

/* An index that is older than its table, as in a copy of a file that was written to, would give old
 * rows for the newest. */
static enum err check_sound(const struct kine_source *self, char *problem)
{
	sqlite3_stmt *stmt = NULL;
	enum err e = prepare(self, "PRAGMA integrity_check(1)", &stmt, problem);
	int code = e ? SQLITE_OK : sqlite3_step(stmt);
	const char *says = !e && code == SQLITE_ROW ? (const char *)sqlite3_column_text(stmt, 0)
						    : "it cannot be read";
	const char *title = says ? strchr(says, '\n') : NULL; /* "*** in database main ***" */

	says = title ? title + 1 : says ? says : "out of memory";
	if (!e && strcmp(says, "ok") != 0)
		e = problem_say(
			problem, ERR_DAMAGED,
			"cannot read %s: the file is corrupt (%s). Stop k3s or kine, and copy the "
			"file again together with its -wal file. If `sqlite3 %s 'PRAGMA "
			"integrity_check'` also fails on the original, try `REINDEX` on a copy",
			self->source.name, says, self->source.name);
	sqlite3_finalize(stmt);
	return e;
}

static enum err check_tables(const struct kine_source *self, char *problem)
{
	int64_t tables = 0;
	enum err e = one_number(self, "SELECT count(*) FROM sqlite_master WHERE name = 'kine'",
				&tables, problem);

	if (!e && !tables)
		e = problem_say(problem, ERR_STORAGE,
				"cannot import %s: this SQLite database has no kine table. "
				"Specify the state.db of k3s or an etcd snapshot",
				self->source.name);
	return e;
}

/* In one read transaction, so that a kine which runs beside changes nothing for us. */
static enum err read_first(struct kine_source *self, char *problem)
{
	struct source *source = &self->source;
	int code = sqlite3_exec(self->file.db,
				"PRAGMA trusted_schema=OFF; PRAGMA cell_size_check=ON;"
				"PRAGMA mmap_size=0; BEGIN",
				NULL, NULL, NULL);
	enum err e = code == SQLITE_OK ? check_tables(self, problem)
				       : kine_file_failed(&self->file, code, problem);

	if (!e)
		e = check_sound(self, problem);
	if (!e)
		e = one_number(self, "SELECT max(id) FROM kine", &source->revision, problem);
	if (!e)
		e = one_number(self, "SELECT count(*)" LIVE, &source->keys, problem);
	if (!e && !source->revision)
		e = problem_say(problem, ERR_STORAGE, "cannot import %s: it contains no keys",
				source->name);
	if (!e)
		kine_file_remark(&self->file, source);
	return e;
}

enum err source_open_kine(const char *path, const char *prefix, struct source **ret_source,
			  char problem[STORE_PROBLEM_BYTES])
{
	struct kine_source *self = calloc(1, sizeof(*self));
	enum err e;

	if (!self)
		return problem_say(problem, fault(ERR_NOMEM, "a source"), "out of memory");
	self->source = (struct source){
		.read = read_all,
		.read_again = read_again,
		.close = close_source,
		.name = path,
		.prefix = prefix,
	};
	e = kine_file_open(&self->file, path, problem);
	if (!e)
		e = read_first(self, problem);
	if (e)
		close_source(&self->source);
	else
		*ret_source = &self->source;
	return e;
}
