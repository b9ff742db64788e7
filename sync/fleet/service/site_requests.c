/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/site_requests.h"

#include "shim/base/slice.h"
#include "sync/enrol/name.h"

#include <stdio.h>
#include <strings.h>

#define LENGTH_DIGITS_MAX 18
#define UNTIL_THE_END UINT64_MAX

struct site_framing {
	uint64_t body_bytes;
	const char *added_header;
};

static bool is_named(struct bytes name, const char *wanted)
{
	return name.size == strlen(wanted) &&
	       !strncasecmp((const char *)name.data, wanted, name.size);
}

static bool parse_length(struct bytes text, uint64_t *length)
{
	*length = 0;
	for (size_t i = 0; i < text.size; i++) {
		if (text.data[i] < '0' || text.data[i] > '9' || i == LENGTH_DIGITS_MAX)
			return false;
		*length = *length * 10 + (text.data[i] - '0');
	}
	return text.size;
}

/* Go also accepts lines that end without a carriage return, and headers of several lines. */
static bool read_framing(struct bytes headers, struct site_framing *framing)
{
	bool has_length = false, is_upgrade = false, is_chunked = false;

	while (headers.size) {
		struct bytes line = slice_cut(&headers, '\n'), name;

		if (!line.size || line.data[line.size - 1] != '\r' || line.data[0] == ' ' ||
		    line.data[0] == '\t')
			return false;
		name = slice_cut(&line, ':');
		is_upgrade |= is_named(name, "Upgrade");
		is_chunked |= is_named(name, "Transfer-Encoding");
		if (!is_named(name, "Content-Length"))
			continue;
		if (has_length || !parse_length(slice_trim(line), &framing->body_bytes))
			return false;
		has_length = true;
	}
	/* A client may reuse the connection of an upgrade that was refused. */
	if (is_upgrade)
		*framing = (struct site_framing){UNTIL_THE_END, "Connection: Upgrade, close\r\n"};
	else if (is_chunked)
		*framing = (struct site_framing){UNTIL_THE_END, "Connection: close\r\n"};
	return true;
}

static bool refuse(struct site_requests *requests, struct buffer *out)
{
	requests->is_refused = true;
	return buffer_append(out, BYTES_LITERAL(SITE_MALFORMED));
}

static bool forward_head(struct site_requests *requests, struct buffer *out)
{
	struct bytes headers = buffer_bytes(&requests->head), version = slice_cut(&headers, '\n');
	struct bytes method = slice_cut(&version, ' '), target = slice_cut(&version, ' ');
	struct bytes rest = slice_until(target, '?');
	struct site_framing framing = {.added_header = ""};
	bool has_prefix = slice_skip(&rest, requests->prefix) && !slice_until(rest, '/').size;

	if (!target.size || target.data[0] != '/' || !slice_is(version, "HTTP/1.1\r") ||
	    !read_framing(headers, &framing))
		return refuse(requests, out);
	requests->body_bytes = framing.body_bytes;
	requests->head.size = 0;
	return buffer_append(out, method) &&
	       buffer_append_format(out, " %s", has_prefix ? "" : requests->prefix) &&
	       buffer_append(out, target) &&
	       buffer_append_format(out, " HTTP/1.1\r\n%s", framing.added_header) &&
	       buffer_append(out, headers);
}

static bool take_line(struct site_requests *requests, struct bytes line, struct buffer *out)
{
	struct bytes head;

	if (!buffer_append(&requests->head, line))
		return refuse(requests, out);
	head = buffer_bytes(&requests->head);
	if (head.size < 3 || memcmp(head.data + head.size - 3, "\n\r\n", 3) != 0)
		return true;
	return forward_head(requests, out);
}

bool site_requests_rewrite(struct site_requests *requests, struct bytes input, struct buffer *out)
{
	bool ok = true;

	while (ok && input.size && !requests->is_refused) {
		struct bytes part = input;

		if (requests->body_bytes) {
			if (part.size > requests->body_bytes)
				part.size = (size_t)requests->body_bytes;
			requests->body_bytes -= part.size;
			ok = buffer_append(out, part);
		} else {
			part = slice_until(input, '\n');
			part.size += part.size < input.size;
			ok = take_line(requests, part, out);
		}
		input = bytes_of(input.data + part.size, input.size - part.size);
	}
	return ok;
}

bool site_requests_init(struct site_requests *requests, const char *server_name)
{
	struct bytes site = slice_until(bytes_of_string(server_name), '.');
	char problem[ENROL_PROBLEM_BYTES];

	*requests = (struct site_requests){.head = BUFFER_INIT(SITE_HEAD_BYTES_MAX)};
	if (!site_name_is_valid(site, problem) || strcmp(server_name + site.size, TWIN_DOMAIN) != 0)
		return false;
	snprintf(requests->prefix, sizeof(requests->prefix), TWIN_SITES "%.*s" TWIN_PROXY,
		 (int)site.size, server_name);
	return true;
}

void site_requests_fini(struct site_requests *requests)
{
	if (requests)
		buffer_fini(&requests->head);
}
