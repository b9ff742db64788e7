/* SPDX-License-Identifier: Apache-2.0 */
/* shared_records.h - the records of sites (sync/hub/site_records.h) in the hubs' etcd.
 *
 *   /sites.hub/records/GROUP/SITE   the record
 *   /sites.hub/record-groups/GROUP  empty; written together with each record of the group
 *
 * GROUP is the CRC-32C of the site's name modulo 128, in two hexadecimal digits.  A hub polls the
 * keys of the groups, and reads the changes of the groups whose revision differs.  It reads a
 * whole group if its size shows a deletion, or if its revision went back.  No history is needed.
 *
 * Threads: one at a time, and not the loop, because the calls wait for etcd. */
#ifndef SYNC_HUB_ETCD_SHARED_RECORDS_H
#define SYNC_HUB_ETCD_SHARED_RECORDS_H

#include "sync/etcd/keys.h"

#define RECORD_GROUPS 128

unsigned shared_records_group(const char *site); /* any thread */

/* Gets the revision of each group, which is 0 for a group that was never written. */
enum err shared_records_poll(struct etcd_client *client, int64_t ret_revisions[RECORD_GROUPS],
			     char problem[STORE_PROBLEM_BYTES]);
/* Passes each record of a group to the taker, with the site's name as the key. */
enum err shared_records_read(struct etcd_client *client, unsigned group, struct keys_taker taker,
			     char problem[STORE_PROBLEM_BYTES]);
/* Does the same for the records that changed after `since`, with one request. */
struct record_changes {
	int64_t since;
	int64_t group_size; /* Is set to the number of all records, or to -1 if too many changed. */
};

enum err shared_records_read_changes(struct etcd_client *client, unsigned group,
				     struct keys_taker taker, struct record_changes *changes,
				     char problem[STORE_PROBLEM_BYTES]);
/* Writes a record, or deletes it if the value is empty.  AGAIN: its mod revision is no longer
 * *revision, which otherwise becomes that of the write. */
enum err shared_records_swap(struct etcd_client *client, const char *site, struct bytes value,
			     int64_t *revision, char problem[STORE_PROBLEM_BYTES]);

#endif
