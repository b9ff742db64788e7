/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/repair/sync_spaces.h"

#include "shim/base/slice.h"
#include "shim/base/small_file.h"
#include "shim/snapshot/records.h"
#include "sync/core/ledger/peer_record.h"
#include "sync/enrol/join.h"
#include "sync/enrol/markers.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

/* --- records ---------------------------------------------------------------------------------- */

static enum err bind_name(struct sync_spaces *spaces, sqlite3_stmt *stmt, int index,
			  const char *prefix, const struct record_name *name)
{
	const struct bytes parts[] = {
		bytes_of_string(prefix), record_bytes(name), name->key,
		bytes_of(name->digest, name->is_cut ? sizeof(name->digest) : 0)};
	struct bytes whole;

	if (!stmt)
		return spaces->conn->unprepared;
	if (!slice_join(&spaces->arena, parts, 4, &whole))
		return fault(ERR_NOMEM, "the name of a record");
	records_bind(stmt, index, whole);
	return ERR_OK;
}

enum err sync_spaces_get(struct sync_spaces *spaces, const char *prefix, struct record_name name,
			 struct bytes *ret_value)
{
	sqlite3_stmt *stmt = conn_stmt(spaces->conn, STMT_STATE_GET);
	bool found = false;
	enum err e = bind_name(spaces, stmt, 1, prefix, &name);

	*ret_value = bytes_of(NULL, 0);
	if (!e)
		e = conn_step(spaces->conn, stmt, &found);
	if (!e && found && !arena_copy(&spaces->arena, records_column(stmt, 0), ret_value))
		e = fault(ERR_NOMEM, "a record");
	sqlite3_reset(stmt);
	return e;
}

enum err sync_spaces_set(struct sync_spaces *spaces, const char *prefix, struct record_name name,
			 struct bytes value)
{
	sqlite3_stmt *stmt =
		conn_stmt(spaces->conn, value.size ? STMT_STATE_SET : STMT_STATE_DELETE);
	enum err e = bind_name(spaces, stmt, 1, prefix, &name);

	if (!e && value.size)
		records_bind(stmt, 2, value);
	return e ? e : conn_run(spaces->conn, stmt);
}

enum err sync_spaces_clear(struct sync_spaces *spaces, const char *prefix, enum record_kind kind)
{
	sqlite3_stmt *stmt = conn_stmt(spaces->conn, STMT_STATE_DELETE_SLICE);
	struct record_name from, end;
	enum err e;

	record_range(kind, &from, &end);
	e = bind_name(spaces, stmt, 1, prefix, &from);
	if (!e)
		e = bind_name(spaces, stmt, 3, prefix, &end);
	if (e)
		return e;
	sqlite3_bind_int64(stmt, 2, INT64_MAX);
	return conn_run(spaces->conn, stmt);
}

/* --- spaces ----------------------------------------------------------------------------------- */

static enum err find_space(struct sync_spaces *spaces, struct bytes prefix, bool adds,
			   struct stored_space **ret_space)
{
	struct stored_space *space = spaces->last_found;

	if (!space || !slice_is(prefix, space->prefix))
		for (space = spaces->list; space && !slice_is(prefix, space->prefix);)
			space = space->next;
	if (!space && adds && prefix.size <= SPACE_BYTES_MAX) {
		space = calloc(1, sizeof(*space));
		if (!space)
			return fault(ERR_NOMEM, "the state of a site");
		memcpy(space->prefix, prefix.data, prefix.size);
		space->next = spaces->list;
		spaces->list = space;
	}
	*ret_space = spaces->last_found = space;
	return ERR_OK;
}

enum err sync_spaces_find(struct sync_spaces *spaces, struct bytes *key, bool adds,
			  struct stored_space **ret_space)
{
	struct bytes prefix = bytes_of_string(spaces->main_prefix), rest = *key;

