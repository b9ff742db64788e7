/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/translator.h"

#include "sync/twin/apiserver/kubelet_http.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define REQUEST(query, protocols) \
	"GET /exec/n/p/c?" query " HTTP/1.1\r\nSec-Websocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n" \
	"Sec-Websocket-Protocol: " protocols "\r\n\r\n"
#define PIPES REQUEST("command=tty%3D1&error=1&input=1&output=1", WEBSOCKET_PROTOCOL)
#define NO_MASK "\0\0\0\0"
#define CLOSED "\x88\2\x03\xe8"
#define assert_sent(buffer, text) \
	assert_true(bytes_equal(buffer_bytes(&(buffer)), BYTES_LITERAL(text)))

static struct buffer to_site = {.bytes_max = 100000}, to_client = {.bytes_max = 1000};
static struct translator translator;

static bool respond(const char *head)
{
	struct access_request request;

	assert_true(kubelet_http_parse(bytes_of_string(head), &request));
	if (!translator_init(&translator, bytes_of_string(head), &request))
		return false;
	assert_memory_equal(request.headers.data, "Upgrade: SPDY", 13);
	translator.to_site = &to_site;
	translator.to_client = &to_client;
	to_site.size = to_client.size = 0;
	return translator_from_site(&translator, BYTES_LITERAL("HTTP/1.1 101 \r\n\r\n"));
}

static void start(void)
{
	assert_true(respond(PIPES));
	to_site.size = to_client.size = 0;
}

static bool from_client(struct bytes input)
{
	uint8_t copy[64];

	memcpy(copy, input.data, input.size);
	return translator_from_client(&translator, copy, input.size);
}

static bool opens(const char *type)
{
	return memmem(buffer_bytes(&to_site).data, to_site.size, type, strlen(type));
}

static void test_the_request_selects_the_streams(void **state)
{
	(void)state;
	assert_true(respond(PIPES));
	assert_true(opens("stdin") && opens("stdout") && opens("stderr") && !opens("resize"));
	assert_true(respond(REQUEST("error=1&output=1&tty=1", WEBSOCKET_PROTOCOL ", other")));
	assert_true(!opens("stdin") && opens("stdout") && !opens("stderr") && opens("resize"));
	assert_false(respond(REQUEST("output=1", "v4.channel.k8s.io")));
}

static void test_input_arrives_without_pings_wherever_it_is_split(void **state)
{
	const struct bytes all =
		BYTES_LITERAL("\x02\x82\1\2\3\4\1z"	  /* the fragment "x" of standard input */
			      "\x89\x82\1\2\3\4ik"	  /* the ping "hi" */
			      "\x80\xfe\0\1" NO_MASK "y"  /* the last fragment */
			      "\x82\x82" NO_MASK "\x09z"  /* an unknown channel */
			      "\x82\x82" NO_MASK "\xff\0" /* the end of standard input */
			      "\x88\x80" NO_MASK);

	(void)state;
	for (size_t at = 0; at <= all.size; at++) {
		start();
		assert_true(from_client(bytes_of(all.data, at)));
		assert_true(from_client(bytes_of(all.data + at, all.size - at)));
		assert_sent(to_site, "\0\0\0\3\0\0\0\1x\0\0\0\3\0\0\0\1y\0\0\0\3\1\0\0\0");
		assert_sent(to_client, "\x8a\2hi" CLOSED);
	}
}

static void test_output_arrives_wherever_it_is_split(void **state)
{
	const struct bytes all =
		BYTES_LITERAL(SPDY_PING_HEAD "ping\0\0\0\5\0\0\0\1o\0\0\0\5\1\0\0\0"
					     "\0\0\0\7\0\0\0\1e\0\0\0\1\0\0\0\1s");

	(void)state;
	for (size_t at = 0; at <= all.size; at++) {
		start();
		assert_true(translator_from_site(&translator, bytes_of(all.data, at)));
		assert_true(
			translator_from_site(&translator, bytes_of(all.data + at, all.size - at)));
		assert_true(translator_close(&translator));
		assert_sent(to_client, "\x82\2\1o\x82\2\2e\x82\2\3s" CLOSED);
	}
}

static void test_an_end_without_an_exit_status_is_an_error(void **state)
{
	(void)state;
	start();
	assert_true(translator_close(&translator));
	assert_sent(to_client, "\x88\2\x03\xf3");
}

static void test_a_long_upload_gets_pongs_without_pings(void **state)
{
	static uint8_t frame[14 + 65536] = {0x82, 0xff, [7] = 1};

	(void)state;
	start();
	assert_true(translator_from_client(&translator, frame, sizeof(frame)));
	assert_int_equal(to_site.size, 65535 + 2 * SPDY_HEAD_BYTES);
	assert_sent(to_client, "\x8a\0");
}

static void test_unread_pongs_do_not_end_the_session(void **state)
{
	(void)state;
	start();
	for (size_t i = 0; i < to_client.bytes_max; i++)
		assert_true(from_client(BYTES_LITERAL("\x89\x80" NO_MASK)));
}

static void test_unmasked_frames_and_long_pings_are_refused(void **state)
{
	(void)state;
	start();
	assert_false(from_client(BYTES_LITERAL("\x82\x05\0text")));
	start();
	assert_false(from_client(BYTES_LITERAL("\x89\xfe\0\x7e" NO_MASK)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_request_selects_the_streams),
		cmocka_unit_test(test_input_arrives_without_pings_wherever_it_is_split),
		cmocka_unit_test(test_output_arrives_wherever_it_is_split),
		cmocka_unit_test(test_an_end_without_an_exit_status_is_an_error),
		cmocka_unit_test(test_a_long_upload_gets_pongs_without_pings),
		cmocka_unit_test(test_unread_pongs_do_not_end_the_session),
		cmocka_unit_test(test_unmasked_frames_and_long_pings_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
