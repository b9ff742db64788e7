/* SPDX-License-Identifier: Apache-2.0 */
/* peer_urls.h - the peer URLs that the member list tells: kedge has no peers, but whoever starts an
 * etcd waits until the list says what it asked for.
 *
 * They are kept in the data folder, since they are only said at the first start: etcd's members
 * know theirs afterwards.  Where they are said again, they count.  A MemberUpdate is laid over
 * them by shim/rpc/cluster.c, for as long as they are the same.
 * Errors: a file that cannot be written or read is a line in the log and no more. */
#ifndef SHIM_APP_SERVE_PEER_URLS_H
#define SHIM_APP_SERVE_PEER_URLS_H

#include "shim/app/config/url_list.h"

/* said is --initial-advertise-peer-urls, "" without.  An empty list: etcd's default.  False: out of
 * memory. */
bool peer_urls_init(struct url_list *list, const char *data_dir, const char *said);

#endif
