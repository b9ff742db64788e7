/* SPDX-License-Identifier: Apache-2.0 */
/* pause_table.h - which sites are paused, as the hubs on one etcd share it.
 *
 * The table is a JSON object in the etcd key /sites.hub/pauses: {"berlin": 1766000000000}.  The
 * number is the version of the latest decision: positive for a pause, negative for a resume.  Two
 * tables merge by taking the higher version of each site, so hubs write their decisions back after
 * the etcd was restored from a snapshot.
 *
 * A hub also keeps each pause as the file DATA_DIR/sync/paused.NAME, which contains the version.
 * A hub without an etcd leaves that file empty; its modification time is then the version.
 *
 * Ownership: tables belong to the caller (json_decref).  Threads: one at a time for each table.
 * Errors: described in problem[].  Limits: PAUSE_TABLE_BYTES_MAX. */
#ifndef SYNC_HUB_ETCD_PAUSE_TABLE_H
#define SYNC_HUB_ETCD_PAUSE_TABLE_H

#include "sync/etcd/client.h"
#include "sync/host/pause.h"

#include <jansson.h>

#define PAUSE_TABLE_KEY "/sites.hub/pauses"
#define PAUSE_TABLE_BYTES_MAX (1024 * 1024) /* fits 10,000 long names and one etcd request */

bool pause_table_has(const json_t *table, const char *site);
/* Records a decision that supersedes the table's.  Returns false if memory runs out. */
bool pause_table_set(json_t *table, const char *site, bool is_paused, int64_t wall_ms);

/* Returns the pauses that the data directory's files record, or NULL. */
json_t *pause_table_load(const char *data_dir, char problem[STORE_PROBLEM_BYTES]);
/* Creates and removes files so that they match the table. */
enum err pause_table_save(const json_t *table, const char *data_dir,
			  char problem[STORE_PROBLEM_BYTES]);

/* Merges the etcd's table into `table`. */
enum err pause_table_pull(json_t *table, struct etcd_client *client,
			  char problem[STORE_PROBLEM_BYTES]);
/* The same, and writes the result to the etcd if the etcd lacks a decision. */
enum err pause_table_push(json_t *table, struct etcd_client *client,
			  char problem[STORE_PROBLEM_BYTES]);
/* Merges the pauses of a stopped hub and of an etcd, for `kedge export` and `kedge import`. */
enum err pause_table_move(const char *data_dir, struct etcd_client *client,
			  char problem[STORE_PROBLEM_BYTES]);

#endif
