/* SPDX-License-Identifier: Apache-2.0 */
/* Peers that are no kedge, or no good one: they speak gRPC themselves. */
#include "shim/base/list.h"
#include "sync/link/libgrpc.h"
#include "tests/unit/link/link_rig.h"

#include <grpc/byte_buffer_reader.h>
#include <grpc/support/alloc.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#define SOON_MS 60000
#define EXCHANGE "/kedge.sync.Link/Exchange"
#define ENROL "/kedge.sync.Link/Enrol"
#define REPORT "/kedge.sync.Link/Report"

/* --- a client --------------------------------------------------------------------------------- */

struct caller {
	grpc_completion_queue *queue;
	grpc_channel *channel;
	grpc_call *call;
	grpc_metadata_array initial, trailing;
	grpc_status_code status;
	grpc_slice details;
	bool awaits_initial;
	grpc_byte_buffer *answer;
	char text[LINK_PROBLEM_BYTES]; /* of the status */
};

static gpr_timespec in_seconds(int seconds)
{
	return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
			    gpr_time_from_seconds(seconds, GPR_TIMESPAN));
}

/* With a certificate, or with the CA alone. */
static void caller_init(struct caller *caller, int port, const char *method,
			const struct link_credentials *credentials, bool with_certificate)
{
	grpc_ssl_pem_key_cert_pair pair = {credentials->key, credentials->certificate};
	grpc_arg arg = {.type = GRPC_ARG_STRING, .key = (char *)GRPC_SSL_TARGET_NAME_OVERRIDE_ARG};
	grpc_channel_args args = {1, &arg};
	grpc_channel_credentials *made = grpc_ssl_credentials_create_ex(
		credentials->ca, with_certificate ? &pair : NULL, NULL, NULL);
	char target[64];

	memset(caller, 0, sizeof(*caller));
	arg.value.string = (char *)LINK_SERVER_NAME;
	snprintf(target, sizeof(target), "127.0.0.1:%d", port);
	caller->queue = grpc_completion_queue_create_for_pluck(NULL);
	caller->channel = grpc_channel_create(target, made, &args);
	grpc_channel_credentials_release(made);
	caller->call = grpc_channel_create_call(
		caller->channel, NULL, GRPC_PROPAGATE_DEFAULTS, caller->queue,
		grpc_slice_from_static_string(method), NULL, in_seconds(90), NULL);
	grpc_metadata_array_init(&caller->initial);
	grpc_metadata_array_init(&caller->trailing);
	caller->details = grpc_empty_slice();
}

static void caller_fini(struct caller *caller)
{
	grpc_byte_buffer_destroy(caller->answer);
	grpc_metadata_array_destroy(&caller->initial);
	grpc_metadata_array_destroy(&caller->trailing);
	grpc_slice_unref(caller->details);
	grpc_call_unref(caller->call);
	grpc_channel_destroy(caller->channel);
	grpc_completion_queue_shutdown(caller->queue);
	grpc_completion_queue_destroy(caller->queue);
}

static void start(struct caller *caller, const grpc_op *ops, size_t count, void *tag)
{
	assert_int_equal(grpc_call_start_batch(caller->call, ops, count, tag, NULL), GRPC_CALL_OK);
}

static bool finish(struct caller *caller, void *tag)
{
	grpc_event event = grpc_completion_queue_pluck(caller->queue, tag, in_seconds(90), NULL);

	assert_int_equal(event.type, GRPC_OP_COMPLETE);
	return event.success;
}

/* The protocol is a text: "" for none. */
static bool caller_opens(struct caller *caller, const char *protocol)
{
	grpc_metadata metadata = {.key = grpc_slice_from_static_string("kedge-link-protocol"),
				  .value = grpc_slice_from_static_string(protocol)};
	grpc_op ops[2] = {{.op = GRPC_OP_SEND_INITIAL_METADATA},
			  {.op = GRPC_OP_RECV_INITIAL_METADATA}};

	ops[0].data.send_initial_metadata.count = protocol[0] ? 1 : 0;
	ops[0].data.send_initial_metadata.metadata = &metadata;
	ops[1].data.recv_initial_metadata.recv_initial_metadata = &caller->initial;
	start(caller, ops, 2, &caller->initial);
	return finish(caller, &caller->initial);
}

