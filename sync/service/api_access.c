/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/api_access.h"

#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/file.h"
#include "sync/fleet/edit/stored.h"
#include "sync/service/internal.h"

#include <assert.h>
#include <openssl/rand.h>
#include <sys/param.h>

#define CA_PATH "configmaps/kube-system/kube-root-ca.crt"
#define SERVICE_PATH "services/specs/default/kubernetes"
#define REQUESTS "certificatesigningrequests"
#define REQUEST_PATH REQUESTS "/" API_CREDENTIAL_NAME

#define EXPECTED_MS 30000    /* After a failover, the controller manager needs a new lease. */
#define PAUSE_MS_FIRST 1000  /* between two requests */
#define PAUSE_MS_MAX 600000  /* if no certificate is usable, for example because of a clock */
#define SAMPLED_ROWS_MAX 16  /* of a resource, in the search for an encrypted value */
#define FILE_BYTES_MAX 32768 /* a key and a certificate */
#define ARENA_BYTES_MAX (4 * KUBE_OBJECT_BYTES_MAX)

#define OFF "The site has no credential for its API server, because `sync-api-credential` is "     \
	    "false. Remove that option to get one."
#define LACKS "The site has no credential for its API server, because "

/* The site whose engine runs; NULL at a hub and at a follower. */
static struct daemon_site *leading_site(struct sync_daemon *daemon)
{
	if (daemon->is_hub || daemon->is_stopping || sync_daemon_is_elsewhere(daemon))
		return NULL;
	return daemon_only_site(daemon);
}

/* --- the file --------------------------------------------------------------------------------- */

static void load(struct sync_daemon *daemon, struct api_access *api)
{
	char folder[PATH_BYTES], problem[ENROL_PROBLEM_BYTES];
	struct buffer pem = BUFFER_INIT(FILE_BYTES_MAX);
	bool is_found;

	api_credential_fini(&api->current);
	if (!file_read(folder_of(daemon->data_dir, folder), API_CREDENTIAL_FILE, &pem, &is_found,
		       problem))
		api->current = api_credential_parse(buffer_bytes(&pem));
	secret_fini(&pem);
}

/* Without the file, the credential works until the next restart. */
static void save(struct sync_daemon *daemon, const struct api_access *api)
{
	char folder[PATH_BYTES], problem[ENROL_PROBLEM_BYTES] = "out of memory";
	struct buffer pem = BUFFER_INIT(FILE_BYTES_MAX);

	if (!api_credential_print(&api->current, &pem) ||
	    file_replace(folder_of(daemon->data_dir, folder), API_CREDENTIAL_FILE,
			 buffer_bytes(&pem), problem))
		log_warn("sync: cannot save the credential for the site's API server",
			 LOG_STRING("error", problem));
	secret_fini(&pem);
}

static void discard(struct sync_daemon *daemon, struct api_access *api)
{
	char folder[PATH_BYTES], problem[ENROL_PROBLEM_BYTES];

	api_credential_fini(&api->current);
	api_client_reconnect(&api->client);
	if (file_exists(folder_of(daemon->data_dir, folder), API_CREDENTIAL_FILE) &&
	    file_remove(folder, API_CREDENTIAL_FILE, problem))
		log_warn("sync: cannot remove the credential for the site's API server",
			 LOG_STRING("error", problem));
}

/* --- reading the store ------------------------------------------------------------------------ */

struct api_reading {
	struct daemon_site *site;
	struct api_access *api;
	struct arena arena;
};

/* The key is empty if memory runs out. */
static struct bytes key_of(const struct daemon_site *site, const char *path, struct arena *arena)
{
	const struct bytes parts[] = {bytes_of_string(site->space), registry_below(site),
				      bytes_of_string(path)};
	struct bytes key;

	return slice_join(arena, parts, 3, &key) ? key : BYTES_LITERAL("");
}

/* Returns the object, or NULL if it is absent, unreadable or not the site's own.  A row without
 * sync metadata was written while its key did not replicate. */
static json_t *read_own(struct api_reading *reading, const char *path, bool *ret_exists)
{
	struct apply_row row;

	arena_reset(&reading->arena);
	*ret_exists = !store_key_at_or_lost(reading->site->daemon->reader,
					    key_of(reading->site, path, &reading->arena),
					    reading->api->head, &reading->arena, &row) &&
		      row.live;
	return *ret_exists && !row.merged && !row.meta.size ? stored_json(row.kv.value) : NULL;
}

