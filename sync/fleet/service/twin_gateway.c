/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/twin_gateway.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/slice.h"
#include "shim/net/connect.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/edit/stored.h"
#include "sync/fleet/service/site_objects.h"
#include "sync/fleet/service/tls_relay.h"
#include "sync/kube/site_card.h"
#include "sync/twin/apiserver/twin_content.h"

#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#define START_WAIT_MS 25000 /* kubectl gives up after 32 seconds. */
#define BUSY_WAIT_MS 1000   /* in which short requests of others end */
#define STORE_WAIT_S 10 /* for the checks of earlier requests */
#define CONNECT_WAIT_MS 5000
#define ASK_INTERVAL_MS 25
#define REFUSED 403
#define FAILED 500

/* Only a subresource is listed, so `kubectl get sites` stays unambiguous. */
#define DISCOVERY \
	"{\"apiVersion\":\"v1\",\"kind\":\"APIResourceList\",\"groupVersion\":\"" TWIN_GROUP \
	"/" TWIN_VERSION "\",\"resources\":[{\"name\":\"sites" TWIN_PROXY "\"," \
	"\"singularName\":\"\",\"namespaced\":false,\"kind\":\"SiteProxyOptions\"," \
	"\"verbs\":[\"create\",\"delete\",\"get\",\"patch\",\"update\"]}]}"

/* During discovery, kubectl drops the reason of a refusal that is a Status object, or that has
 * another status than REFUSED or FAILED. */
static void respond(struct egress_connection *connection, int status, const char *body)
{
	struct http_reply reply = {.status = status,
				   .content_type =
					   status == 200 ? "application/json" : "text/plain",
				   .body = BUFFER_INIT(KUBELET_MESSAGE_BYTES_MAX)};

	if (buffer_append(&reply.body, bytes_of_string(body)))
		egress_connection_reply(connection, &reply);
	buffer_fini(&reply.body);
}

/* Returns false as soon as the client has given up, or the fleet server stops. */
static bool stays_connected(const struct egress_connection *connection, int wait_ms)
{
	return !poll(&(struct pollfd){.fd = connection->fd, .events = POLLRDHUP}, 1, wait_ms);
}

/* --- the site --------------------------------------------------------------------------------- */

/* The next three functions return 0, or an HTTP status and its reason. */
static int check_membership(struct etcd_client *etcd, const char *site, char *problem)
{
	char key[SPACE_BYTES_MAX + 64];
	struct kv found;
	json_t *object;
	bool is_member;

	snprintf(key, sizeof(key), FLEET_REGISTRY "/" SITE_CARDS "%s", site);
	if (keys_get(etcd, bytes_of_string(key), 0, &found, problem) != STATUS_OK)
		return FAILED;
	object = stored_json(found.value);
	is_member = object_json_at(object, "status.state") &&
		    !object_json_is(object, "status.state", card_states[CARD_REMOVED]);
	json_decref(object);
	problem_say(problem, ERR_MALFORMED, "the hub has no such site, or it has been removed.");
	return is_member ? 0 : REFUSED;
}

static int check_twin(struct twin_gateway *gateway, const struct twin_request *request,
		      char *problem)
{
	int status = check_membership(gateway->client, request->site, problem);
	bool is_encrypted = false;

	if (status)
		return status;
	if (twin_content_check(gateway->client, request->site, problem) ||
	    (request->writes_secret &&
	     twin_content_is_encrypted(gateway->client, request->site, &is_encrypted, problem)))
		return FAILED;
	problem_say(problem, ERR_MALFORMED,
		    "the site encrypts its Secrets, and this API server would store plain text. "
		    "Use the service kedge-twin@%s with --encryption-provider-config.",
		    request->site);
	return is_encrypted ? REFUSED : 0;
}

/* This comes before the pool, so that a typing error does not stop another site's server. */
static int check_request(struct egress_connection *connection, const struct twin_request *request,
			 struct twin_visit *visit)
{
	struct twin_gateway *gateway = connection->service->context;
	struct bytes user = visit->user;
	struct timespec until;
	int status = FAILED;

	if (!user.size || slice_skip(&user, "system:")) {
		problem_say(visit->problem, ERR_MALFORMED,
			    "a user whose name begins with \"system:\" would become the site's own "
			    "account of that name. Sign in as a person.");
		return REFUSED;
	}
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += STORE_WAIT_S;
	problem_say(visit->problem, ERR_TIMEOUT, "the hub's store does not answer.");
	if (pthread_mutex_timedlock(&gateway->client_lock, &until))
		return FAILED;
	if (stays_connected(connection, 0))
		status = check_twin(gateway, request, visit->problem);
	pthread_mutex_unlock(&gateway->client_lock);
	return status;
}

/* --- the request ------------------------------------------------------------------------------ */

/* Returns false if the server has got no part of the request, because it has just exited. */
static bool relay(struct egress_connection *connection, struct twin_visit *visit, struct bytes head)
{
	char address[32];
	const char *why;
	bool is_connected;
	int fd;

	snprintf(address, sizeof(address), "127.0.0.1:%u", visit->port);
	fd = connect_tcp(address, CONNECT_WAIT_MS, &why);
	is_connected = fd >= 0 &&
		       !setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) &&
		       SSL_set_fd(visit->tls, fd) == 1 && SSL_connect(visit->tls) == 1;
	if (is_connected && SSL_write(visit->tls, head.data, (int)head.size) > 0)
		tls_relay_run(connection->tls, visit->tls);
	problem_say(visit->problem, ERR_AGAIN, "its API server does not accept connections.");
	SSL_free(visit->tls);
	ERR_clear_error();
	if (fd >= 0)
		close(fd);
	return is_connected;
}