static void caller_sends(struct caller *caller, const void *data, size_t size)
{
	grpc_slice slice = grpc_slice_from_copied_buffer(data, size);
	grpc_byte_buffer *buffer = grpc_raw_byte_buffer_create(&slice, 1);
	grpc_op op = {.op = GRPC_OP_SEND_MESSAGE};

	op.data.send_message.send_message = buffer;
	start(caller, &op, 1, buffer);
	finish(caller, buffer);
	grpc_byte_buffer_destroy(buffer);
	grpc_slice_unref(slice);
}

static void caller_half_closes(struct caller *caller)
{
	grpc_op op = {.op = GRPC_OP_SEND_CLOSE_FROM_CLIENT};

	start(caller, &op, 1, &op);
	finish(caller, &op);
}

/* What the call ended with; the answer is read too, where there is one. */
static grpc_status_code caller_hears(struct caller *caller)
{
	grpc_op receive = {.op = GRPC_OP_RECV_MESSAGE};
	grpc_op op = {.op = GRPC_OP_RECV_STATUS_ON_CLIENT};
	char *text;

	if (caller->awaits_initial)
		finish(caller, &caller->initial);
	receive.data.recv_message.recv_message = &caller->answer;
	start(caller, &receive, 1, &receive);
	finish(caller, &receive);
	op.data.recv_status_on_client.trailing_metadata = &caller->trailing;
	op.data.recv_status_on_client.status = &caller->status;
	op.data.recv_status_on_client.status_details = &caller->details;
	start(caller, &op, 1, &op);
	finish(caller, &op);
	text = grpc_slice_to_c_string(caller->details);
	snprintf(caller->text, sizeof(caller->text), "%s", text);
	gpr_free(text);
	return caller->status;
}

/* --- the hub ---------------------------------------------------------------------------------- */

struct hub {
	struct rig rig;
	struct authority authority;
	struct site site;
	struct link_credentials guest;
};

static void hub_init(struct hub *hub)
{
	rig_start(&hub->rig);
	authority_init(&hub->authority, "cluster one");
	hub->guest = authority_issue(&hub->authority, "edge-1", NULL);
	site_init(&hub->site, &hub->rig, authority_issue(&hub->authority, "hub", "kedge-hub"));
	site_start(&hub->site, true);
}

static void hub_fini(struct hub *hub)
{
	site_stop(&hub->site);
	credentials_fini(&hub->site.credentials);
	credentials_fini(&hub->guest);
	authority_fini(&hub->authority);
	rig_stop(&hub->rig);
}

static bool is_down(void *context)
{
	struct site *site = context;

	return site->downs == 1;
}

static void assert_says(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("\"%s\" does not say \"%s\"", text, part);
}

/* A peer that has its link and then sends this. */
static void expect_close(const void *frame, size_t size, uint64_t malformed, const char *text)
{
	const struct links_counters *counters;
	struct caller caller;
	struct hub hub;

	hub_init(&hub);
	caller_init(&caller, site_port(&hub.site), EXCHANGE, &hub.guest, true);
	assert_true(caller_opens(&caller, "1"));
	caller_sends(&caller, "\x0a\x02hi", 4);
	caller_sends(&caller, frame, size);
	caller_hears(&caller);
	assert_int_not_equal(caller.status, GRPC_STATUS_OK);
	assert_says(caller.text, text);
	rig_wait(&hub.rig, is_down, &hub.site, SOON_MS);
	assert_int_equal(hub.site.received, 1);
	if (malformed)
		assert_says(hub.site.why, text);
	counters = links_counters(hub.site.links);
	assert_int_equal(counters->frames_malformed, malformed);
	caller_fini(&caller);
	hub_fini(&hub);
}

