/* SPDX-License-Identifier: Apache-2.0 */
/* tls_relay.h - copies bytes in both directions between two connections, with or without TLS.
 *
 * The end of the server's output is passed on to the client.
 * Threads: one for each relay.  Limits: one TLS record waits in each direction. */
#ifndef SYNC_FLEET_SERVICE_TLS_RELAY_H
#define SYNC_FLEET_SERVICE_TLS_RELAY_H

#include "shim/base/bytes.h"

#include <openssl/ssl.h>

struct relay_side {
	int fd;		      /* non-blocking */
	SSL *tls;	      /* NULL: the socket's own bytes are copied */
	int events;	      /* of poll(), for which the last step has to wait */
	bool has_ended;	      /* it sends nothing more */
	bool is_broken;	      /* it accepts nothing more, so bytes for it are discarded */
	struct bytes waiting; /* received from this side, and not yet sent to the other */
	uint8_t received[SSL3_RT_MAX_PLAIN_LENGTH];
};

struct tls_relay {
	struct relay_side client, server;
	/* Replaces the client's bytes with others, which stay valid until its next call.  If it
	 * returns false, the relay ends.  May be NULL. */
	bool (*rewrite)(struct tls_relay *relay, struct bytes *input);
};

enum relay_result {
	RELAY_MOVED,
	RELAY_BLOCKED,
	RELAY_ENDED, /* The client has disconnected. */
};

/* Copies at most one record in each direction, and never blocks. */
enum relay_result tls_relay_step(struct tls_relay *relay);
/* Returns when the client has disconnected, or another thread has called shutdown() on its socket.
 */
void tls_relay_run(SSL *client, SSL *server);

#endif