	*ret_space = NULL;
	if (spaces->is_hub && slice_skip(&rest, "/sites/")) {
		size_t size = slice_until(rest, '/').size;

		if (!size || size == rest.size)
			return ERR_OK;
		prefix = bytes_of(rest.data, size + 1);
		*key = bytes_of(rest.data + size, rest.size - size);
	} else if (!spaces->is_hub && prefix.size) {
		if (!slice_skip(&rest, spaces->main_prefix))
			return ERR_OK;
		if (!slice_join(&spaces->arena,
				(struct bytes[]){SPACE_REGISTRY, BYTES_LITERAL("/"), rest}, 3, key))
			return fault(ERR_NOMEM, "a key");
	}
	return find_space(spaces, prefix, adds, ret_space);
}

static bool is_peer(struct bytes name)
{
	return slice_skip(&name, "peer/") && name.size == SITE_BYTES;
}

static bool shows_engine(struct bytes name)
{
	return slice_is(name, "identity") || slice_is(name, RECOVERY_RECORD) ||
	       slice_skip(&name, "clock/0/") || slice_skip(&name, "clock/1/");
}

/* A hub's prefixes are "NAME/", and "/" or nothing for shared sites.  A site has one like "/k0s/"
 * if its API server uses another --etcd-prefix. */
static enum err note_record(struct sync_spaces *spaces, struct bytes name, struct bytes value)
{
	struct stored_space *space;
	struct peer_record peer;
	struct bytes rest = name;
	enum err e;

	if (spaces->is_hub ? !shows_engine(name) && !is_peer(name) : slice_skip(&rest, "/"))
		slice_cut(&rest, '/');
	if (!shows_engine(rest) && !is_peer(rest))
		return ERR_OK;
	e = find_space(spaces, bytes_of(name.data, name.size - rest.size), !is_peer(rest), &space);
	if (e || !space)
		return e;
	space->peers += is_peer(rest);
	if (is_peer(rest) && peer_record_decode(value, &peer))
		space->acked = MAX(space->acked, peer.acked[GROUP_CORE]);
	if (spaces->is_hub ? !space->prefix[0] : space->prefix[0])
		memcpy(spaces->main_prefix, space->prefix, sizeof(space->prefix));
	return slice_is(rest, RECOVERY_RECORD) ? recovery_record_decode(value, &space->recovery)
					       : ERR_OK;
}

enum err sync_spaces_load(struct sync_spaces *spaces)
{
	sqlite3_stmt *stmt = conn_stmt(spaces->conn, STMT_STATE_SCAN);
	bool found = false;
	enum err e = stmt ? ERR_OK : spaces->conn->unprepared;

	arena_init(&spaces->arena, SIZE_MAX);
	if (spaces->is_hub)
		spaces->main_prefix[0] = '/';
	else
		markers_read_prefix(spaces->data_dir, spaces->main_prefix,
				    sizeof(spaces->main_prefix));
	while (!e && !(e = conn_step(spaces->conn, stmt, &found)) && found)
		e = note_record(spaces, records_column(stmt, 0), records_column(stmt, 1));
	sqlite3_reset(stmt);
	return e;
}

void sync_spaces_fini(struct sync_spaces *spaces)
{
	while (spaces->list) {
		struct stored_space *space = spaces->list;

		spaces->list = space->next;
		vector_fini(&space->recovery.own);
		vector_fini(&space->own);
		write_evidence_fini(&space->evidence);
		free(space);
	}
	revision_list_fini(&spaces->rows);
	arena_fini(&spaces->arena);
}

void sync_spaces_watermark(const struct sync_spaces *spaces, const char *prefix,
			   struct buffer *watermark)
{
	struct bytes name = slice_until(bytes_of_string(prefix), '/');
	char path[PATH_MAX], problem[ENROL_PROBLEM_BYTES];
	struct enrol_identity identity;
	struct enrol_self *self = NULL;

	if (!spaces->is_hub && prefix[0] && !enrol_self_open(spaces->data_dir, &self, problem) &&
	    self) {
		enrol_self_identity(self, &identity);
		name = bytes_of_string(identity.name);
	}
	snprintf(path, sizeof(path), "%s/sync/witness%s%.*s", spaces->data_dir,
		 name.size ? "." : "", (int)name.size, (const char *)name.data);
	enrol_self_close(self);
	if (small_file_take(open(path, O_RDONLY | O_CLOEXEC), watermark))
		watermark->size = 0;
}
