/* SPDX-License-Identifier: Apache-2.0 */
/* list_value.h - the list of sites as it stands in an etcd: the text of sites.txt, and a long one
 * compressed, so that 16,000 sites fit into the 1.5 MB of a value.  Text begins with no byte that a
 * compressed one begins with.
 *
 * Threads: the client's.  false: no memory, or it is no such value. */
#ifndef SYNC_DAEMON_LIST_VALUE_H
#define SYNC_DAEMON_LIST_VALUE_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

#define LIST_KEY "/sites.hub/list"
#define LIST_TEXT_BYTES_MAX (1024 * 1024) /* of one that is left as it is */

bool list_value_make(struct bytes text, struct buffer *value);
bool list_value_read(struct bytes value, struct buffer *text);

/* The etcd of a client, which is borrowed. */
struct enrol_place list_value_place(struct etcd_client *client);

#endif
