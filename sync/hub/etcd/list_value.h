/* SPDX-License-Identifier: Apache-2.0 */
/* list_value.h - the list of sites as a value in etcd.  The value is the text of sites.txt.  A long
 * text is compressed, so that 16,000 sites fit into etcd's limit of 1.5 MB.  The text never begins
 * like a compressed value.
 *
 * Threads: the client's thread.  Errors: false if memory runs out or the value is malformed. */
#ifndef SYNC_HUB_ETCD_LIST_VALUE_H
#define SYNC_HUB_ETCD_LIST_VALUE_H

#include "sync/enrol/hub.h"
#include "sync/etcd/client.h"

#define LIST_KEY "/sites.hub/list"
#define LIST_TEXT_BYTES_MAX (1024 * 1024) /* a longer text is compressed */

bool list_value_make(struct bytes text, struct buffer *value);
bool list_value_read(struct bytes value, struct buffer *text);

/* Returns the callbacks that read and write the list through the client, which is borrowed. */
struct enrol_place list_value_place(struct etcd_client *client);

#endif
