/* SPDX-License-Identifier: Apache-2.0 */
/* witness_serve.c - `kedge witness`: the loop serves the connections, and pool threads answer the
 * questions, so that a slow disk delays neither deadlines nor /health. */
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/net/oneshot.h"
#include "shim/pair/witness/witness_service.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define EXCHANGE_MS 3000 /* from accept to response, whatever the client sends meanwhile */
#define STRANGERS_MAX 512 /* connections without a complete request */
#define PATIENCE_MS 400	  /* before such a connection may be closed to admit a new one */
#define ACCEPTS_PER_TURN 16
#define METRICS_CONNECTIONS_MAX 64
#define METRICS_URLS_MAX 4

#define TOKEN_MISSING                                                                              \
	"the witness requires a token to register a pair. Pass it to `kedge pair create` or"       \
	" `kedge pair set` with --witness-token-file"
#define TOKEN_WRONG                                                                                \
	"the witness token is wrong or has changed. Pass the current token to `kedge pair create`" \
	" or `kedge pair set` with --witness-token-file"

struct witness_job {
	struct loop_job job;
	struct witness_service *service;
	struct oneshot *oneshot;
	struct witness_request question;
	struct buffer answer;
	enum witness_reply_kind kind;
	bool ok;
};

/* --- one request ------------------------------------------------------------------------------ */

static const char *check_credential(const struct witness_service *service,
				    const struct witness_request *question)
{
	static const uint8_t none[PAIR_CREDENTIAL_BYTES];
	uint8_t expected[PAIR_CREDENTIAL_BYTES];

	if (!service->token[0] || question->kind != WITNESS_REGISTER)
		return NULL;
	if (!memcmp(question->credential, none, sizeof(none)))
		return TOKEN_MISSING;
	if (!witness_token_credential(service->token, service->fingerprint, question->pair,
				      expected) ||
	    CRYPTO_memcmp(expected, question->credential, sizeof(expected)) != 0)
		return TOKEN_WRONG;
	return NULL;
}

static void answer(struct loop_job *job)
{
	struct witness_job *request = container_of(job, struct witness_job, job);

	request->question.registration_refusal =
		check_credential(request->service, &request->question);
	request->ok = witness_answer(request->service->votes, &request->question, &request->answer,
				     &request->kind);
}

static void on_answered(struct loop_job *job)
{
	struct witness_job *request = container_of(job, struct witness_job, job);
	struct witness_service *service = request->service;
	struct bytes response = buffer_bytes(&request->answer);

	service->queued--;
	service->progress_ns = clock_now_ns(&clock_system);
	if (request->question.kind == WITNESS_VOTE && request->kind == REPLY_YES)
		service->votes_granted++;
	else if (request->question.kind == WITNESS_VOTE)
		service->votes_denied++;
	else if (request->question.kind == WITNESS_REGISTER && request->kind == REPLY_REFUSED)
		service->registrations_refused++;
	oneshot_respond(request->oneshot, request->ok ? &response : NULL);
	buffer_fini(&request->answer);
	free(request);
}

static bool enqueue(struct witness_service *service, struct oneshot *oneshot,
		    const struct witness_request *question)
{
	struct witness_job *request =
		service->queued < WITNESS_QUEUE_MAX ? malloc(sizeof(*request)) : NULL;

	if (!request)
		return false;
	*request = (struct witness_job){.job = {.work = answer, .done = on_answered},
					.service = service,
					.oneshot = oneshot,
					.question = *question,
					.answer = BUFFER_INIT(WITNESS_MESSAGE_BYTES_MAX)};
	if (loop_offload(service->loop, &request->job)) {
		free(request);
		return false;
	}
	if (!service->queued++)
		service->progress_ns = clock_now_ns(&clock_system);
	return true;
}

static void on_request(void *context, struct oneshot *oneshot, struct bytes bytes)
{
	struct witness_service *service = context;
	struct witness_request question;

	service->requests++;
	if (!witness_decode(bytes, &question))
		service->malformed++;
	else if (!enqueue(service, oneshot, &question))
		service->dropped++;
	else
		return;
	oneshot_respond(oneshot, NULL);
}

/* --- the data directory ----------------------------------------------------------------------- */

/* Two processes on one directory would each give their own vote for the same epoch. */
static bool lock_directory(struct witness_service *service, const char *data_dir, char *problem)
{
	if (!mkdir(data_dir, 0700) || errno == EEXIST)
		service->lock_fd = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (service->lock_fd < 0) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot open the data directory %.300s: %s. Check --data-dir", data_dir,
			 strerror(errno));
		return false;
	}
	if (!flock(service->lock_fd, LOCK_EX | LOCK_NB) || errno != EWOULDBLOCK)
		return true; /* some network file systems cannot lock a directory */
	snprintf(problem, PAIR_PROBLEM_BYTES,
		 "cannot use the data directory %.300s: another witness uses it. Stop that witness"
		 " or choose another --data-dir",
		 data_dir);
	return false;
}

/* The key is created at the first start. Members identify the witness by it. */
static bool read_key(const char *data_dir, struct buffer *pem, char *problem)
{
	struct slot_file slots;
	char path[4096];
	enum err e;

	snprintf(path, sizeof(path), "%s/key", data_dir);
	e = slot_file_open(path, true, &slots, pem, problem);
	if (e)
		return false;
	if (!pem->size) {
		snprintf(problem, PAIR_PROBLEM_BYTES, "cannot generate a key. See the log");
		e = member_key_make(pem) ? slot_file_write(&slots, buffer_bytes(pem), problem)
					 : ERR_STORAGE;
	}
	slot_file_close(&slots);
	return !e;
}