static void test_malformed_frames_close_the_link(void **state)
{
	(void)state;
	expect_close("\xff\xff\xff", 3, 1, "malformed frame: a frame is truncated");
	expect_close("\x0a\x7f"
		     "abc",
		     5, 1, "malformed frame: a frame is truncated");
	expect_close("\x12\x05\x08\x05\x12\x01x", 7, 1, "malformed frame: a compressed message");
	expect_close("\x7a\x01x", 3, 1, "the frame type is unknown");
}

static void test_oversized_frames_close_the_link(void **state)
{
	uint8_t *big = calloc(1, 8 * MIB);

	(void)state;
	expect_close(big, LINK_PIECE_BYTES + 1000, 1, "malformed frame: a frame exceeds");
	/* Not even taken, and the sender alone is told. */
	expect_close(big, 8 * MIB, 0, "received message larger than max");
	free(big);
}

static void expect_refusal(const char *protocol, bool with_certificate, grpc_status_code status,
			   const char *text)
{
	const struct links_counters *counters;
	struct caller caller;
	struct hub hub;

	hub_init(&hub);
	caller_init(&caller, site_port(&hub.site), EXCHANGE, &hub.guest, with_certificate);
	caller_opens(&caller, protocol);
	assert_int_equal(caller_hears(&caller), status);
	assert_says(caller.text, text);
	assert_int_equal(hub.site.admits, 0);
	counters = links_counters(hub.site.links);
	assert_int_equal(counters->refused_unauthenticated, !with_certificate);
	assert_int_equal(counters->refused_protocol, with_certificate);
	caller_fini(&caller);
	hub_fini(&hub);
}

static void test_a_stream_without_a_certificate_is_refused(void **state)
{
	(void)state;
	expect_refusal("1", false, GRPC_STATUS_UNAUTHENTICATED, "needs a client certificate");
}

static void test_another_protocol_is_refused_in_words(void **state)
{
	(void)state;
	expect_refusal("2", true, GRPC_STATUS_FAILED_PRECONDITION, "Upgrade kedge on the hub");
	expect_refusal("", true, GRPC_STATUS_FAILED_PRECONDITION, "not a kedge site");
	expect_refusal("-5", true, GRPC_STATUS_FAILED_PRECONDITION, "not a kedge site");
}

static void test_an_unknown_method_is_told_of(void **state)
{
	struct caller caller;
	struct hub hub;

	(void)state;
	hub_init(&hub);
	caller_init(&caller, site_port(&hub.site), "/etcdserverpb.KV/Range", &hub.guest, true);
	caller_opens(&caller, "");
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_UNIMPLEMENTED);
	assert_says(caller.text, "use the client port");
	caller_fini(&caller);
	hub_fini(&hub);
}

static void test_a_peer_that_says_no_more_ends_its_link(void **state)
{
	struct caller caller;
	struct hub hub;

	(void)state;
	hub_init(&hub);
	caller_init(&caller, site_port(&hub.site), EXCHANGE, &hub.guest, true);
	caller_opens(&caller, "1");
	caller_half_closes(&caller);
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_OK);
	rig_wait(&hub.rig, is_down, &hub.site, SOON_MS);
	assert_string_equal(hub.site.why, "the peer closed the connection");
	caller_fini(&caller);
	hub_fini(&hub);
}

/* The version that TLS comes to with a client that speaks this one at most, or 0. */
static int tls_version(int port, int most)
{
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	char target[64];
	int version;
	SSL *ssl;
	BIO *bio;

	snprintf(target, sizeof(target), "127.0.0.1:%d", port);
	SSL_CTX_set_max_proto_version(context, most);
	bio = BIO_new_ssl_connect(context);
	BIO_get_ssl(bio, &ssl);
	assert_int_equal(SSL_set_alpn_protos(ssl, (const uint8_t *)"\x02h2", 3), 0);
	BIO_set_conn_hostname(bio, target);
	version = BIO_do_handshake(bio) == 1 ? SSL_version(ssl) : 0;
	BIO_free_all(bio);
	SSL_CTX_free(context);
	return version;
}

