/* SPDX-License-Identifier: Apache-2.0 */
/* obstacle.h - why the store takes no writes, in words for people: what is so, and what mends it.
 *
 * Clients get an error of etcd's that covers many causes.  The cause is told in the log when writes
 * begin to be refused and when they are taken again, and to whoever asks in between.
 *
 * Threads: the writer notes; anybody may ask.
 * What can be seen by looking (room, quota, who has a lock) is looked at when somebody asks, so
 * that the answer is true then. */
#ifndef SHIM_STORE_OBSTACLE_H
#define SHIM_STORE_OBSTACLE_H

#include "shim/base/err.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct store;

#define OBSTACLE_TEXT_BYTES 320

struct store_obstacle {
	enum err err;	   /* what clients get */
	const char *cause; /* one word, for programs */
	char text[OBSTACLE_TEXT_BYTES];
	const char *mend;
};

/* False: writes are taken. */
bool store_refuses(const struct store *store, struct store_obstacle *ret_obstacle);

/* --- for the writer --------------------------------------------------------------------------- */

struct obstacle {
	_Atomic int err; /* enum err that the latest write met; OK: none */
	atomic_bool is_over_quota;
	atomic_bool was_mounted_read_only; /* when that write failed */
	/* The NOSPACE alarm of a full disk.  It concerns this machine and ends by itself, so it is
	 * neither stored nor replicated. */
	atomic_bool is_disk_full;
	int64_t space_check_ns; /* the writer's: when it next checks a full disk; 0: not planned */
};

/* A group of writes was not taken for a reason that may pass. */
void obstacle_note(struct store *store, enum err e, bool is_over_quota);
/* Raises the alarm of a full disk before a write was attempted, and returns whether the alarm is
 * new.  Any thread may call it. */
bool obstacle_note_full_disk(struct store *store);
/* Clears the alarm of a full disk if a check is due and finds that space has returned. */
void obstacle_check_space(struct store *store);
/* A group of writes was taken. */
void obstacle_end(struct store *store);
/* Says in the log why writes are refused. */
void obstacle_tell(const struct store *store);

#define FAILED_WRITE "stopping the store: a disk write failed"
#define FAILED_CONSENT                                                                             \
	"stopping the store: cannot determine whether the latest writes were replicated"
/* Stops the store for good, because only a restart can determine what is durable. */
void obstacle_stop(struct store *store, const char *message, enum err e);

#endif
