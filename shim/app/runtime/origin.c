/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/origin.h"

#include "shim/base/slice.h"
#include "shim/base/small_file.h"
#include "shim/base/user_path.h"
#include "shim/pair/replication/terms.h"
#include "shim/pair/state.h"
#include "shim/snapshot/etcd_snapshot.h"
#include "shim/snapshot/records.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/data_files.h"
#include "shim/store/sync.h"
#include "sync/core/ledger/identity.h"
#include "sync/core/ledger/recovery_record.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/markers.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <sys/stat.h>

#define IDS_BYTES_MAX (16 * MIB)
#define ID_BYTES (1 + SITE_BYTES)
#define PEER "peer/"
#define COPY(name) \
	"If this server replaces the old one, stop it, copy the directory `" name "` from the " \
	"old data directory or from a backup into the new one, and start it. "

const struct missing_identity_text missing_identity_texts[] = {
	[MISSING_HUB] = {"The database is that of a hub, but the data directory lacks the hub's "
			 "identity and its list of sites, so no site can connect.",
			 COPY("sync") "A nightly backup has it in hub-files.tar. Without a copy, "
				      "every site must join again."},
	[MISSING_SITE] = {"The database is that of a site, but the data directory lacks the site's "
			  "identity, so nothing replicates to the hub.",
			  COPY("sync") "Without a copy, join the hub again. If the server is meant "
				       "to run without a hub, stop it and run `kedge leave`."},
	[MISSING_PAIR] =
		{"The database is that of a pair, but the data directory lacks a member's "
		 "identity, so this server is independent of that pair.",
		 COPY("pair") "Without a copy, join the other member again with a token from "
			      "`kedge pair replace`. If the server is meant to run alone, "
			      "create a new pair, or stop it and run `kedge pair leave`."},
};

struct database_origin {
	bool has_own_engine, has_own_peer, has_twins, has_terms;
	bool is_recovering; /* from its peer, after a repair */
	struct buffer ids;  /* of the engines and their peers, each after a letter for its kind */
};

/* --- the records ------------------------------------------------------------------------------ */

static void add_id(struct database_origin *origin, char kind, const uint8_t *site)
{
	uint8_t id[ID_BYTES] = {(uint8_t)kind};

	memcpy(id + 1, site, SITE_BYTES);
	(void)buffer_append(&origin->ids, bytes_of(id, sizeof(id)));
}

static bool has_suffix(struct bytes name, const char *suffix, size_t bytes_after)
{
	const size_t size = strlen(suffix) + bytes_after;

	return name.size >= size && !memcmp(name.data + name.size - size, suffix, strlen(suffix));
}

/* The records of a twin begin with "NAME/".  Other engines have no prefix, or one with a slash. */
static bool note_record(void *context, struct bytes name, struct bytes value)
{
	struct database_origin *origin = context;
	struct identity identity;

	origin->has_terms |= bytes_equal(name, TERMS_NAME);
	origin->is_recovering |= has_suffix(name, RECOVERY_RECORD, 0);
	if (has_suffix(name, PEER, SITE_BYTES)) {
		add_id(origin, 'p', name.data + name.size - SITE_BYTES);
		origin->has_own_peer |=
			name.data[0] == '/' || name.size == strlen(PEER) + SITE_BYTES;
	}
	if (!has_suffix(name, "identity", 0) || !identity_decode(value, &identity))
		return true;
	add_id(origin, 'e', identity.site.bytes);
	if (name.data[0] == '/' || slice_is(name, "identity"))
		origin->has_own_engine = true;
	else
		origin->has_twins = true;
	return true;
}

/* SQLite would skip the commits of a damaged WAL, and delete the WAL of an empty file, so such a
 * database is not opened. */
static void read_file(const char *path, struct database_origin *origin)
{
	char problem[STORE_PROBLEM_BYTES];
	struct conn conn = {0};
	sqlite3_stmt *stmt = NULL;
	bool found = false;
	struct stat file;

	conn_configure_library();
	if (!stat(path, &file) && file.st_size &&
	    (wal_is_in_use(path) || !wal_check(path, problem)) &&
	    !conn_open(&conn, path, CONN_READ, false))
		stmt = conn_stmt(&conn, STMT_STATE_SCAN);
	while (stmt && !conn_step(&conn, stmt, &found) && found)
		note_record(origin, records_column(stmt, 0), records_column(stmt, 1));
	conn_close(&conn);
}

static enum err read_etcd_snapshot(const char *path, struct database_origin *origin)
{
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_snapshot *snapshot = NULL;
	enum err e = etcd_snapshot_open(path, &snapshot, problem);

	if (!e)
		e = etcd_snapshot_scan_state(snapshot, note_record, origin, problem);
	etcd_snapshot_close(snapshot);
	return e;
}

/* A hub has many records, so a server that has its sync identity reads only those of the pair. */
static enum err read_store(struct store *store, bool only_pair, struct database_origin *origin)
{
	struct store_reader *reader = NULL;
	enum err e = store_reader_new(store, &reader);

	if (!e)
		e = store_state_scan(reader, bytes_of_string(only_pair ? "pair/" : ""),
				     bytes_of_string(only_pair ? "pair0" : ""), note_record,
				     origin);
	store_reader_free(reader);
	return e;
}

/* --- the directory ---------------------------------------------------------------------------- */