static void test_nothing_below_tls13_is_spoken(void **state)
{
	struct hub hub;

	(void)state;
	hub_init(&hub);
	assert_int_equal(tls_version(site_port(&hub.site), TLS1_3_VERSION), TLS1_3_VERSION);
	assert_int_equal(tls_version(site_port(&hub.site), TLS1_2_VERSION), 0);
	hub_fini(&hub);
}

/* --- enrolment -------------------------------------------------------------------------------- */

static void send_request(struct caller *caller, const void *request, size_t size)
{
	grpc_op op = {.op = GRPC_OP_SEND_INITIAL_METADATA};
	grpc_op initial = {.op = GRPC_OP_RECV_INITIAL_METADATA};

	start(caller, &op, 1, &op);
	finish(caller, &op);
	initial.data.recv_initial_metadata.recv_initial_metadata = &caller->initial;
	start(caller, &initial, 1, &caller->initial);
	caller->awaits_initial = true;
	caller_sends(caller, request, size);
	caller_half_closes(caller);
}

static void ask(struct caller *caller, struct hub *hub, const void *request, size_t size)
{
	caller_init(caller, site_port(&hub->site), ENROL, &hub->guest, false);
	send_request(caller, request, size);
}

static void assert_answer(struct caller *caller, const char *text)
{
	grpc_byte_buffer_reader reader;
	grpc_slice slice;

	assert_non_null(caller->answer);
	grpc_byte_buffer_reader_init(&reader, caller->answer);
	slice = grpc_byte_buffer_reader_readall(&reader);
	assert_int_equal(GRPC_SLICE_LENGTH(slice), strlen(text));
	assert_memory_equal(GRPC_SLICE_START_PTR(slice), text, strlen(text));
	grpc_slice_unref(slice);
	grpc_byte_buffer_reader_destroy(&reader);
}

static void test_a_newcomer_enrols_without_a_certificate(void **state)
{
	struct caller caller;
	struct hub hub;

	(void)state;
	hub_init(&hub);
	ask(&caller, &hub, "edge-7", 6);
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_OK);
	assert_answer(&caller, "certificate for edge-7");
	caller_fini(&caller);
	hub_fini(&hub);
}

static void test_a_newcomer_hears_why_not(void **state)
{
	struct caller caller;
	struct hub hub;

	(void)state;
	hub_init(&hub);
	ask(&caller, &hub, "!", 1);
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_UNAUTHENTICATED);
	assert_string_equal(caller.text, "the token is not known");
	assert_null(caller.answer);
	caller_fini(&caller);
	hub_fini(&hub);
}

static void test_a_request_that_is_too_long_is_refused(void **state)
{
	const struct links_counters *counters;
	struct caller caller;
	uint8_t *big = calloc(1, LINK_ENROL_BYTES_MAX + 1);
	struct hub hub;

	(void)state;
	hub_init(&hub);
	ask(&caller, &hub, big, LINK_ENROL_BYTES_MAX + 1);
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_RESOURCE_EXHAUSTED);
	assert_int_equal(hub.site.enrols, 0);
	caller_fini(&caller);
	ask(&caller, &hub, big, LINK_ENROL_BYTES_MAX);
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_OK);
	caller_fini(&caller);
	counters = links_counters(hub.site.links);
	assert_int_equal(counters->enrols, 1);
	assert_int_equal(counters->enrols_refused, 1);
	free(big);
	hub_fini(&hub);
}

static bool are_all_asked(void *context)
{
	return ((struct site *)context)->enrols == SITE_OWES;
}

