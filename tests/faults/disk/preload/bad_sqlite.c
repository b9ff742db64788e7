/* SPDX-License-Identifier: Apache-2.0 */
/* bad_sqlite.c - for LD_PRELOAD: makes SQLite misbehave in the way that BAD_SQLITE names. */
#include <dlfcn.h>
#include <sqlite3.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))
#define LARGE_BYTES 2500

static bool is(const char *fault)
{
	const char *chosen = getenv("BAD_SQLITE");

	return chosen && !strcmp(chosen, fault);
}

int sqlite3_threadsafe(void)
{
	return !is("no-threads");
}

int sqlite3_open_v2(const char *name, sqlite3 **ret_db, int flags, const char *vfs)
{
	return REAL(sqlite3_open_v2)(name, ret_db, flags, is("no-vfs") ? NULL : vfs);
}

int sqlite3_file_control(sqlite3 *db, const char *name, int op, void *argument)
{
	if (op == SQLITE_FCNTL_RESERVE_BYTES && is("no-reserve"))
		return SQLITE_OK;
	return REAL(sqlite3_file_control)(db, name, op, argument);
}

/* Both texts have the same length. */
static void replace(char *sql, const char *old, const char *new)
{
	char *found = strstr(sql, old);

	if (found)
		memcpy(found, new, strlen(old));
}

int sqlite3_exec(sqlite3 *db, const char *sql, int (*callback)(void *, int, char **, char **),
		 void *context, char **ret_message)
{
	static bool is_unsynced;
	char *changed = strdup(sql);
	int code;

	if (is("no-sync"))
		replace(changed, "synchronous=FULL", "synchronous=OFF ");
	if (is("no-wal"))
		replace(changed, "journal_mode=WAL", "journal_mode    ");
	is_unsynced |= strstr(sql, "synchronous=OFF") != NULL;
	if (is("loses-unsynced") && is_unsynced)
		replace(changed, "s; COMMIT", "s        ");
	code = REAL(sqlite3_exec)(db, changed, callback, context, ret_message);
	free(changed);
	return code;
}

int sqlite3_blob_read(sqlite3_blob *blob, void *to, int size, int offset)
{
	int code = REAL(sqlite3_blob_read)(blob, to, size, offset);

	if (size >= LARGE_BYTES && is("wrong-bytes"))
		((char *)to)[size - 1] ^= 1;
	if (size >= LARGE_BYTES && is("false-corruption"))
		return SQLITE_CORRUPT;
	return is("hides-errors") ? SQLITE_OK : code;
}