static bool has_file(const char *data_dir, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", data_dir, name);
	return user_path_may_exist(path);
}

bool origin_has_sites(const char *data_dir)
{
	char path[PATH_MAX], line[256];
	bool found = false;
	FILE *list;

	snprintf(path, sizeof(path), "%s/sync/sites.txt", data_dir);
	list = fopen(path, "re");
	if (!list)
		return user_path_may_exist(path);
	while (!found && fgets(line, sizeof(line), list))
		found = strstr(line, "site:");
	fclose(list);
	return found;
}

/* A member gets the sync identity from its peer.  A server that has left its hub or its pair on
 * purpose has the directory sync.left-1 or the file pair/term. */
enum missing_identity origin_find_missing(const char *data_dir, struct store *store)
{
	const struct data_roles roles = data_roles_of(data_dir);
	const bool is_known = roles.is_site || origin_has_sites(data_dir);
	struct database_origin origin = {.ids = BUFFER_INIT(0)};

	if (roles.is_member)
		return MISSING_NONE;
	if (store)
		(void)read_store(store, is_known, &origin);
	else
		read_file(PATH_IN(data_dir, STORE_DB_NAME), &origin);
	if (!is_known && origin.has_twins)
		return MISSING_HUB;
	if (!is_known && origin.has_own_engine && !roles.is_hub &&
	    !has_file(data_dir, "sync.left-1"))
		return MISSING_SITE;
	return origin.has_terms && !has_file(data_dir, PAIR_DIRECTORY "/term") ? MISSING_PAIR
									       : MISSING_NONE;
}

/* The watermarks name the engines even if the database is lost. */
static void read_watermarks(const char *data_dir, struct database_origin *origin)
{
	char pattern[PATH_MAX];
	glob_t files = {0};

	snprintf(pattern, sizeof(pattern), "%s/sync/witness*", data_dir);
	(void)glob(pattern, 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		struct buffer text = BUFFER_INIT(2 * WATERMARK_BYTES_MAX);
		struct watermark watermark;

		if (!small_file_take(open(files.gl_pathv[i], O_RDONLY | O_CLOEXEC), &text) &&
		    watermark_decode(buffer_bytes(&text), &watermark))
			add_id(origin, 'e', watermark.self.site.bytes);
		buffer_fini(&text);
	}
	globfree(&files);
}

/* A machine that has replaced another one has a new engine, but the same twin as its peer. */
static bool is_foreign(const struct database_origin *own, const struct database_origin *other)
{
	for (size_t at = 0; own->ids.size && at < other->ids.size; at += ID_BYTES)
		if (memmem(buffer_bytes(&own->ids).data, own->ids.size,
			   buffer_bytes(&other->ids).data + at, ID_BYTES))
			return false;
	return own->ids.size;
}

static bool has_reached_hub(const char *data_dir)
{
	return data_roles_of(data_dir).is_site && has_file(data_dir, "sync/" HUB_SEEN_FILE);
}

struct origin_comparison origin_compare(const char *data_dir, const char *other_dir)
{
	struct database_origin own = {.ids = BUFFER_INIT(IDS_BYTES_MAX)}, other = own;
	struct origin_comparison comparison;
	bool has_synced;

	if (!data_roles_of(data_dir).is_site && !origin_has_sites(data_dir))
		return (struct origin_comparison){0};
	read_file(PATH_IN(data_dir, STORE_DB_NAME), &own);
	read_watermarks(data_dir, &own);
	read_file(PATH_IN(other_dir, STORE_DB_NAME), &other);
	has_synced =
		own.has_own_peer || has_reached_hub(data_dir) || markers_is_replacing(data_dir);
	comparison = (struct origin_comparison){.is_foreign = is_foreign(&own, &other),
						.lacks_sync = has_synced && !other.has_own_engine};
	buffer_fini(&own.ids);
	buffer_fini(&other.ids);
	return comparison;
}

/* With the site ID from a watermark, a repair declares the snapshot's rows to be old writes. */
bool origin_is_too_old_for_repair(const char *data_dir, const char *snapshot)
{
	struct database_origin own = {.ids = BUFFER_INIT(IDS_BYTES_MAX)};
	struct database_origin other = {.ids = BUFFER_INIT(0)};
	bool has_watermark;

	if (!has_reached_hub(data_dir))
		return false;
	read_watermarks(data_dir, &own);
	has_watermark = own.ids.size;
	buffer_fini(&own.ids);
	if (has_watermark)
		return false;
	if (!etcd_snapshot_is_one(snapshot))
		read_file(snapshot, &other);
	else if (read_etcd_snapshot(snapshot, &other))
		return false; /* The repair reports why it cannot read the file. */
	return !other.has_own_engine;
}

enum err origin_check_store(const char *data_dir, struct store *store, char problem[PROBLEM_BYTES])
{
	struct database_origin origin = {.ids = BUFFER_INIT(0)};

	if (!store_restored(store) || !has_reached_hub(data_dir))
		return ERR_OK;
	if (read_store(store, false, &origin) || origin.has_own_engine || origin.is_recovering)
		return ERR_OK;
	return problem_say(
		problem, ERR_MALFORMED,
		"cannot use the database: it " ORIGIN_LACKS_SYNC ". Restore a newer "
		"snapshot with --replace, or move " STORE_DB_NAME "* away to recover "
		"from the peer or the hub. To use this database anyway, run `kedge leave`");
}