static bool load_key(struct witness_service *service, const char *data_dir, char *problem)
{
	static const uint8_t nobody[KEY_FINGERPRINT_BYTES];
	struct buffer pem = BUFFER_INIT(PAIR_KEY_BYTES);

	if (read_key(data_dir, &pem, problem)) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot use the key in %.300s. Restore the directory from a backup",
			 data_dir);
		if (member_key_fingerprint(buffer_bytes(&pem), service->fingerprint))
			service->ssl = member_key_context(buffer_bytes(&pem), nobody);
	}
	if (service->ssl)
		SSL_CTX_set_verify(service->ssl, SSL_VERIFY_NONE, NULL);
	buffer_fini(&pem);
	return service->ssl != NULL;
}

static bool open_data(struct witness_service *service, const struct witness_config *config,
		      char *problem)
{
	const char *token_file = config->token_file;

	if (votes_new(config->data_dir, &service->votes, problem) ||
	    !lock_directory(service, config->data_dir, problem))
		return false;
	if (token_file && (!witness_token_create(token_file, problem) ||
			   !witness_token_read(token_file, service->token, problem)))
		return false;
	return load_key(service, config->data_dir, problem) &&
	       !votes_manage(service->votes, token_file ? VOTES_PAIRS_MAX : VOTES_OPEN_PAIRS_MAX,
			     &clock_system, problem);
}

/* --- the ports -------------------------------------------------------------------------------- */

static SSL_CTX *next_ssl(void *context)
{
	struct witness_service *service = context;

	SSL_CTX_up_ref(service->ssl);
	return service->ssl;
}

static bool open_port(struct witness_service *service, const char *listen, char *problem)
{
	static const struct oneshot_config oneshot = {on_request};
	char url[PAIR_PROBLEM_BYTES];
	const struct server_config config = {
		.client_urls = (const char *const[]){url, NULL},
		.tls = {.next_ssl = next_ssl, .next_ssl_context = service},
		.oneshot = &oneshot,
		.handler_context = service,
		.connections_max = STRANGERS_MAX + WITNESS_QUEUE_MAX,
		.shares_files = true,
		.strangers = {.count_max = STRANGERS_MAX,
			      .patience_ms = PATIENCE_MS,
			      .handshake_ms = EXCHANGE_MS,
			      .per_turn_max = ACCEPTS_PER_TURN,
			      .late_ms = WITNESS_WAIT_MS},
		.log_rejected = "rejected a connection to the witness",
		.log_serving = "listening for members",
	};

	snprintf(url, sizeof(url), "https://%s", listen);
	if (server_new(service->loop, &config, &service->port, problem)) {
		if (!strstr(problem, url))
			return false;
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot listen on \"%.130s\": --listen takes HOST:PORT, such as"
			 " 0.0.0.0:2393",
			 listen);
		return false;
	}
	return !server_listen(service->port, problem);
}

static void on_http(void *context, const struct http_request *request, struct http_reply *ret_reply)
{
	const struct witness_service *service = context;
	struct server_stats port;

	server_stats(service->port, &port);
	witness_http(service, &port, request, ret_reply);
}

/* A server of its own, so that a flood on the other port does not hide health and metrics. */
static bool open_metrics_port(struct witness_service *service, const char *list, char *problem)
{
	const char *urls[METRICS_URLS_MAX + 1] = {0};
	const struct server_config config = {
		.http_urls = urls,
		.on_http = on_http,
		.handler_context = service,
		.connections_max = METRICS_CONNECTIONS_MAX,
	};
	char text[1024], *rest = text;
	bool ok = snprintf(text, sizeof(text), "%s", list) < (int)sizeof(text);

	for (size_t i = 0; ok && rest && i < METRICS_URLS_MAX; i++) {
		urls[i] = strsep(&rest, ",");
		ok = !strncmp(urls[i], "http://", 7);
	}
	if (!ok || rest) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot serve metrics on \"%.200s\": --listen-metrics-urls takes up to %d"
			 " URLs such as http://127.0.0.1:2394",
			 list, METRICS_URLS_MAX);
		return false;
	}
	return !server_new(service->loop, &config, &service->metrics_port, problem) &&
	       !server_listen(service->metrics_port, problem);
}

static void run(struct witness_service *service, const struct witness_config *config, char *problem)
{
	if (!open_port(service, config->listen, problem) ||
	    (config->metrics_urls && !open_metrics_port(service, config->metrics_urls, problem)))
		return;
	snprintf(problem, PAIR_PROBLEM_BYTES, "cannot start a thread. See the log");
	if (loop_start(service->loop))
		return;
	if (!config->token_file)
		log_warn(
			"any client that reaches this witness can register a pair. Use --token-file"
			" to require a token");
	log_info("ready to witness", LOG_STRING("listen", config->listen),
		 LOG_STRING("data-dir", config->data_dir));
	if (config->on_ready)
		config->on_ready();
	loop_join(service->loop);
}

void witness_serve(const struct witness_config *config, char problem[PAIR_PROBLEM_BYTES])
{
	struct witness_service service = {.lock_fd = -1};

	if (open_data(&service, config, problem)) {
		snprintf(problem, PAIR_PROBLEM_BYTES, "cannot create the event loop. See the log");
		if (!loop_new(&service.loop))
			run(&service, config, problem);
	}
	server_free(service.metrics_port);
	server_free(service.port);
	loop_free(service.loop);
	votes_free(service.votes);
	SSL_CTX_free(service.ssl);
	if (service.lock_fd >= 0)
		close(service.lock_fd);
}