static const char *read_ca(struct api_reading *reading)
{
	struct api_access *api = reading->api;
	bool exists;
	json_t *map = read_own(reading, CA_PATH, &exists);
	json_t *ca = json_object_get(object_json_at(map, "data"), "ca.crt");

	if (!json_equal(ca, api->ca))
		api_client_reconnect(&api->client);
	json_decref(api->ca);
	api->ca = json_incref(ca);
	json_decref(map);
	api->lacks_ca = !exists;
	if (json_string_length(api->ca))
		return NULL;
	return exists ? LACKS "the ConfigMap kube-system/kube-root-ca.crt is encrypted, has "
			      "replicated, or is empty. Check the encryption settings, the rule "
			      "file and kube-controller-manager's --root-ca-file, then delete it."
		      : LACKS "the ConfigMap kube-system/kube-root-ca.crt does not exist. Check "
			      "that kube-controller-manager runs at the site.";
}

static const char *read_server(struct api_reading *reading)
{
	const struct access_settings *settings = &service_of(reading->site->daemon)->access;
	struct api_access *api = reading->api;
	struct api_server server = settings->server;
	char url[sizeof("https://localhost:") + 20];
	json_t *service;
	bool exists;

	if (!settings->is_server_set) {
		service = read_own(reading, SERVICE_PATH, &exists);
		snprintf(url, sizeof(url), "https://localhost:%" PRId64,
			 object_json_integer(
				 json_array_get(object_json_at(service, "spec.ports"), 0),
				 "targetPort"));
		json_decref(service);
		if (!api_server_parse(url, &server))
			return LACKS "the Service default/kubernetes is missing, is encrypted, or "
				     "has replicated. Set `pod-access-server` at the site.";
	}
	if (strcmp(server.host_port, api->server.host_port) != 0)
		api_client_reconnect(&api->client);
	api->server = server;
	return NULL;
}

/* `from` and `end` are the paths around the keys of a resource. */
static bool has_encrypted(struct api_reading *reading, const char *from, const char *end)
{
	struct range_op op = {.limit = SAMPLED_ROWS_MAX};
	struct range_result found;

	arena_reset(&reading->arena);
	op.key = key_of(reading->site, from, &reading->arena);
	op.end = key_of(reading->site, end, &reading->arena);
	if (store_range(reading->site->daemon->reader, &op, &reading->arena, &found))
		return false;
	for (size_t i = 0; i < found.kv_count; i++)
		if (slice_skip(&found.kvs[i].value, "k8s:enc:"))
			return true;
	return false;
}

static bool replicates_request(struct api_reading *reading)
{
	const struct rules *rules = reading->site->daemon->rules;
	const struct bytes parts[] = {rules_registry(rules), BYTES_LITERAL(REQUEST_PATH)};
	struct bytes key;

	return !slice_join(&reading->arena, parts, 2, &key) ||
	       rules_find(rules, key)->flow != FLOW_NEVER;
}

/* Every API server stores FlowSchemas, so they reveal a wildcard in its encryption settings. */
static const char *check_request(struct api_reading *reading)
{
	struct api_access *api = reading->api;

	api->encrypts_requests = api->encrypts_requests ||
				 has_encrypted(reading, REQUEST_PATH, REQUEST_PATH "\1") ||
				 has_encrypted(reading, REQUESTS "/", REQUESTS "0") ||
				 has_encrypted(reading, "flowschemas/", "flowschemas0");
	if (api->encrypts_requests)
		return LACKS
			"it encrypts CertificateSigningRequests. Exclude them from encryption, "
			"and restart kedge.";
	if (replicates_request(reading))
		return LACKS
			"its rule file replicates CertificateSigningRequests. Remove that rule.";
	return NULL;
}

static void read_request(struct api_reading *reading)
{
	struct api_access *api = reading->api;
	json_t *request = read_own(reading, REQUEST_PATH, &api->has_request);

	if (api->requested.key && api_credential_accept(&api->requested, request)) {
		api_credential_fini(&api->current);
		api->current = api->requested;
		api->requested = (struct api_credential){0};
		api_client_reconnect(&api->client);
		save(reading->site->daemon, api);
		log_info("sync: received a certificate for the site's API server");
		sync_site_stir(reading->site->site);
	}
	/* A certificate for another key means that the request was replaced. */
	if (!request || object_json_text(request, "status.certificate")[0])
		api_credential_fini(&api->requested);
	json_decref(request);
}

static bool needs_request(const struct api_access *api)
{
	return !api->no_server && api_credential_is_due(&api->current, daemon_wall_s());
}

