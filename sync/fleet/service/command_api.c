/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/command_api.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "sync/fleet/layout.h"
#include "sync/fleet/service/command_execute.h"
#include "sync/fleet/service/command_route.h"
#include "sync/kube/object.h"

#include <poll.h>
#include <pthread.h>

#define QUEUE_MAX 16 /* Both queues need half of the 64 connections that twins leave free. */
#define USER_REQUESTS_MAX 4 /* in one queue */
#define USER_BYTES 256

struct command_queue {
	pthread_mutex_t client_lock; /* held while a command is executed */
	struct etcd_client *client;
	pthread_mutex_t users_lock;
	const char *users[QUEUE_MAX]; /* until their responses are sent; NULL: a free place */
};

enum { QUERIES, CHANGES, QUEUES };

/* --- responses -------------------------------------------------------------------------------- */

/* Releases the body. */
static void respond(struct egress_connection *connection, int status, json_t *body)
{
	struct http_reply reply = {.status = status,
				   .content_type = "application/json",
				   .body = BUFFER_INIT(FLEET_READ_BYTES_MAX)};
	bool ok = !kube_print(body, &reply.body);

	json_decref(body);
	if (ok)
		egress_connection_reply(connection, &reply);
	buffer_fini(&reply.body);
}

/* A message may quote a name that is not valid UTF-8. */
static json_t *printable(const char *message)
{
	struct bytes raw = bytes_of_string(message);
	char text[STORE_PROBLEM_BYTES];

	return json_stringn(text, plain_copy(text, sizeof(text), PLAIN_TEXT, &raw));
}

static void refuse(struct egress_connection *connection, int status, const char *reason,
		   const char *message)
{
	respond(connection, status,
		json_pack("{ss ss ss si ss so}", "apiVersion", "v1", "kind", "Status", "status",
			  "Failure", "code", status, "reason", reason, "message",
			  printable(message)));
}

/* --- the queues ------------------------------------------------------------------------------- */

/* Returns the user's place, or NULL if the queue or the user's share of it is full. */
static const char **enter(struct command_queue *queue, const char *user)
{
	const char **place = NULL;
	int count = 0;

	pthread_mutex_lock(&queue->users_lock);
	for (size_t i = 0; i < QUEUE_MAX; i++)
		if (queue->users[i])
			count += !strcmp(queue->users[i], user);
		else
			place = &queue->users[i];
	if (count >= USER_REQUESTS_MAX)
		place = NULL;
	if (place)
		*place = user;
	pthread_mutex_unlock(&queue->users_lock);
	return place;
}

static void execute(struct egress_connection *connection, const struct invocation *call,
		    const char *user)
{
	struct command_queue *queues = connection->service->context;
	struct command_queue *queue =
		&queues[!strcmp(call->command, "fleet status") ? QUERIES : CHANGES];
	struct command_result result = {.problem = "the request was canceled"};
	const char **place = enter(queue, user);

	if (!place) {
		refuse(connection, 429, "TooManyRequests",
		       "the fleet server has too many commands in progress. Try again later");
		return;
	}
	pthread_mutex_lock(&queue->client_lock);
	/* A command must not begin after its user has given up. */
	if (!poll(&(struct pollfd){.fd = connection->fd, .events = POLLRDHUP}, 1, 0))
		result = command_execute(queue->client, call, user);
	pthread_mutex_unlock(&queue->client_lock);
	if (result.report)
		respond(connection, 200,
			json_pack("{so so}", "report", result.report, "problem",
				  printable(result.problem)));
	else if (result.has_store_failed)
		refuse(connection, 503, "ServiceUnavailable", result.problem);
	else
		refuse(connection, 409, COMMAND_REFUSED, result.problem);
	pthread_mutex_lock(&queue->users_lock);
	*place = NULL;
	pthread_mutex_unlock(&queue->users_lock);
}

/* --- the service ------------------------------------------------------------------------------ */

static bool is_discovery(struct bytes target)
{
	const uint8_t *query = memchr(target.data, '?', target.size);

	if (query)
		target.size = (size_t)(query - target.data);
	return bytes_equal(target, BYTES_LITERAL(COMMAND_ROOT));
}

static void serve(struct egress_connection *connection)
{
	struct bytes name = kubelet_http_header(connection->head, "X-Remote-User");
	struct bytes post = kubelet_http_target(connection->head, "POST");
	struct bytes target = post.size ? post : kubelet_http_target(connection->head, "GET");
	struct command_request request;
	char user[USER_BYTES];

	snprintf(user, sizeof(user), "%.*s", (int)name.size, (const char *)name.data);
	if (!connection->is_trusted)
		refuse(connection, 403, "Forbidden", EGRESS_BLOCKED);
	else if (!connection->is_complete)
		refuse(connection, 400, "BadRequest",
		       "the request's headers, which list the user's groups, are too large");
	else if (is_discovery(target))
		respond(connection, 200, command_route_discovery());
	else if (command_route_parse(post.size > 0, target, &request))
		execute(connection, &request.call, user);
	else
		refuse(connection, 404, "NotFound", "there is no such fleet command");
}

static bool has_port(const void *context, int port)
{
	(void)context;
	return port == COMMAND_API_PORT;
}

int command_api_open(const struct etcd_access *access, struct egress_service *service)
{
	static const struct etcd_patience patience = {.call_ms = 20000, .again_ms = 10000};
	struct command_queue *queues = calloc(QUEUES, sizeof(*queues));
	char problem[STORE_PROBLEM_BYTES] = "out of memory";
	bool ok = queues;

	*service = (struct egress_service){
		.context = queues, .has_port = has_port, .serve = serve, .is_aggregated_api = true};
	for (size_t i = 0; queues && i < QUEUES; i++) {
		pthread_mutex_init(&queues[i].client_lock, NULL);
		pthread_mutex_init(&queues[i].users_lock, NULL);
		ok = ok && !etcd_client_new(access, &queues[i].client, problem);
		if (ok)
			etcd_client_be_patient(queues[i].client, &patience);
	}
	return ok ? EXIT_OK : verb_cannot(problem, "serve remote commands");
}

void command_api_close(struct egress_service *service)
{
	struct command_queue *queues = service ? service->context : NULL;

	for (size_t i = 0; queues && i < QUEUES; i++) {
		etcd_client_free(queues[i].client);
		pthread_mutex_destroy(&queues[i].client_lock);
		pthread_mutex_destroy(&queues[i].users_lock);
	}
	free(queues);
}