static void answer_owed(void *context)
{
	struct site *site = context;

	for (int i = 0; i < site->owed_count; i++)
		link_reply_send(site->owed[i], LINK_ACCEPTED, BYTES_LITERAL("late"));
	site->owed_count = 0;
}

static void test_newcomers_have_a_bound_and_are_answered_late(void **state)
{
	static const uint8_t
		long_request[LINK_ENROLS_BYTES_MAX / SITE_OWES - LINK_ENROL_OVERHEAD_BYTES];
	struct caller callers[SITE_OWES], one_more;
	struct hub hub;

	(void)state;
	hub_init(&hub);
	hub.site.keeps_owing = true;
	for (int i = 0; i < SITE_OWES; i++)
		ask(&callers[i], &hub, long_request, sizeof(long_request));
	rig_wait(&hub.rig, are_all_asked, &hub.site, SOON_MS);
	ask(&one_more, &hub, "x", 1);
	assert_int_equal(caller_hears(&one_more), GRPC_STATUS_RESOURCE_EXHAUSTED);
	assert_says(one_more.text, "Try again");
	caller_fini(&one_more);
	rig_call(&hub.rig, answer_owed, &hub.site);
	for (int i = 0; i < SITE_OWES; i++) {
		assert_int_equal(caller_hears(&callers[i]), GRPC_STATUS_OK);
		assert_answer(&callers[i], "late");
		caller_fini(&callers[i]);
	}
	hub_fini(&hub);
}

static grpc_status_code report(struct hub *hub, bool with_certificate)
{
	grpc_status_code status;
	struct caller caller;

	caller_init(&caller, site_port(&hub->site), REPORT, &hub->guest, with_certificate);
	send_request(&caller, "x", 1);
	status = caller_hears(&caller);
	caller_fini(&caller);
	return status;
}

static void test_a_report_needs_a_certificate_and_is_no_link(void **state)
{
	struct hub hub;

	(void)state;
	hub_init(&hub);
	assert_int_equal(report(&hub, false), GRPC_STATUS_UNAUTHENTICATED);
	assert_int_equal(report(&hub, true), GRPC_STATUS_OK);
	assert_int_equal(hub.site.admits + hub.site.ups, 0);
	assert_int_equal(links_counters(hub.site.links)->enrols, 0);
	hub_fini(&hub);
}

static bool is_half_full(void *context)
{
	struct site *site = context;

	site->keeps_owing = site->enrols < SITE_OWES / 2;
	return !site->keeps_owing;
}

static void test_reports_leave_room_for_joins(void **state)
{
	static const uint8_t long_request[LINK_ENROLS_BYTES_MAX / SITE_OWES];
	struct caller callers[SITE_OWES / 2];
	struct hub hub;

	(void)state;
	hub_init(&hub);
	hub.site.keeps_owing = true;
	for (int i = 0; i < SITE_OWES / 2; i++)
		ask(&callers[i], &hub, long_request, sizeof(long_request));
	rig_wait(&hub.rig, is_half_full, &hub.site, SOON_MS);
	assert_int_equal(report(&hub, true), GRPC_STATUS_RESOURCE_EXHAUSTED);
	rig_call(&hub.rig, answer_owed, &hub.site);
	for (int i = 0; i < SITE_OWES / 2; i++) {
		assert_int_equal(caller_hears(&callers[i]), GRPC_STATUS_OK);
		caller_fini(&callers[i]);
	}
	hub_fini(&hub);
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
	links_free(((struct site *)context)->links);
}

static bool is_owing(void *context)
{
	return ((struct site *)context)->owed_count == 1;
}