static void read_store(struct daemon_site *site, struct api_access *api)
{
	struct api_reading reading = {.site = site, .api = api};
	int64_t head = store_head(site->daemon->store);

	arena_init(&reading.arena, ARENA_BYTES_MAX);
	if (api->head != head) {
		api->head = head;
		api->no_server =
			service_of(site->daemon)->access.has_credential ? read_ca(&reading) : OFF;
		if (!api->no_server)
			api->no_server = read_server(&reading);
		read_request(&reading);
	}
	api->no_request = needs_request(api) ? check_request(&reading) : NULL;
	arena_fini(&reading.arena);
}

/* --- writing the request ---------------------------------------------------------------------- */

static void on_written(struct loop_task *task)
{
	struct api_access *api = container_of(task, struct api_access, write.done);

	arena_fini(&api->write.arena);
	api->write.is_busy = false;
	api->head = 0;
	if (api->write.op.err)
		api_credential_fini(&api->requested);
}

static void on_op_done(struct op *op) /* on the writer */
{
	struct sync_daemon *daemon = op->owner;

	loop_post(daemon->loop, &service_of(daemon)->api.write.done);
}

/* An empty value deletes the request. */
static void write_request(struct daemon_site *site, struct api_access *api, struct bytes value)
{
	struct api_request_write *write = &api->write;
	struct store *store = site->daemon->store;
	enum err e = ERR_OK;
	struct bytes key;

	assert(!write->is_busy);
	arena_init(&write->arena, ARENA_BYTES_MAX);
	key = key_of(site, REQUEST_PATH, &write->arena);
	write->request = (struct request){.kind = REQUEST_DELETE, .as.delete_range.key = key};
	write->op = (struct op){.owner = site->daemon,
				.kind = OP_TXN,
				.arena = &write->arena,
				.in.txn = {.success = &write->request, .success_count = 1},
				.on_done = on_op_done};
	write->done.fn = on_written;
	if (value.size)
		write->request = (struct request){.kind = REQUEST_PUT, .as.put.key = key};
	if (!key.size ||
	    (value.size && !slice_join(&write->arena, &value, 1, &write->request.as.put.value)))
		e = ERR_NOMEM;
	if (!e && value.size)
		e = store_quota_check(store, (int64_t)(key.size + value.size));
	if (!e)
		e = store_submit(store, &write->op);
	write->is_busy = true;
	if (e) {
		write->op.err = e;
		on_written(&write->done);
	}
}

/* The pause doubles while requests follow each other closely. */
static void request_certificate(struct daemon_site *site, struct api_access *api)
{
	struct kube_birth birth = {.now_ms = daemon_wall_ms()};
	struct buffer value = BUFFER_INIT(KUBE_OBJECT_BYTES_MAX);
	int64_t now_ms = daemon_now_ms();
	uint8_t random[16];

	api->pause_ms = now_ms - api->request_ms > 2 * api->pause_ms + EXPECTED_MS
				? PAUSE_MS_FIRST
				: MIN(MAX(2 * api->pause_ms, PAUSE_MS_FIRST), PAUSE_MS_MAX);
	api->request_ms = now_ms;
	/* A request that is still stored shows that nothing signs. */
	api->expected_until_ms = api->has_request ? 0 : now_ms + EXPECTED_MS;
	if (RAND_bytes(random, sizeof(random)) != 1)
		return;
	kube_uid(random, birth.uid);
	if (api_credential_request(&api->requested, &birth, &value))
		write_request(site, api, buffer_bytes(&value));
	else
		api_credential_fini(&api->requested);
	buffer_fini(&value);
}

void api_access_tick(struct sync_daemon *daemon)
{
	struct api_access *api = &service_of(daemon)->api;
	struct daemon_site *site = leading_site(daemon);

	if (daemon->is_hub || !api->is_configured)
		return;
	if (!api->is_loaded && service_of(daemon)->access.has_credential)
		load(daemon, api);
	else if (!api->is_loaded)
		discard(daemon, api);
	api->is_loaded = true;
	if (!site || !api->ready_ms ||
	    (!api->no_server && api_credential_is_valid(&api->current, daemon_wall_s())))
		api->ready_ms = daemon_now_ms();
	if (!site || api->write.is_busy)
		return;
	read_store(site, api);
	if (!site->site->is_ready)
		return;
	if (!needs_request(api) || api->no_request) {
		api_credential_fini(&api->requested);
		if (api->has_request)
			write_request(site, api, bytes_of(NULL, 0));
	} else if (!api->requested.key && daemon_now_ms() - api->request_ms >= api->pause_ms) {
		request_certificate(site, api);
	}
}

