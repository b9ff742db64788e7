/* SPDX-License-Identifier: Apache-2.0 */
/* shared_list.h - whether a change to a hub's list of sites has reached the other hubs.
 *
 * `kedge site` changes the list in the data directory, and the running hub writes it to the etcd
 * within a second (enrol_hub_share()).  Until then the other hubs do not obey the change.
 *
 * Threads: any; it blocks.  Limits: SHARED_LIST_WAIT_MS. */
#ifndef SYNC_ENROL_SHARED_LIST_H
#define SYNC_ENROL_SHARED_LIST_H

#include <stdbool.h>

#define SHARED_LIST_WAIT_MS 5000

/* Whether the list in the data directory is a copy of one in an etcd. */
bool shared_list_is_copy(const char *data_dir);
/* Waits until the etcd has the list.  Returns true at once if the hub has no etcd. */
bool shared_list_reaches_etcd(const char *data_dir);
/* Waits until the other member of a pair has the list.  Returns NULL or a warning. */
const char *shared_list_wait(const char *data_dir, bool is_paired);

#endif
