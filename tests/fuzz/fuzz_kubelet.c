/* SPDX-License-Identifier: Apache-2.0 */
/* The parsers of `kedge twin`.  The input is tried as a request to a kubelet, as the message of a
 * refusal, as the response of a site, and as the frames of a client.
 *
 * Invariants: no part of a request contains a NUL, which separates the parts on the hub's socket.
 * Any message gives valid JSON without control characters.  A response has the same result whether
 * it arrives at once or byte by byte, and what is held back fits into the relay's buffer.  The
 * filter for pings also works in place, and passes its own output unchanged.  The translator
 * sends only whole data frames for a client, within its limit. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/plain.h"
#include "sync/twin/apiserver/kubelet_http.h"
#include "sync/twin/apiserver/ping_filter.h"
#include "sync/twin/apiserver/site_response.h"
#include "sync/twin/apiserver/translator.h"

#include <jansson.h>
#include <stdlib.h>

static bool is_name(struct bytes name)
{
	return !memchr(name.data, 0, name.size) && !memchr(name.data, '/', name.size);
}

static void check_request(struct bytes head)
{
	struct bytes target = kubelet_http_target(head, "CONNECT");
	struct access_request request;

	if (!kubelet_http_parse(head, &request))
		return;
	fuzz_must(!target.size && request.namespace.size && request.pod.size);
	fuzz_must(is_name(request.namespace) && is_name(request.pod) && is_name(request.container));
	fuzz_must(!memchr(request.query.data, 0, request.query.size));
	fuzz_must(!memchr(request.headers.data, 0, request.headers.size));
}

static void check_refusal(struct bytes input)
{
	struct buffer out = BUFFER_INIT(KUBELET_REFUSAL_BYTES_MAX);
	char *message = strndup((const char *)input.data, input.size);
	const char *printed;
	json_t *status;

	fuzz_must(message && kubelet_http_refuse(input, 502, message, &out));
	out.size = 0;
	fuzz_must(kubelet_http_refuse(BYTES_LITERAL(""), 403, message, &out));
	fuzz_must(buffer_append(&out, bytes_of("", 1)));
	status = json_loads(strstr((const char *)buffer_bytes(&out).data, "\r\n\r\n"), 0, NULL);
	printed = json_string_value(json_object_get(status, "message"));
	fuzz_must(printed && !plain_acts(bytes_of_string(printed)));
	json_decref(status);
	buffer_fini(&out);
	free(message);
}

static void check_response(struct bytes input)
{
	struct site_response whole = {0}, pieces = {0};
	uint8_t frame[SITE_RESPONSE_FAILURE_BYTES];
	size_t released = 0;

	for (size_t size = 1; size <= input.size; size++) {
		released += site_response_release(&pieces,
						  bytes_of(input.data + released, size - released));
		fuzz_must(size - released < SITE_RESPONSE_HELD_BYTES);
	}
	fuzz_must(site_response_release(&whole, input) == released);
	fuzz_must(site_response_failure(&whole, frame) == site_response_failure(&pieces, frame));
	fuzz_must(site_response_is_cut_log(&whole) == site_response_is_cut_log(&pieces));
}

static void check_pings(struct bytes input)
{
	struct ping_filter first = {0}, second = {0};
	uint8_t *filtered = malloc(input.size + 1), window[SPDY_HEAD_BYTES + 1];
	size_t size, passed = 0;

	fuzz_must(filtered);
	size = ping_filter_copy(&first, input, filtered);
	for (size_t i = 0; i < size; i++) {
		size_t count;

		window[SPDY_HEAD_BYTES] = filtered[i];
		count = ping_filter_copy(&second, bytes_of(window + SPDY_HEAD_BYTES, 1), window);
		fuzz_must(!memcmp(window, filtered + passed, count));
		passed += count;
	}
	fuzz_must(passed == size && !second.has_ping);
	free(filtered);
}

static void check_translation(struct bytes input)
{
	struct buffer to_site = BUFFER_INIT(SIZE_MAX / 2), to_client = BUFFER_INIT(SIZE_MAX / 2);
	struct translator translator = {.to_site = &to_site,
					.to_client = &to_client,
					.stream_ids = {3, 5, 7, 1, 9},
					.site.has_responded = true};
	uint8_t *copy = malloc(input.size + 1);
	size_t at = 0;

	fuzz_must(copy && translator_from_site(&translator, input));
	memcpy(copy, input.data, input.size);
	(void)translator_from_client(&translator, copy, input.size);
	for (; at < to_site.size; at += spdy_frame_size(buffer_bytes(&to_site).data + at))
		fuzz_must(!buffer_bytes(&to_site).data[at]);
	fuzz_must(at == to_site.size && at <= 2 * input.size + SPDY_HEAD_BYTES);
	buffer_fini(&to_site);
	buffer_fini(&to_client);
	free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_request(bytes_of(data, size));
	check_refusal(bytes_of(data, size));
	check_response(bytes_of(data, size));
	check_pings(bytes_of(data, size));
	check_translation(bytes_of(data, size));
	return 0;
}