/* Returns 0, or the HTTP status of a request that was not forwarded. */
static int forward(struct egress_connection *connection, struct twin_visit *visit,
		   struct bytes head, int64_t start_ms)
{
	struct twin_gateway *gateway = connection->service->context;
	int64_t busy_ms = child_now_ms();

	while (stays_connected(connection, 0)) {
		enum twin_answer answer = twin_pool_ask(gateway->pool, visit);

		if (answer == TWIN_READY && relay(connection, visit, head))
			return 0;
		if (answer != TWIN_BUSY)
			busy_ms = child_now_ms();
		else if (child_now_ms() > busy_ms + BUSY_WAIT_MS)
			return REFUSED;
		if (answer == TWIN_FAILED || child_now_ms() > start_ms + START_WAIT_MS)
			break;
		poll(NULL, 0, ASK_INTERVAL_MS);
	}
	return FAILED;
}

static void visit_twin(struct egress_connection *connection, const struct twin_request *request)
{
	struct twin_gateway *gateway = connection->service->context;
	struct twin_visit visit = {.user = kubelet_http_header(connection->head, "X-Remote-User"),
				   .site = request->site,
				   .problem = "out of memory"};
	struct buffer head = BUFFER_INIT(2 * KUBELET_HEAD_BYTES_MAX);
	char message[KUBELET_MESSAGE_BYTES_MAX];
	int64_t start_ms = child_now_ms();
	int status = REFUSED;

	if (twin_route_format(request, &head) && twin_pool_enter(gateway->pool, &visit)) {
		status = check_request(connection, request, &visit);
		if (!status)
			status = forward(connection, &visit, buffer_bytes(&head), start_ms);
		twin_pool_leave(gateway->pool, &visit);
	}
	buffer_fini(&head);
	if (!status)
		return;
	snprintf(message, sizeof(message), "cannot use the twin of %s: %s", request->site,
		 visit.problem);
	respond(connection, status, message);
}

static void serve(struct egress_connection *connection)
{
	const struct twin_gateway *gateway = connection->service->context;
	struct bytes target = kubelet_http_target(connection->head, "GET");
	struct twin_request request;

	if (!connection->is_trusted)
		respond(connection, REFUSED, EGRESS_BLOCKED);
	else if (!connection->is_complete)
		respond(connection, REFUSED,
			"cannot forward the request: its URL and its headers, which list the "
			"user's "
			"groups, are larger than 16 KiB.");
	else if (slice_is(slice_until(target, '?'), TWIN_ROOT))
		respond(connection, 200, DISCOVERY);
	else if (!gateway->pool && twin_route_parse(connection->head, &request))
		respond(connection, REFUSED,
			"this fleet server serves no twins; see its flag --twins.");
	else if (twin_route_parse(connection->head, &request))
		visit_twin(connection, &request);
	else if (slice_skip(&target, TWIN_ROOT))
		respond(connection, REFUSED,
			"the URL of a twin must end in " TWIN_SITES "SITE" TWIN_PROXY
			", with a site's name in lowercase.");
	else
		respond(connection, 404, "not found");
}

/* --- the gateway ------------------------------------------------------------------------------ */

static bool has_port(const void *context, int port)
{
	(void)context;
	return port == TWIN_GATEWAY_PORT;
}

int twin_gateway_open(struct twin_gateway *gateway, const struct apiserver *fleet)
{
	size_t places = (size_t)invocation_number(fleet->call, "--twins");
	char problem[STORE_PROBLEM_BYTES] = "out of memory";
	struct rlimit files;

	gateway->service = (struct egress_service){.context = gateway,
						   .has_port = has_port,
						   .serve = serve,
						   .is_aggregated_api = true};
	pthread_mutex_init(&gateway->client_lock, NULL);
	if (!places)
		return EXIT_OK;
	/* Each connection needs two descriptors, and a shell allows 1,024 by default. */
	if (!getrlimit(RLIMIT_NOFILE, &files))
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	gateway->pool = twin_pool_new(fleet->call, places);
	if (!gateway->pool || etcd_client_new(&fleet->hub.access, &gateway->client, problem))
		return verb_cannot(problem, "serve twins");
	etcd_client_be_patient(gateway->client,
			       &(struct etcd_patience){.call_ms = 5000, .again_ms = 2000});
	return EXIT_OK;
}

/* An API server would create its default objects again in a twin that has been purged. */
void twin_gateway_update(struct twin_gateway *gateway, struct etcd_client *etcd,
			 struct twin_usage *ret_usage)
{
	char problem[STORE_PROBLEM_BYTES];
	int status = 0;

	*ret_usage = (struct twin_usage){0};
	if (gateway->pool)
		twin_pool_usage(gateway->pool, ret_usage);
	for (int64_t i = 0; i < ret_usage->servers && status != FAILED; i++) {
		status = check_membership(etcd, ret_usage->sites[i], problem);
		if (status == REFUSED)
			twin_pool_drop(gateway->pool, ret_usage->sites[i]);
	}
}

void twin_gateway_close(struct twin_gateway *gateway)
{
	if (!gateway || !gateway->service.serve)
		return;
	twin_pool_free(gateway->pool);
	etcd_client_free(gateway->client);
	pthread_mutex_destroy(&gateway->client_lock);
}