void api_access_configured(struct sync_daemon *daemon)
{
	struct sync_service *service = service_of(daemon);

	service->api.is_configured = true;
	service->api.head = 0;
	service->api.is_loaded &= service->access.has_credential;
	if (!service->access.has_credential) {
		api_credential_fini(&service->api.requested);
		service->api.no_server = OFF;
	}
}

/* --- the engine's hooks ----------------------------------------------------------------------- */

/* Whether a certificate should arrive soon: its request is recent, or is about to be written. */
static bool is_expected(const struct api_access *api)
{
	int64_t now_ms = daemon_now_ms();

	if (api->requested.key)
		return now_ms < api->expected_until_ms;
	return !api->has_request && api->request_ms + api->pause_ms < now_ms + EXPECTED_MS / 2;
}

enum api_state api_access_state(struct sync_daemon *daemon, const char **ret_why)
{
	struct api_access *api = &service_of(daemon)->api;

	if (!api->head)
		api_access_tick(daemon);
	if (!api->is_configured || !leading_site(daemon)) {
		*ret_why = LACKS "sync is starting or stopping. Try again later.";
		return API_EXPECTED;
	}
	if (api->ca && !api->no_server && api_credential_is_valid(&api->current, daemon_wall_s()))
		return API_READY;
	*ret_why = api->no_server ? api->no_server : api->no_request;
	if (*ret_why)
		return API_ABSENT;
	*ret_why = LACKS "the CertificateSigningRequest " API_CREDENTIAL_NAME " has not led to a "
			 "usable certificate. Check that kube-controller-manager signs "
			 "certificates, and check the clocks.";
	return is_expected(api) ? API_EXPECTED : API_ABSENT;
}

static enum api_state host_api_state(void *context, const char **ret_why)
{
	return api_access_state(((struct sync_site *)context)->config.context, ret_why);
}

/* An admission policy can also choose the status 401, but not this message. */
static bool is_unauthorized(unsigned status, struct bytes body)
{
	json_t *json = status == HTTP_STATUS_UNAUTHORIZED
			       ? json_loadb((const char *)body.data, body.size, 0, NULL)
			       : NULL;
	bool matches = object_json_is(json, "message", "Unauthorized");

	json_decref(json);
	return matches;
}

static void on_answer(struct api_client *client, unsigned status, struct bytes body)
{
	struct sync_service *service = container_of(client, struct sync_service, api.client);
	struct daemon_site *site = daemon_only_site(&service->daemon);

	assert(site); /* api_access_stop() ends the call before the site goes. */
	if (is_unauthorized(status, body)) {
		log_warn("sync: the site's API server has refused kedge's certificate; requesting "
			 "a new one");
		discard(&service->daemon, &service->api);
		api_access_tick(&service->daemon);
	}
	sync_site_stir(site->site);
	engine_api_answered(site->site->engine, status, body);
}

static void host_call_api(void *context, const struct api_request *request)
{
	struct sync_daemon *daemon = ((struct sync_site *)context)->config.context;
	struct api_access *api = &service_of(daemon)->api;

	if (daemon->is_stopping)
		return; /* The engine is about to be closed. */
	api->client.loop = daemon->loop;
	api->client.answered = on_answer;
	api_client_call(&api->client,
			&(struct api_call){.server = &api->server,
					   .ca = bytes_of(json_string_value(api->ca),
							  json_string_length(api->ca)),
					   .credential = &api->current,
					   .method = request->method,
					   .path = request->path,
					   .body = request->body,
					   .content_type = request->content_type});
}

void api_access_extend_host(struct engine_host *host)
{
	if (((const struct sync_site *)host->context)->config.is_hub)
		return;
	host->api_state = host_api_state;
	host->call_api = host_call_api;
	host->lacks_control_plane = api_access_lacks_control_plane;
}

void api_access_stop(void *daemon)
{
	struct api_access *api = &service_of(daemon)->api;

	api_client_close(&api->client);
	api_credential_fini(&api->requested);
	api->head = 0;
}

/* --- status ----------------------------------------------------------------------------------- */

void api_access_put_status(struct sync_daemon *daemon, struct out *out)
{
	const struct api_access *api = &service_of(daemon)->api;
	const char *why, *state = "none";

	if (!leading_site(daemon))
		return;
	if (api_access_state(daemon, &why) == API_READY)
		state = "ready";
	else if (!service_of(daemon)->access.has_credential)
		state = "off";
	else if (!api->no_server && !api->no_request)
		state = "requested";
	out_format(out, "api-credential", "%s", state);
}

void api_access_fini(struct api_access *api)
{
	assert(!api->client.connection);
	api_credential_fini(&api->current);
	api_credential_fini(&api->requested);
	arena_fini(&api->write.arena);
	json_decref(api->ca);
}
