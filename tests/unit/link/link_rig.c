/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/link/link_rig.h"

#include "shim/base/list.h"
#include "tests/lib/uses_grpc.h"

#include <arpa/inet.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

/* --- certificates ----------------------------------------------------------------------------- */

static X509 *certificate_new(EVP_PKEY *key, const char *name, long serial)
{
	X509 *certificate = X509_new();
	X509_NAME *subject;

	assert_non_null(certificate);
	X509_set_version(certificate, 2);
	ASN1_INTEGER_set(X509_get_serialNumber(certificate), serial);
	X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
	X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
	X509_set_pubkey(certificate, key);
	subject = (X509_NAME *)X509_get_subject_name(certificate);
	X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const uint8_t *)name, -1, -1, 0);
	return certificate;
}

static void add_extension(X509 *certificate, int nid, const char *value)
{
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);

	assert_non_null(extension);
	X509_add_ext(certificate, extension, -1);
	X509_EXTENSION_free(extension);
}

void authority_init(struct authority *authority, const char *name)
{
	authority->key = EVP_EC_gen("P-256");
	authority->serial = 1000;
	authority->certificate = certificate_new(authority->key, name, 1);
	X509_set_issuer_name(authority->certificate, X509_get_subject_name(authority->certificate));
	add_extension(authority->certificate, NID_basic_constraints, "critical,CA:TRUE");
	assert_true(X509_sign(authority->certificate, authority->key, EVP_sha256()) > 0);
}

void authority_fini(struct authority *authority)
{
	X509_free(authority->certificate);
	EVP_PKEY_free(authority->key);
}

static char *pem_of(BIO *bio)
{
	char *data, *text;
	long size = BIO_get_mem_data(bio, &data);

	text = strndup(data, (size_t)size);
	BIO_free(bio);
	assert_non_null(text);
	return text;
}

static char *certificate_pem(X509 *certificate)
{
	BIO *bio = BIO_new(BIO_s_mem());

	assert_true(PEM_write_bio_X509(bio, certificate));
	return pem_of(bio);
}

char *authority_pem(const struct authority *authority)
{
	return certificate_pem(authority->certificate);
}

struct link_credentials authority_issue(struct authority *authority, const char *name,
					const char *dns)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509 *certificate = certificate_new(key, name, ++authority->serial);
	BIO *bio = BIO_new(BIO_s_mem());
	struct link_credentials made;
	char text[64];

	X509_set_issuer_name(certificate, X509_get_subject_name(authority->certificate));
	if (dns) {
		snprintf(text, sizeof(text), "DNS:%s", dns);
		add_extension(certificate, NID_subject_alt_name, text);
	}
	assert_true(X509_sign(certificate, authority->key, EVP_sha256()) > 0);
	assert_true(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL));
	made.key = pem_of(bio);
	made.certificate = certificate_pem(certificate);
	made.ca = authority_pem(authority);
	X509_free(certificate);
	EVP_PKEY_free(key);
	return made;
}

struct link_credentials credentials_copy(const struct link_credentials *of)
{
	return (struct link_credentials){strdup(of->ca), strdup(of->certificate), strdup(of->key)};
}

void credentials_fini(struct link_credentials *credentials)
{
	free(credentials->ca);
	free(credentials->certificate);
	free(credentials->key);
}

/* --- the loop --------------------------------------------------------------------------------- */

static void on_keep(struct loop_timer *timer)
{
	(void)timer;
}

void rig_start(struct rig *rig)
{
	memset(rig, 0, sizeof(*rig));
	assert_int_equal(loop_new(&rig->loop), ERR_OK);
	rig->keep.fn = on_keep;
	loop_timer_start(rig->loop, &rig->keep, 3600 * 1000, 0);
	assert_int_equal(loop_start(rig->loop), ERR_OK);
}

static void stop_keeping(void *context)
{
	loop_timer_stop(&((struct rig *)context)->keep);
}

void rig_stop(struct rig *rig)
{
	rig_call(rig, stop_keeping, rig);
	loop_join(rig->loop);
	loop_free(rig->loop);
}

struct rig_task {
	struct loop_task task;
	void (*fn)(void *context);
	bool (*holds)(void *context);
	void *context;
	bool held, done;
	pthread_mutex_t lock;
	pthread_cond_t changed;
};

static void on_task(struct loop_task *task)
{
	struct rig_task *call = container_of(task, struct rig_task, task);

	if (call->fn)
		call->fn(call->context);
	else
		call->held = call->holds(call->context);
	pthread_mutex_lock(&call->lock);
	call->done = true;
	pthread_cond_signal(&call->changed);
	pthread_mutex_unlock(&call->lock);
}

