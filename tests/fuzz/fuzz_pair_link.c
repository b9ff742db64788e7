/* SPDX-License-Identifier: Apache-2.0 */
/* The replication link of a pair: frames, the handshake, heartbeats and sessions, as sent by a peer
 * that has the right key.  The target includes frame.c, and replaces its TLS with plain bytes.
 *
 * What must hold: a session begins only on a connection whose hello was accepted.  A message is
 * delivered only from the connection of the open session.  Nothing leaks or is used after its
 * connection was closed. */
#include "tests/fuzz/fuzz.h"

#include "shim/net/tls.h"
#include "shim/pair/transport/transport_internal.h"

#include <openssl/ssl.h>
#include <string.h>

static struct bytes unread; /* of what take() was given */

static enum tls_state plain_read(void *to, size_t wanted, size_t *ret_size)
{
	if (!unread.size)
		return TLS_WANTS_INPUT;
	*ret_size = wanted < unread.size ? wanted : unread.size;
	memcpy(to, unread.data, *ret_size);
	unread = bytes_of(unread.data + *ret_size, unread.size - *ret_size);
	return TLS_READY;
}

#define tls_feed(session, bytes) (unread = (bytes))
#define tls_handshake(session, out) TLS_READY
#define tls_read(session, to, wanted, ret_size, out) plain_read(to, wanted, ret_size)
#define tls_write(session, bytes, out) true
#define tls_close(session, out) (void)0
#include "shim/pair/transport/frame.c" /* NOLINT(bugprone-suspicious-include) */

#define CONNECTIONS_MAX 8
#define ALLOCATION_BYTES_MAX 65536 /* instead of 1 GiB, which the fuzzer would report */

static SSL_CTX *ssl;
static struct loop *loop;

struct scene {
	struct transport *transport;
	struct transport_conn *sender; /* the connection that is being read */
	int remote_ends[CONNECTIONS_MAX];
	size_t connection_count;
};

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	ssl = SSL_CTX_new(TLS_method());
	fuzz_must(ssl && !loop_new(&loop));
	return 0;
}

/* These replace member_key.c, because loading a real key takes longer than a whole input. */
bool member_key_make(struct buffer *pem)
{
	return buffer_append(pem, BYTES_LITERAL("key"));
}

bool member_key_fingerprint(struct bytes pem, uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES])
{
	(void)pem;
	memset(ret_fingerprint, 1, KEY_FINGERPRINT_BYTES);
	return true;
}

SSL_CTX *member_key_context(struct bytes pem, const uint8_t *other)
{
	(void)pem, (void)other;
	SSL_CTX_up_ref(ssl);
	return ssl;
}

static void on_session(void *context, uint64_t session)
{
	const struct scene *scene = context;

	fuzz_must(session && scene->transport->active->is_greeted);
}

static void on_unreachable(void *context)
{
	const struct scene *scene = context;

	fuzz_must(!transport_session(scene->transport));
}

static void on_delivered(void *context, uint64_t session, struct buffer *message)
{
	const struct scene *scene = context;

	(void)message;
	fuzz_must(session && session == transport_session(scene->transport));
	fuzz_must(scene->sender == scene->transport->active);
}

static void open_transport(struct scene *scene, bool is_chooser)
{
	static const char *const none[] = {NULL};
	struct transport_config config = {
		.loop = loop,
		.listen = none,
		.others = none,
		.on_connected = on_session,
		.on_disconnected = on_unreachable,
		.context = scene,
	};
	char problem[TRANSPORT_PROBLEM_BYTES];

	memset(config.other, is_chooser ? 0xff : 0, sizeof(config.other));
	for (int channel = 0; channel < TRANSPORT_CHANNELS; channel++)
		config.receivers[channel] = (struct transport_receiver){on_delivered, scene};
	fuzz_must_say(!transport_new(&config, &scene->transport, problem), problem);
}

static void add_connection(struct scene *scene)
{
	int ends[2];

	if (scene->connection_count == CONNECTIONS_MAX)
		return;
	fuzz_must(!socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends));
	scene->remote_ends[scene->connection_count++] = ends[1];
	transport_add(scene->transport, ends[0], -1, "peer");
}

/* One byte at a time, so that the limit can be lowered right after the hello has raised it. */
static void receive(struct scene *scene, struct bytes bytes)
{
	struct frame_conn *conn = scene->sender->framed;

	for (size_t i = 0; i < bytes.size && !conn->is_closed; i++) {
		if (conn->message_bytes_max > ALLOCATION_BYTES_MAX)
			conn->message_bytes_max = ALLOCATION_BYTES_MAX;
		take(conn, bytes_of(bytes.data + i, 1));
	}
}

static void receive_frame(struct scene *scene, unsigned kind, struct bytes message)
{
	uint8_t head[FRAME_CONN_HEAD_BYTES];

	put_number(head, message.size, 4);
	put_number(head + 4, kind, 4);
	put_number(head + 8, message.size, 8);
	receive(scene, bytes_of(head, sizeof(head)));
	receive(scene, message);
}

static void act(struct scene *scene, struct fuzz_input *input)
{
	struct list *conns = &scene->transport->conns;
	unsigned byte = fuzz_byte(input), action = byte % 8;

	if (action == 7 || list_is_empty(conns)) {
		add_connection(scene);
		return;
	}
	scene->sender =
		container_of(byte & 8 ? conns->prev : conns->next, struct transport_conn, node);
	if (action == 6)
		scene->transport->beat.fn(&scene->transport->beat);
	else if (action == 5)
		receive(scene, fuzz_bytes(input, 255));
	else
		receive_frame(scene, action == 4 ? byte >> 4 : 0, fuzz_bytes(input, 63));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	struct scene scene = {0};

	open_transport(&scene, fuzz_below(&input, 2));
	while (fuzz_more(&input))
		act(&scene, &input);
	transport_free(scene.transport);
	uv_run(loop_uv(loop), UV_RUN_NOWAIT); /* frees the closed connections */
	for (size_t i = 0; i < scene.connection_count; i++)
		close(scene.remote_ends[i]);
	return 0;
}
