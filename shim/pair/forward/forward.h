/* SPDX-License-Identifier: Apache-2.0 */
/* forward.h - what clients ask at the box that does not lead: both ends.
 *
 *     client -> rpc (shim/rpc/lead.h) -> forward ..line.. forward -> rpc of who leads
 *     client <- ... once its revision is shown here <- ........... <- the answer
 *
 * The same way go the questions "do you still follow?" and "do you still lead?", before a
 * linearizable read is answered.
 *
 * What was sent in a session that is over and has no answer may have been done: its client is told
 * so.  What the other refuses for not leading was not done, and goes to whoever leads now.
 *
 * Ownership: forward_new(); rpc_server_init() with forward_port(); line_new() with
 * forward_receiver(); forward_open(); the loops run and end; forward_close(); forward_free()
 * when no call is left.
 * Threads: the port is the clients' loop's; the receiver may be another's, and
 * forward_look() is any's.
 * Limits: requests are bounded at the member that receives them (shim/net/memory.h), responses in
 * forward_answer.h.  While more than FORWARD_BACKLOG_BYTES_MAX wait on the link, large requests
 * wait and large responses become timeouts. */
#ifndef SHIM_SERVE_FORWARD_H
#define SHIM_SERVE_FORWARD_H

#include "shim/net/server.h"
#include "shim/pair/line.h"
#include "shim/rpc/lead.h"
#include "shim/serve/pair_member.h"
#include "shim/store/store.h"

#define FORWARD_BACKLOG_BYTES_MAX ((size_t)256 * 1024 * 1024)

struct forward;

struct forward_config {
	/* Any thread; false until this box knows it. */
	enum lead (*who)(void *context);
	void *context;
	struct pair_member *member; /* must outlive the forwarder */
};

enum err forward_new(const struct forward_config *config, struct forward **ret_forward);
void forward_free(struct forward *forward);

struct lead_port forward_port(struct forward *forward);		/* for rpc_config */
struct line_receiver forward_receiver(struct forward *forward); /* for LINE_FORWARD */

struct forward_place {
	struct loop *loop; /* the clients' */
	struct store *store;
	struct line *line;
	/* Of the clients' port: methods, handler_context (the rpc_server), message_bytes_max and
	 * memory are used, and must stay. */
	const struct server_config *server;
};

/* Before the loops run. */
void forward_open(struct forward *forward, const struct forward_place *place);
/* The clients' loop has ended, and the line is about to: nothing is said any more. */
void forward_close(struct forward *forward);

/* The session is another, or none, or who() answers something else.  Also due each second. */
void forward_look(struct forward *forward);

#endif
