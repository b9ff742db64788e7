/* SPDX-License-Identifier: Apache-2.0 */
/* room.h - how much of the disk writes may take.
 *
 * A full disk would stay full: deletes go through the WAL, and what is in the WAL makes the
 * database grow before its free pages can be used again.  So clients' writes leave
 * DISK_RESERVE_BYTES, and what comes from other sites leaves half of that, for this site's deletes
 * and compactions.  Free pages of the database count as room.  Others may still fill the disk; then
 * the store says so, and goes on when they have made room.
 *
 * Threads: any.  A file system that does not tell its size has room without end. */
#ifndef SHIM_STORE_DB_ROOM_H
#define SHIM_STORE_DB_ROOM_H

#include "shim/store/internal.h"

enum room_for { ROOM_FOR_CLIENTS = 1, ROOM_FOR_SITES = 2 }; /* what the reserve is divided by */

int64_t room_bytes(const struct store *store, enum room_for whom);
/* Whether clients have room again after a full disk, with a margin.  If the file system itself has
 * refused a write, the function also allocates a little space as a test. */
bool room_has_returned(const struct store *store, bool has_write_failed);
/* Whether a full disk has left the store unable to write (private_index.h), and has enough space
 * for a start again. */
bool room_wants_restart(const struct store *store);
/* What the disk of `path` has left, for people: bytes, or that no file can be made any more. */
void room_words(const char *path, char *text, size_t text_bytes);
/* For so many copies of what is in use, in files of their own; COPY_SPACE where they do not fit. */
enum err room_for_copies(const struct store *store, int count);

#endif