/* The newcomer hears it at once, and the reply stays until it is sent. */
static void test_stopping_answers_newcomers(void **state)
{
	struct caller caller;
	struct hub hub;

	(void)state;
	hub_init(&hub);
	hub.site.keeps_owing = true;
	ask(&caller, &hub, "x", 1);
	rig_wait(&hub.rig, is_owing, &hub.site, SOON_MS);
	rig_call(&hub.rig, stop_links, &hub.site);
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_UNAVAILABLE);
	assert_string_equal(caller.text, "kedge is stopping");
	assert_false(hub.site.is_stopped);
	rig_call(&hub.rig, answer_owed, &hub.site);
	rig_wait(&hub.rig, is_stopped, &hub.site, SOON_MS);
	rig_call(&hub.rig, release, &hub.site);
	caller_fini(&caller);
	credentials_fini(&hub.site.credentials);
	credentials_fini(&hub.guest);
	authority_fini(&hub.authority);
	rig_stop(&hub.rig);
}

/* --- strangers -------------------------------------------------------------------------------- */

#define FILES 600 /* a process that may have so many takes 75 strangers at once */
#define IDLERS 100

static int connect_to(int port)
{
	struct sockaddr_in address = {.sin_family = AF_INET,
				      .sin_port = htons((uint16_t)port),
				      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
	return fd;
}

static void assert_links(struct hub *hub)
{
	struct caller caller;

	caller_init(&caller, site_port(&hub->site), EXCHANGE, &hub->guest, true);
	assert_true(caller_opens(&caller, "1"));
	assert_int_equal(caller.initial.count > 0, true);
	caller_half_closes(&caller);
	assert_int_equal(caller_hears(&caller), GRPC_STATUS_OK);
	caller_fini(&caller);
}

static void test_idle_strangers_do_not_keep_a_site_out(void **state)
{
	const struct links_counters *counters;
	struct rlimit before, files;
	int fds[IDLERS];
	struct hub hub;

	(void)state;
	getrlimit(RLIMIT_NOFILE, &before);
	files = before;
	files.rlim_cur = FILES;
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
	hub_init(&hub);
	for (int i = 0; i < IDLERS; i++)
		fds[i] = connect_to(site_port(&hub.site));
	assert_links(&hub);
	counters = links_counters(hub.site.links);
	assert_true(counters->strangers <= FILES / 8);
	for (int i = 0; i < IDLERS; i++)
		close(fds[i]);
	hub_fini(&hub);
	setrlimit(RLIMIT_NOFILE, &before);
}

/* --- bytes that no gRPC would send ------------------------------------------------------------ */

static BIO *dial_tls(int port, SSL_CTX **ret_context)
{
	char target[64];
	SSL *ssl;
	BIO *bio;

	*ret_context = SSL_CTX_new(TLS_client_method());
	snprintf(target, sizeof(target), "127.0.0.1:%d", port);
	bio = BIO_new_ssl_connect(*ret_context);
	BIO_get_ssl(bio, &ssl);
	assert_int_equal(SSL_set_alpn_protos(ssl, (const uint8_t *)"\x02h2", 3), 0);
	BIO_set_conn_hostname(bio, target);
	assert_int_equal(BIO_do_handshake(bio), 1);
	return bio;
}

static bool send_h2_frame(BIO *bio, int type, int flags, const void *data, size_t size)
{
	uint8_t frame[9 + 16384] = {(uint8_t)(size >> 16),
				    (uint8_t)(size >> 8),
				    (uint8_t)size,
				    (uint8_t)type,
				    (uint8_t)flags,
				    0,
				    0,
				    0,
				    type == 4 ? 0 : 1};

	memcpy(frame + 9, data, size);
	return BIO_write(bio, frame, (int)size + 9) > 0;
}

static void greet(BIO *bio)
{
	static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

	assert_true(BIO_write(bio, preface, sizeof(preface) - 1) > 0);
	assert_true(send_h2_frame(bio, 4, 0, "", 0));
}

/* A header that says it has 1 GiB: the connection ends long before. */
static void test_a_header_without_end_is_not_kept(void **state)
{
	static const uint8_t head[] = {0, 1, 'x', 0x7f, 0x81, 0xff, 0xff, 0xff, 3};
	static const char text[16384];
	bool goes_on = true;
	SSL_CTX *context;
	struct hub hub;
	BIO *bio;

	(void)state;
	hub_init(&hub);
	bio = dial_tls(site_port(&hub.site), &context);
	greet(bio);
	assert_true(send_h2_frame(bio, 1, 0, head, sizeof(head)));
	for (int i = 0; i < 256 && goes_on; i++) {
		for (int j = 0; j < 64 && goes_on; j++)
			goes_on = send_h2_frame(bio, 9, 0, text, sizeof(text));
		usleep(10000);
	}
	assert_false(goes_on);
	BIO_free_all(bio);
	SSL_CTX_free(context);
	assert_links(&hub);
	hub_fini(&hub);
}

static size_t add_header(uint8_t *to, const char *name, const char *value, size_t value_size)
{
	size_t size = strlen(name);

	assert_true(value_size < 127);
	to[0] = 0;
	to[1] = (uint8_t)size;
	memcpy(to + 2, name, size);
	to[2 + size] = (uint8_t)value_size;
	memcpy(to + 3 + size, value, value_size);
	return 3 + size + value_size;
}

/* Headers with values that they cannot have, and then more of them than a request may. */
static void test_odd_headers_harm_nobody(void **state)
{
	static const char *const odd[][2] = {
		{"te", "x"}, {":scheme", "x"}, {"grpclb_client_stats", "x"}, {"x-bin", "!"}};
	static const char long_value[120] = "";
	struct hub hub;

	(void)state;
	hub_init(&hub);
	for (size_t i = 0; i < sizeof(odd) / sizeof(*odd); i++) {
		uint8_t block[16384], answer[64];
		SSL_CTX *context;
		BIO *bio = dial_tls(site_port(&hub.site), &context);
		size_t size = add_header(block, ":method", "POST", 4);

		greet(bio);
		size += add_header(block + size, odd[i][0], odd[i][1], 1);
		size += add_header(block + size, ":path", ENROL, strlen(ENROL));
		size += add_header(block + size, "content-type", "application/grpc", 16);
		while (size < sizeof(block) - 200)
			size += add_header(block + size, "x", long_value, sizeof(long_value));
		assert_true(send_h2_frame(bio, 1, 5, block, size));
		assert_true(BIO_read(bio, answer, sizeof(answer)) > 0);
		BIO_free_all(bio);
		SSL_CTX_free(context);
		assert_links(&hub);
	}
	hub_fini(&hub);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_malformed_frames_close_the_link),
		cmocka_unit_test(test_oversized_frames_close_the_link),
		cmocka_unit_test(test_a_stream_without_a_certificate_is_refused),
		cmocka_unit_test(test_another_protocol_is_refused_in_words),
		cmocka_unit_test(test_an_unknown_method_is_told_of),
		cmocka_unit_test(test_a_peer_that_says_no_more_ends_its_link),
		cmocka_unit_test(test_nothing_below_tls13_is_spoken),
		cmocka_unit_test(test_a_newcomer_enrols_without_a_certificate),
		cmocka_unit_test(test_a_newcomer_hears_why_not),
		cmocka_unit_test(test_a_request_that_is_too_long_is_refused),
		cmocka_unit_test(test_newcomers_have_a_bound_and_are_answered_late),
		cmocka_unit_test(test_a_report_needs_a_certificate_and_is_no_link),
		cmocka_unit_test(test_reports_leave_room_for_joins),
		cmocka_unit_test(test_stopping_answers_newcomers),
		cmocka_unit_test(test_idle_strangers_do_not_keep_a_site_out),
		cmocka_unit_test(test_a_header_without_end_is_not_kept),
		cmocka_unit_test(test_odd_headers_harm_nobody),
	};
	int failed;

	signal(SIGPIPE, SIG_IGN);
	libgrpc_start();
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	grpc_shutdown_blocking();
	return failed;
}
