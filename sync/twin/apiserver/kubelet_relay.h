/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_relay.h - copies bytes between the twin's API server and an open session at the hub.
 *
 * Each direction has a bounded buffer, and a direction that is blocked does not stop the other one.
 * Ownership: the caller closes both sockets.  Threads: any; the call blocks. */
#ifndef SYNC_TWIN_APISERVER_KUBELET_RELAY_H
#define SYNC_TWIN_APISERVER_KUBELET_RELAY_H

#include "sync/twin/apiserver/translator.h"

#include <openssl/ssl.h>

enum kubelet_relay_end {
	KUBELET_RELAY_DONE,
	KUBELET_RELAY_NO_RESPONSE, /* Nothing has been sent to the API server. */
	KUBELET_RELAY_CUT_LOG,
};

/* Returns when the API server has disconnected, or has been sent the hub's last byte.
 * `translator` is NULL if both sides use the same protocol. */
enum kubelet_relay_end kubelet_relay_run(SSL *apiserver, int hub_fd,
					 const struct translator *translator);

#endif
