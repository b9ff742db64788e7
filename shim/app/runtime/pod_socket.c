/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/pod_socket.h"

#include "shim/app/runtime/control_address.h"
#include "shim/base/slice.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define PACKAGED_DATA_DIR "/var/lib/kedge/data/"
#define PACKAGED_RUNTIME_DIR "/run/kedge/"
#define WORD_COUNT 8

static const char *const prefixes[WORD_COUNT] = {
	"pod-access", "site=", "verb=", "namespace=", "pod=", "container=", "query=", "headers="};

void pod_socket_path(const char *control_path, char ret_path[PATH_MAX])
{
	if (!strncmp(control_path, PACKAGED_DATA_DIR, strlen(PACKAGED_DATA_DIR)) &&
	    !access(PACKAGED_RUNTIME_DIR, F_OK))
		control_path = PACKAGED_RUNTIME_DIR CONTROL_SOCKET_NAME;
	snprintf(ret_path, PATH_MAX, "%s.pods", control_path);
}

static bool encode(const char *site, const struct access_request *request, struct buffer *out)
{
	const struct bytes values[WORD_COUNT - 1] = {
		BYTES_LITERAL(""),
		bytes_of_string(site),
		bytes_of_string(access_verb_name(request->verb)),
		request->namespace,
		request->pod,
		request->container,
		request->query};

	for (size_t i = 0; i < WORD_COUNT - 1; i++)
		if (slice_until(values[i], 0).size != values[i].size ||
		    !buffer_append(out, bytes_of_string(prefixes[i])) ||
		    !buffer_append(out, values[i]) || !buffer_append(out, bytes_of("", 1)))
			return false;
	return buffer_append(out, bytes_of_string(prefixes[WORD_COUNT - 1])) &&
	       access_headers_filter(request->headers, out) &&
	       buffer_append(out, bytes_of("\0", 2));
}

static int connect_and_send(const char *path, struct bytes request, char problem[PROBLEM_BYTES])
{
	struct control_address address;
	int fd;

	if (!control_address_open(path, &address, problem))
		return -1;
	fd = control_address_connect(&address.socket);
	if (fd < 0 || send(fd, request.data, request.size, MSG_NOSIGNAL) != (ssize_t)request.size) {
		snprintf(problem, PROBLEM_BYTES, "cannot connect to the hub at %.200s: %s. %s",
			 path, strerror(errno),
			 errno == EACCES
				 ? "Run `kedge twin SITE` as root or as the hub's user"
				 : "Run `kedge twin SITE` on the hub's machine with the "
				   "hub's --config-file, and check that the hub is running");
		if (fd >= 0)
			close(fd);
		fd = -1;
	}
	control_address_close(&address);
	return fd;
}

int pod_socket_connect(const char *path, const char *site, const struct access_request *request,
		       char problem[PROBLEM_BYTES])
{
	struct buffer encoded = BUFFER_INIT(CONTROL_REQUEST_BYTES_MAX);
	int fd = -1;

	if (encode(site, request, &encoded))
		fd = connect_and_send(path, buffer_bytes(&encoded), problem);
	else
		snprintf(problem, PROBLEM_BYTES,
			 "the request is too large, or contains a NUL byte");
	buffer_fini(&encoded);
	return fd;
}

bool pod_socket_parse(char *const *words, int word_count, const char **ret_site,
		      struct access_request *ret_request)
{
	struct bytes values[WORD_COUNT];

	if (word_count != WORD_COUNT)
		return false;
	for (size_t i = 0; i < WORD_COUNT; i++) {
		values[i] = bytes_of_string(words[i]);
		if (!slice_skip(&values[i], prefixes[i]))
			return false;
	}
	*ret_site = (const char *)values[1].data;
	*ret_request =
		(struct access_request){.verb = access_verb_parse((const char *)values[2].data),
					.namespace = values[3],
					.pod = values[4],
					.container = values[5],
					.query = values[6],
					.headers = values[7]};
	return true;
}
