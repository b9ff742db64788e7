/* SPDX-License-Identifier: Apache-2.0 */
/* client.h - sends requests to the site's API server with a client certificate, one at a time.
 *
 * The connection stays open for a few seconds after a response.  After that, the client holds no
 * memory and no socket.  It never repeats a request, because a write may have taken effect.
 *
 * Ownership: the owner zeroes the client, sets the first two fields, and calls api_client_close()
 * before the loop ends.  Threads: the loop's. */
#ifndef SYNC_APICLIENT_CLIENT_H
#define SYNC_APICLIENT_CLIENT_H

#include "shim/base/problem.h"
#include "sync/apiclient/connection.h"
#include "sync/apiclient/credential.h"
#include "sync/apiclient/response.h"

#define API_CALL_MS 35000 /* An API server gives a write and its webhooks 34 s. */
#define API_BODY_BYTES_MAX (8 << 20) /* An API server accepts 3 MiB, and adds managed fields. */

struct api_client {
	struct loop *loop;
	/* If the status is 0, the body is the cause as text.  May start the next call. */
	void (*answered)(struct api_client *client, unsigned status, struct bytes body);

	struct api_connection *connection; /* or NULL */
	struct api_server server;
	struct loop_timer timer; /* ends a call, or an idle connection */
	bool is_busy;
	bool is_outdated;      /* The connection carries no further call. */
	struct buffer request; /* of the call in progress, like the following fields */
	size_t request_sent;
	struct api_response response;
	char failure[PROBLEM_BYTES]; /* reported when the timer ends the call */
};

/* The first three fields are used only to open a connection. */
struct api_call {
	const struct api_server *server;
	struct bytes ca; /* PEM */
	const struct api_credential *credential;
	const char *method;
	struct bytes path; /* with the query, and percent-encoded */
	struct bytes body;
	const char *content_type; /* of the body; NULL: JSON */
};

/* Copies what it needs.  `answered` is called exactly once, and never from within this function. */
void api_client_call(struct api_client *client, const struct api_call *call);
/* Makes the next call open a new connection, because the server or the credential has changed. */
void api_client_reconnect(struct api_client *client);
/* Ends a call in progress without an answer.  The client can be used again. */
void api_client_close(struct api_client *client);

#endif
