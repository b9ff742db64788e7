/* SPDX-License-Identifier: Apache-2.0 */
/* data_files.h - the table of all files in a data directory, and the roles that they show.
 *
 * Code that selects files asks this table instead of keeping a list of names.  A new file needs a
 * row here, and in docs/reference/data-directory.md or docs/internals/storage.md.  The tests
 * compare these, damage each file, and fail if a server leaves a file that has no row.
 *
 * Threads: any; data_roles_of() may block on the disk. */
#ifndef SHIM_STORE_FILES_DATA_FILES_H
#define SHIM_STORE_FILES_DATA_FILES_H

#include <stdbool.h>

/* What happens if a server starts while the file is corrupt. */
enum file_damage {
	DAMAGE_HARMLESS,     /* kedge replaces the file, or does not depend on its content */
	DAMAGE_REPAIRED,     /* kedge repairs the database */
	DAMAGE_REPORTED,     /* kedge serves and syncs, and reports a problem */
	DAMAGE_STOPS_SYNC,   /* kedge serves its clients, and reports a problem */
	DAMAGE_STOPS_VOTES,  /* a hub does not act as the witness of that pair */
	DAMAGE_STOPS_SERVER, /* the file prevents a split brain, or protects access */
};

enum {
	FILE_IN_USE = 1 << 0,	 /* a new database must not be created beside it */
	FILE_KEPT = 1 << 1,	 /* a database that was set aside (set_aside.h) */
	FILE_SHARED = 1 << 2,	 /* the members of a pair send it to each other */
	FILE_TLS = 1 << 3,	 /* of --auto-tls; without that option, it may be the operator's */
	FILE_WATCHED = 1 << 4,	 /* a running server checks it; the next flags say how */
	FILE_WRITTEN = 1 << 5,	 /* in place, so the server needs the permission to write */
	FILE_OPEN = 1 << 6,	 /* the server keeps it open, so no other file may take its place */
	FILE_HAS_KEY = 1 << 7,	 /* in PEM format */
	FILE_HAS_CERT = 1 << 8,	 /* in PEM format */
	FILE_HAS_TEXT = 1 << 9,	 /* at least one character */
	FILE_OPTIONAL = 1 << 10, /* the server also starts if it has no permission to read it */
};

struct data_file {
	const char *name; /* relative to the data directory; `*` stands for any text without `/` */
	enum file_damage damage;
	unsigned flags;
	const char *if_missing; /* the remedy for a watched file; NULL: it may disappear */
	const char *if_corrupt; /* NULL: the same remedy */
};

extern const struct data_file data_files[]; /* the last row has no name */

/* Returns the first row that matches a relative path, or NULL if the file is not kedge's. */
const struct data_file *data_file_find(const char *name);
/* Whether the file has a row with one of these flags. */
bool data_file_is(const char *name, unsigned flags);

/* If a disk error hides a file, its role is assumed. */
struct data_roles {
	bool is_site;		/* it has joined a hub */
	bool is_hub;		/* it has a list of sites */
	bool is_member;		/* of a pair, even if the member has lost its state */
	const char *unreadable; /* the name of a file that could not be examined, or NULL */
	int error;		/* the errno for that file */
};

struct data_roles data_roles_of(const char *data_dir);

#endif
