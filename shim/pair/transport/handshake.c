/* SPDX-License-Identifier: Apache-2.0 */
/* handshake.c - identifies the protocol version and the process at the other end of a connection.
 *
 * A process that has restarted replaces its predecessor.  But two processes can have the same key
 * at once, if a disk was cloned or a join token was used twice.  The one that connected first then
 * stays, because they would otherwise displace each other at every heartbeat. */
#include "shim/base/limits.h"
#include "shim/base/version.h"
#include "shim/net/tcp.h"
#include "shim/pair/transport/transport_internal.h"

#include <stdio.h>
#include <string.h>

#define OLDEST_RELEASE "0.6.0" /* Older members cannot take part in a repair or a client wait. */
#define WAITING_BYTES (64 * KIB) /* limits the kernel's queue, so heartbeats can overtake */
#define ALIVE_BEATS 4		 /* a process with a heartbeat this recent counts as alive */
#define DUPLICATE_BEATS 6		 /* refusals that last this long prove a second machine */
#define DUPLICATE_GAP_BEATS 16	 /* a longer gap starts a new series of refusals */

void handshake_send_hello(struct frame_conn *framed)
{
	struct transport_conn *conn = framed->owner;
	struct transport *transport = conn->transport;
	Kedge__Pair__PairTransport envelope = KEDGE__PAIR__PAIR_TRANSPORT__INIT;
	Kedge__Pair__PairHello hello = KEDGE__PAIR__PAIR_HELLO__INIT;
	char version[64];

	snprintf(version, sizeof(version), "%s", KEDGE_VERSION);
	hello.version = transport->config.version ? transport->config.version : TRANSPORT_VERSION;
	hello.oldest =
		transport->config.version ? transport->config.version : TRANSPORT_VERSION_OLDEST;
	hello.process_id = transport->process_id;
	hello.kedge = version;
	envelope.hello = &hello;
	tcp_set_waiting_bytes(framed->fd, WAITING_BYTES);
	pthread_mutex_lock(&transport->lock);
	transport_send_control(conn, &envelope);
	pthread_mutex_unlock(&transport->lock);
}

/* --- two processes with one key --------------------------------------------------------------- */

static bool is_other(const struct transport_conn *conn, uint64_t process_id)
{
	return conn->is_greeted && conn->process_id != process_id;
}

static bool is_other_process_alive(const struct transport *transport, uint64_t process_id)
{
	list_for_each (node, &transport->conns) {
		const struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (is_other(conn, process_id) && conn->heard_at + ALIVE_BEATS >= transport->number)
			return true;
	}
	return false;
}

static void refuse(struct transport_conn *conn)
{
	struct transport *transport = conn->transport;
	Kedge__Pair__PairTransport envelope = KEDGE__PAIR__PAIR_TRANSPORT__INIT;

	envelope.is_duplicate = true;
	pthread_mutex_lock(&transport->lock);
	transport_send_control(conn, &envelope);
	pthread_mutex_unlock(&transport->lock);
	transport_problem(transport, conn->address,
			  "refused a second machine that has the other member's key");
	if (transport->config.on_clone)
		transport->config.on_clone(transport->config.context, false);
	transport_drop(conn);
}

void handshake_handle_duplicate(struct transport_conn *conn)
{
	struct transport *transport = conn->transport;

	if (!transport->duplicate_since ||
	    transport->number > transport->duplicate_last + DUPLICATE_GAP_BEATS)
		transport->duplicate_since = transport->number;
	transport->duplicate_last = transport->number;
	transport_problem(
		transport, conn->address,
		"the other member is connected to another machine that has this member's key");
	if (transport->number >= transport->duplicate_since + DUPLICATE_BEATS &&
	    transport->config.on_clone)
		transport->config.on_clone(transport->config.context, true);
}

bool transport_is_duplicate(const struct transport *transport)
{
	return transport->duplicate_since &&
	       transport->number <= transport->duplicate_last + DUPLICATE_GAP_BEATS;
}

static void drop_former_process(struct transport *transport, uint64_t process_id)
{
	list_for_each_safe (node, after, &transport->conns) {
		struct transport_conn *conn = container_of(node, struct transport_conn, node);

		if (is_other(conn, process_id))
			transport_drop(conn);
	}
}

/* --- the first message ------------------------------------------------------------------------ */

void handshake_handle_hello(struct transport_conn *conn, const Kedge__Pair__PairHello *hello)
{
	struct transport *transport = conn->transport;
	char why[192];

	if (hello->version < TRANSPORT_VERSION_OLDEST || hello->oldest > TRANSPORT_VERSION ||
	    strverscmp(hello->kedge, OLDEST_RELEASE) < 0) {
		snprintf(why, sizeof(why),
			 "the other member runs kedge %.40s, which is too %s for this member."
			 " Install the same version on both",
			 hello->kedge, hello->oldest > TRANSPORT_VERSION ? "new" : "old");
		transport_problem(transport, conn->address, why);
		transport_drop(conn);
		return;
	}
	if (is_other_process_alive(transport, hello->process_id)) {
		refuse(conn);
		return;
	}
	drop_former_process(transport, hello->process_id);
	conn->is_greeted = true;
	conn->process_id = hello->process_id;
	conn->heard_at = transport->number;
	conn->confirmed = transport->confirmed = transport->number; /* the timeout starts now */
	conn->framed->message_bytes_max = TRANSPORT_MESSAGE_BYTES_MAX;
	if (conn->dialled >= 0)
		transport->others[conn->dialled].failures = 0;
	transport_send_beat(conn);
}

/* Only an alert from a machine that has proved the peer's key counts.  A probe or a member of
 * another pair that connects by mistake rejects this member's certificate before that proof. */
bool handshake_is_unknown(const struct transport_conn *conn, const char *why)
{
	return conn->framed->is_secure && strstr(why, "bad certificate");
}

const char *handshake_explain(const struct transport_conn *conn, const char *why)
{
	if (handshake_is_unknown(conn, why))
		return "the other member does not know this member's key: " UNRECOGNIZED_CAUSE;
	if (strstr(why, "bad certificate"))
		return "the caller rejected this member's certificate: it belongs to another pair "
		       "or"
		       " is not a kedge member";
	if (strstr(why, "certificate rejected"))
		return "the certificate at this address is not the other "
		       "member's: " UNRECOGNIZED_CAUSE;
	return why;
}