static void run(struct rig *rig, struct rig_task *call)
{
	call->task.fn = on_task;
	call->done = false;
	pthread_mutex_init(&call->lock, NULL);
	pthread_cond_init(&call->changed, NULL);
	loop_post(rig->loop, &call->task);
	pthread_mutex_lock(&call->lock);
	while (!call->done)
		pthread_cond_wait(&call->changed, &call->lock);
	pthread_mutex_unlock(&call->lock);
	pthread_cond_destroy(&call->changed);
	pthread_mutex_destroy(&call->lock);
}

void rig_call(struct rig *rig, void (*fn)(void *context), void *context)
{
	struct rig_task call = {.fn = fn, .context = context};

	run(rig, &call);
}

void rig_wait(struct rig *rig, bool (*holds)(void *context), void *context, int timeout_ms)
{
	struct rig_task call = {.holds = holds, .context = context};

	for (int waited = 0; waited < timeout_ms; waited += 2) {
		run(rig, &call);
		if (call.held)
			return;
		usleep(2000);
	}
	fail_msg("what was waited for did not come in %d ms", timeout_ms);
}

/* --- sites ------------------------------------------------------------------------------------ */

uint64_t hash_more(uint64_t hash, const void *data, size_t size)
{
	const uint8_t *bytes = data;

	for (size_t i = 0; i < size; i++)
		hash = (hash ^ bytes[i]) * UINT64_C(1099511628211);
	return hash;
}

static bool on_credentials(void *context, struct link_credentials *ret_credentials,
			   char why[LINK_PROBLEM_BYTES])
{
	struct site *site = context;

	(void)why;
	pthread_mutex_lock(&site->lock);
	*ret_credentials = credentials_copy(&site->credentials);
	site->handshakes++;
	pthread_mutex_unlock(&site->lock);
	return true;
}

static enum link_verdict on_admit(void *context, const struct link_peer *peer,
				  char why[LINK_PROBLEM_BYTES])
{
	struct site *site = context;

	site->admits++;
	site->peer = *peer;
	if (site->refusal)
		snprintf(why, LINK_PROBLEM_BYTES, "%s", site->refusal);
	return site->refusal ? site->verdict : LINK_ACCEPTED;
}

static void on_up(void *context, struct link *link)
{
	struct site *site = context;

	site->ups++;
	site->link = link;
	link_set_context(link, site);
}

static void on_message(void *context, struct link *link, struct bytes message)
{
	struct site *site = context;

	assert_ptr_equal(link_context(link), site);
	if (site->received < SITE_KEEPS)
		site->sizes[site->received] = message.size;
	site->received++;
	site->received_bytes += message.size;
	site->received_hash = hash_more(site->received_hash, message.data, message.size);
	if (site->echoes)
		link_send(link, LINK_BULK, message);
}

static void on_down(void *context, struct link *link, const char *why)
{
	struct site *site = context;

	site->downs++;
	if (site->link == link)
		site->link = NULL;
	snprintf(site->why, sizeof(site->why), "%s", why);
}

static void on_state(void *context, const char *hub, const char *text)
{
	struct site *site = context;

	snprintf(site->state, sizeof(site->state), "%s", text);
	site->is_revoked = links_are_revoked(site->links);
	snprintf(site->state_hub, sizeof(site->state_hub), "%s", hub);
}

static void on_enrol(void *context, struct bytes request, struct link_reply *reply)
{
	struct site *site = context;
	char answer[256];

	site->enrols++;
	if (site->keeps_owing) {
		site->owed[site->owed_count++] = reply;
		return;
	}
	snprintf(answer, sizeof(answer), "certificate for %.*s", (int)request.size,
		 (const char *)request.data);
	if (request.size && request.data[0] == '!')
		link_reply_send(reply, LINK_REVOKED, BYTES_LITERAL("the token is not known"));
	else
		link_reply_send(reply, LINK_ACCEPTED, bytes_of_string(answer));
}

static void on_report(void *context, const struct link_peer *peer, struct bytes request,
		      struct link_reply *reply)
{
	((struct site *)context)->peer = *peer;
	on_enrol(context, request, reply);
}

void site_init(struct site *site, struct rig *rig, struct link_credentials credentials)
{
	memset(site, 0, sizeof(*site));
	site->rig = rig;
	site->credentials = credentials;
	pthread_mutex_init(&site->lock, NULL);
	site->config = (struct links_config){
		.loop = rig->loop,
		.hubs = site->hubs,
		.events = {.context = site,
			   .credentials = on_credentials,
			   .admit = on_admit,
			   .up = on_up,
			   .message = on_message,
			   .down = on_down,
			   .state = on_state,
			   .enrol = on_enrol,
			   .report = on_report},
	};
}

