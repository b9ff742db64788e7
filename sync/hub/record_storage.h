/* SPDX-License-Identifier: Apache-2.0 */
/* record_storage.h - reads and writes the records of site_records.h, and has their copy in memory.
 *
 * Without an etcd, a record is the state record ".record:SITE" of the hub's store.
 *
 * Ownership: record_storage_open(), then record_storage_free() after the loop was freed.
 * Threads: the daemon's loop.  One write or poll runs at a time, on the writer or a pool thread. */
#ifndef SYNC_HUB_RECORD_STORAGE_H
#define SYNC_HUB_RECORD_STORAGE_H

#include "sync/host/daemon.h"

#include <jansson.h>

struct record_storage;

/* Ends a write or a poll.  AGAIN: another hub wrote first, and the copy now has its record. */
typedef void record_storage_done_fn(void *context, enum err e);

enum err record_storage_open(struct sync_daemon *daemon, record_storage_done_fn *done,
			     void *context, struct record_storage **ret_storage,
			     char problem[PROBLEM_BYTES]);
void record_storage_free(struct record_storage *storage);

/* Returns an object with a valid member "machines" (report_list.h), or NULL. */
const json_t *record_storage_get(const struct record_storage *storage, const char *site);
/* Calls `visit` for each record.  It must not start a write. */
void record_storage_visit(const struct record_storage *storage,
			  void (*visit)(void *context, const char *site), void *context);

/* Starts to write a record, or to delete it if it is NULL.  The caller must not change the record
 * afterwards.  After an error of these two functions, `done` is not called. */
enum err record_storage_write(struct record_storage *storage, const char *site, json_t *record);
/* Starts to read what other hubs have written to the etcd. */
enum err record_storage_poll(struct record_storage *storage);

#endif
