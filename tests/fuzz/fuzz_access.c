/* SPDX-License-Identifier: Apache-2.0 */
/* Pod access: a hub's request, an API server's response, and any sequence of messages from a peer.
 *
 * A built request must be exactly one HTTP request for a subresource of a Pod, with listed headers.
 * A channel must stay within its limits, and close each session once. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/slice.h"
#include "sync/twin/access/response.h"
#include "sync/twin/access/usage.h"

#include <regex.h>
#include <stdlib.h>

#define NAME "[a-z0-9][a-z0-9.-]*"

static regex_t allowed;
static int64_t now;

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_must(!regcomp(
		&allowed,
		"^(GET|POST) /api/v1/namespaces/" NAME "/pods/" NAME
		"/(log|exec|attach|portforward)([?][A-Za-z0-9%&=._-]*)? HTTP/1.1\r\n"
		"Connection: (close\r\n|Upgrade\r\nContent-Length: 0\r\n"
		"((Upgrade|X-Stream-Protocol-Version|Sec-WebSocket-[A-Za-z]+): [ -~]*\r\n)+)$",
		REG_EXTENDED | REG_NOSUB));
	return 0;
}

static void try_request(enum access_verb verb, struct bytes input)
{
	struct buffer out = BUFFER_INIT(3 * input.size + 256);
	struct access_request request = {.verb = verb};
	struct access_usage usage;
	struct access_error error;

	request.namespace = slice_cut(&input, '|');
	request.pod = slice_cut(&input, '|');
	request.container = slice_cut(&input, '|');
	request.query = slice_cut(&input, '|');
	request.headers = input;
	access_usage_describe(&usage, "site", &request);
	if (access_request_build(&request, &out, &error)) {
		fuzz_must(!memchr(buffer_bytes(&out).data, 0, out.size));
		fuzz_must(buffer_append(&out, bytes_of("", 1)));
		fuzz_must(!regexec(&allowed, (const char *)buffer_bytes(&out).data, 0, NULL, 0));
	} else {
		fuzz_must(error.status == 400 || error.status == 501);
	}
	buffer_fini(&out);
}

static void try_response(enum access_verb verb, struct bytes input)
{
	struct access_error error;
	enum access_response result = access_response_check(verb, input, true, &error);

	fuzz_must(result != ACCESS_RESPONSE_INCOMPLETE);
	if (result == ACCESS_RESPONSE_ACCEPTED)
		fuzz_must(memmem(input.data, input.size, verb == ACCESS_LOGS ? "200" : "101", 3));
	else
		fuzz_must(error.status >= 400);
}

static int64_t now_ms(void)
{
	return now;
}

static void on_send(void *context, const struct access_message *message)
{
	const struct access_channel *channel = context;

	fuzz_must(message->data.size <= ACCESS_DATA_BYTES_MAX);
	fuzz_must(channel->in_flight_bytes < ACCESS_WINDOW_BYTES_MAX + ACCESS_DATA_BYTES_MAX);
}

/* The time, which the input controls, selects the result. */
static ssize_t on_read(struct access_session *session, void *to, size_t size)
{
	(void)to;
	fuzz_must(session->is_accepted && size);
	return now % 16 == 1 ? 0 : now % 2 ? ACCESS_AGAIN : (ssize_t)size;
}

static ssize_t on_write(struct access_session *session, struct bytes data)
{
	return on_read(session, NULL, (data.size + 1) / 2);
}

static void on_wait(struct access_session *session, bool for_read, bool for_write)
{
	(void)for_read, (void)for_write;
	fuzz_must(session->credit <= ACCESS_CREDIT_BYTES);
}

static void on_close(struct access_session *session, const struct access_error *error)
{
	(void)error;
	free(session);
}

static void try_channel(struct bytes input)
{
	static const struct access_session_ops ops = {on_read, on_write, on_wait, NULL, on_close};
	static const uint8_t zeros[255 * 300];
	struct access_channel channel;
	struct access_error error;

	now = 0;
	access_channel_init(&channel, &(struct access_channel_host){on_send, now_ms, &channel});
	for (size_t i = 0; i + 4 <= input.size; i += 4) {
		const uint8_t *at = input.data + i;
		const struct access_message message = {.step = at[0] % (ACCESS_STEP_UNKNOWN + 1),
						       .session = at[1] % 4,
						       .data = bytes_of(zeros, at[2] * (size_t)300),
						       .received = at[2] * 600u,
						       .credit = at[3] * 600u,
						       .status = at[1] / 128};

		now += at[3];
		if (message.step == ACCESS_OPEN && access_channel_has_room(&channel, &error)) {
			struct access_session *session = calloc(1, sizeof(*session));

			session->ops = &ops;
			access_session_add(session, &channel, message.session);
		} else if (message.step == ACCESS_STEP_UNKNOWN && channel.session_count) {
			access_session_accept(
				container_of(channel.sessions.next, struct access_session, node));
		} else {
			access_channel_receive(&channel, &message);
		}
	}
	access_channel_fini(&channel);
	fuzz_must(!channel.session_count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	enum access_verb verb;

	if (size < 2)
		return 0;
	verb = (data[1] & 15) % (ACCESS_VERB_UNKNOWN + 1);
	if (data[0] == 'q')
		try_request(verb, bytes_of(data + 2, size - 2));
	else if (data[0] == 'r')
		try_response(verb, bytes_of(data + 2, size - 2));
	else if (data[0] == 'c')
		try_channel(bytes_of(data + 1, size - 1));
	return 0;
}