void site_dials(struct site *site, const char *hub)
{
	site->hubs[site->config.hub_count++] = hub;
}

static void start(void *context)
{
	struct site *site = context;
	char problem[LINK_PROBLEM_BYTES] = "";

	if (links_new(&site->config, &site->links, problem) || links_start(site->links, problem))
		fail_msg("%s", problem);
}

void site_start(struct site *site, bool listens)
{
	site_start_at(site, listens ? "127.0.0.1:0" : NULL);
}

void site_start_at(struct site *site, const char *listen)
{
	site->config.listen = listen;
	site->is_stopped = false;
	rig_call(site->rig, start, site);
}

void site_stopped(void *context)
{
	((struct site *)context)->is_stopped = true;
}

static void stop_links(void *context)
{
	struct site *site = context;

	links_stop(site->links, site_stopped, site);
}

static bool is_stopped(void *context)
{
	return ((struct site *)context)->is_stopped;
}

static void release(void *context)
{
	struct site *site = context;

	links_free(site->links);
	site->links = NULL;
}

void site_stop(struct site *site)
{
	rig_call(site->rig, stop_links, site);
	rig_wait(site->rig, is_stopped, site, 10000);
	assert_int_equal(site->ups, site->downs);
	rig_call(site->rig, release, site);
}

void site_set_credentials(struct site *site, struct link_credentials credentials)
{
	pthread_mutex_lock(&site->lock);
	credentials_fini(&site->credentials);
	site->credentials = credentials;
	pthread_mutex_unlock(&site->lock);
}

int site_port(const struct site *site)
{
	return links_port(site->links);
}

/* --- the proxy -------------------------------------------------------------------------------- */

static int listen_somewhere(int *ret_port)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof(address);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(fd, 8), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
	*ret_port = ntohs(address.sin_port);
	return fd;
}

static int connect_to(int port)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_port = htons((uint16_t)port),
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	if (connect(fd, (struct sockaddr *)&address, sizeof(address))) {
		close(fd);
		return -1;
	}
	return fd;
}

/* False when the connection is over. */
static bool pass(struct proxy *proxy, int from, int to, atomic_ullong *counter)
{
	char data[65536];
	ssize_t got = read(from, data, sizeof(data)), sent = 0;

	if (got <= 0)
		return false;
	while (sent < got) {
		ssize_t n = write(to, data + sent, (size_t)(got - sent));

		if (n <= 0)
			return false;
		sent += n;
	}
	*counter += (unsigned long long)got;
	(void)proxy;
	return true;
}

/* Passes on until one side ends; false: the proxy itself shall. */
static bool serve(struct proxy *proxy, int client, int server)
{
	for (;;) {
		bool is_stuck = proxy->is_stuck;
		struct pollfd fds[] = {{proxy->stop[0], POLLIN, 0},
				       {is_stuck ? -1 : client, POLLIN, 0},
				       {is_stuck ? -1 : server, POLLIN, 0}};

		poll(fds, 3, 20);
		if (fds[0].revents)
			return false;
		if (fds[1].revents && !pass(proxy, client, server, &proxy->bytes_up))
			return true;
		if (fds[2].revents && !pass(proxy, server, client, &proxy->bytes_down))
			return true;
	}
}

static void *run_proxy(void *argument)
{
	struct proxy *proxy = argument;
	bool goes_on = true;

	while (goes_on) {
		struct pollfd fds[] = {{proxy->stop[0], POLLIN, 0}, {proxy->listener, POLLIN, 0}};
		int client, server;

		poll(fds, 2, -1);
		if (fds[0].revents)
			return NULL;
		client = accept(proxy->listener, NULL, NULL);
		server = connect_to(proxy->target);
		if (server >= 0)
			goes_on = serve(proxy, client, server);
		close(server);
		close(client);
	}
	return NULL;
}

void proxy_start(struct proxy *proxy, int target_port)
{
	memset(proxy, 0, sizeof(*proxy));
	proxy->listener = listen_somewhere(&proxy->port);
	proxy->target = target_port;
	assert_int_equal(pipe(proxy->stop), 0);
	assert_int_equal(pthread_create(&proxy->thread, NULL, run_proxy, proxy), 0);
}

void proxy_stop(struct proxy *proxy)
{
	assert_int_equal(write(proxy->stop[1], "x", 1), 1);
	pthread_join(proxy->thread, NULL);
	close(proxy->stop[0]);
	close(proxy->stop[1]);
	close(proxy->listener);
}
