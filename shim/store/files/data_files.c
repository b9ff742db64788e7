/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/data_files.h"

#include "shim/base/user_path.h"

#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define DATABASE (FILE_IN_USE | FILE_WATCHED | FILE_WRITTEN | FILE_OPEN)
#define IDENTITY (FILE_SHARED | FILE_WATCHED | FILE_HAS_KEY | FILE_HAS_CERT)
#define RESTORE "Restore the file from a backup before kedge restarts. "
#define RESTART "Run `systemctl restart kedge`, which writes the file again."

/* Do not give FILE_SHARED to another name: a member of an earlier release would refuse all shared
 * files (sync/enrol/markers.h). */
const struct data_file data_files[] = {
	{"kedge.db", DAMAGE_REPAIRED, DATABASE,
	 .if_missing = "Do not stop the server yet: it may have the only copy open. Put the file "
		       "back. If you cannot, follow \"The database file is gone\" in the "
		       "manual's how-to/repair-data.md."},
	{"kedge.db-wal", DAMAGE_REPAIRED, DATABASE, .if_missing = RESTART},
	{"kedge.db-shm", DAMAGE_HARMLESS, DATABASE, .if_missing = RESTART},
	{"kedge.db-journal", DAMAGE_HARMLESS, .flags = FILE_IN_USE},
	{"kedge.db.copy", DAMAGE_REPAIRED, .flags = FILE_IN_USE},
	{"kedge.db.new", DAMAGE_HARMLESS, .flags = FILE_IN_USE},
	{"interrupted-repair-*", .damage = DAMAGE_HARMLESS},
	{"kedge.lock", DAMAGE_HARMLESS, .flags = FILE_WATCHED | FILE_WRITTEN},
	{"kedge.loss", DAMAGE_REPORTED, .flags = FILE_WATCHED},
	{"kedge.seen", .damage = DAMAGE_HARMLESS},
	{"kedge.saved", .damage = DAMAGE_HARMLESS},
	{"kedge.inode", .damage = DAMAGE_HARMLESS},
	{"kedge.users", .damage = DAMAGE_HARMLESS},
	{"kedge.repairs", .damage = DAMAGE_HARMLESS},
	{"kedge.crashes", .damage = DAMAGE_HARMLESS},
	{"kedge.peer-urls", .damage = DAMAGE_HARMLESS},
	{"kedge.sock", .damage = DAMAGE_HARMLESS},
	{"kedge.sock.pods", .damage = DAMAGE_HARMLESS},
	{"kedge.donor*", .damage = DAMAGE_HARMLESS},
	{"kedge.stand-in", .damage = DAMAGE_HARMLESS},
	{"last-backup", .damage = DAMAGE_HARMLESS},
	{"*.kedge.part*", .damage = DAMAGE_HARMLESS},
	{"kedge.db*.part*", .damage = DAMAGE_HARMLESS},
	{"mirrors", DAMAGE_HARMLESS, .flags = FILE_IN_USE},
	{"witness", DAMAGE_STOPS_VOTES, .flags = FILE_IN_USE},
	{"cert.pem", DAMAGE_STOPS_SERVER, FILE_TLS | FILE_WATCHED | FILE_HAS_CERT, RESTART,
	 "Remove the file. " RESTART},
	{"key.pem", DAMAGE_STOPS_SERVER, FILE_TLS | FILE_WATCHED | FILE_HAS_KEY, RESTART,
	 "Remove the file. " RESTART},
	{"*.replaced-*", DAMAGE_HARMLESS, .flags = FILE_TLS},

	{"kedge.db.repaired", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"kedge.db.damaged*", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"kedge.db.corrupt-*", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"kedge.db.apart-*", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"kedge.db.unconfirmed-*", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"kedge.db.left-*", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"kedge.db.former-*", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"kedge.db.etcd-*", DAMAGE_HARMLESS, .flags = FILE_KEPT},
	{"sync.left-*", .damage = DAMAGE_HARMLESS},

	{"pair", .damage = DAMAGE_HARMLESS},
	{"pair/state", DAMAGE_STOPS_SERVER, FILE_WATCHED | FILE_WRITTEN | FILE_OPEN,
	 "Stop this server and run `kedge pair leave`, which renames its database to "
	 "kedge.db.left-N. Then join again with a token from `kedge pair replace` on the other "
	 "member.",
	 "Run `systemctl restart kedge` soon. A clean stop writes the file again, but after a "
	 "crash this member would have to join again."},
	{"pair/member", .damage = DAMAGE_HARMLESS},
	{"pair/term", .damage = DAMAGE_HARMLESS},
	{"*/*.kedge.part", .damage = DAMAGE_HARMLESS},

	{"sync", DAMAGE_HARMLESS, FILE_IN_USE | FILE_WATCHED | FILE_WRITTEN,
	 .if_missing = "Restore the directory from a backup before kedge restarts."},
	{"sync/*.new", .damage = DAMAGE_HARMLESS},
	{"sync/*.replaced-*", .damage = DAMAGE_HARMLESS},
	{"sync/enrol.lock", DAMAGE_HARMLESS, .flags = FILE_WATCHED | FILE_WRITTEN},
	{"sync/site.pem", DAMAGE_STOPS_SYNC, IDENTITY,
	 .if_missing = RESTORE "Without a backup, run `kedge site replace NAME` at the hub, and "
			       "`kedge join --replace -` here."},
	{"sync/ca.pem", DAMAGE_STOPS_SYNC, IDENTITY,
	 .if_missing = RESTORE "Without it, every site must join again."},
	{"sync/ca.next.pem", DAMAGE_STOPS_SYNC, .flags = FILE_SHARED},
	{"sync/ca.discarded.pem", .damage = DAMAGE_HARMLESS},
	{"sync/hub.pem", DAMAGE_HARMLESS, IDENTITY, .if_missing = RESTART},
	{"sync/sites.txt", DAMAGE_STOPS_SYNC, FILE_SHARED | FILE_WATCHED | FILE_HAS_TEXT,
	 .if_missing = RESTORE "Without it, the hub refuses its sites."},
	{"sync/sites.agreed", .damage = DAMAGE_HARMLESS},
	{"sync/sites.epoch", .damage = DAMAGE_HARMLESS},
	{"sync/advertise", .damage = DAMAGE_HARMLESS},
	{"sync/hub.seen", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/box._addresses", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/box._defaults", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/box._replacing", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/box._was-shared", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/box._keys", DAMAGE_REPORTED, .flags = FILE_SHARED},
	{"sync/box.*", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/paused", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/paused.*", DAMAGE_HARMLESS, .flags = FILE_SHARED},
	{"sync/witness*", .damage = DAMAGE_HARMLESS},
	{"sync/revocations", .damage = DAMAGE_HARMLESS},
	{"sync/joining.key", .damage = DAMAGE_HARMLESS},
	{"sync/join-failure", .damage = DAMAGE_HARMLESS},
	{"sync/last-rules", .damage = DAMAGE_HARMLESS},
	{"sync/api-client.pem", .damage = DAMAGE_HARMLESS},
	{"sync/run", .damage = DAMAGE_HARMLESS},
	{"sync/kept-out", .damage = DAMAGE_HARMLESS},
	{"sync/prefix", .damage = DAMAGE_HARMLESS},
	{"sync/audit.left", .damage = DAMAGE_HARMLESS},
	{"sync/follows", .damage = DAMAGE_HARMLESS},
	{"sync/old-peer", .damage = DAMAGE_HARMLESS},
	{"sync/pair-joined", .damage = DAMAGE_HARMLESS},
	{"sync/pair-base", .damage = DAMAGE_HARMLESS},
	{0},
};

const struct data_file *data_file_find(const char *name)
{
	for (const struct data_file *file = data_files; file->name; file++)
		if (!fnmatch(file->name, name, FNM_PATHNAME))
			return file;
	return NULL;
}

bool data_file_is(const char *name, unsigned flags)
{
	const struct data_file *file = data_file_find(name);

	return file && file->flags & flags;
}

static bool has_file(const char *data_dir, const char *name, struct data_roles *roles)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", data_dir, name);
	if (!access(path, F_OK))
		return true;
	if (errno == ENOENT || errno == ENOTDIR)
		return false;
	roles->unreadable = name;
	roles->error = errno;
	return user_path_may_exist(path);
}

struct data_roles data_roles_of(const char *data_dir)
{
	struct data_roles roles = {0};

	roles.is_site = has_file(data_dir, "sync/site.pem", &roles);
	roles.is_hub = has_file(data_dir, "sync/sites.txt", &roles);
	roles.is_member = has_file(data_dir, "pair/state", &roles) ||
			  has_file(data_dir, "pair/member", &roles);
	return roles;
}
