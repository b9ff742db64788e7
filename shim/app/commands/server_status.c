/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/server_status.h"

#include "deploy/machine/system/bounded.h"
#include "shim/app/runtime/control.h"
#include "shim/app/runtime/control_address.h"
#include "shim/base/plain.h"

#include <unistd.h>

#define STATUS_TIMEOUT_S 3

json_t *server_status_read(const struct location *location)
{
	const char *const words[] = {"/proc/self/exe",
				     "status",
				     "--control-socket",
				     location->control_socket,
				     "--data-dir",
				     location->data_dir,
				     "--output",
				     "json",
				     NULL};
	struct buffer answer = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	json_t *status = NULL;

	if (!bounded_command(STATUS_TIMEOUT_S, words, &answer))
		status = json_loadb((const char *)buffer_bytes(&answer).data, answer.size, 0, NULL);
	buffer_fini(&answer);
	return status;
}

bool server_status_is_listening(const struct location *location)
{
	struct control_address address;
	char problem[CONTROL_PROBLEM_BYTES];
	int fd;

	if (!control_address_open(location->control_socket, &address, problem))
		return false;
	fd = control_address_connect(&address.socket);
	control_address_close(&address);
	return fd >= 0 && !close(fd);
}

json_t *server_status_address_states(const json_t *status)
{
	json_t *states = json_object(), *row;
	size_t i;

	json_array_foreach(json_object_get(status, "sites"), i, row)
	{
		json_t *state = json_object_get(row, "hub-addresses");

		if (state)
			json_object_set(states, json_string_value(json_object_get(row, "site")),
					state);
	}
	return states;
}

void server_status_warn_if_no_hub(const struct location *location)
{
	json_t *status = server_status_read(location);

	if (!status)
		plain_line(
			stderr,
			"kedge: note: no server answers in %s. The token works once a server with "
			"sync-listen runs there.",
			location->data_dir);
	else if (json_object_get(status, "site"))
		plain_line(stderr,
			   "kedge: warning: this server is a site, not a hub, so the token does "
			   "not work. Run the command on the hub.");
	else if (!json_object_get(status, "sync-listen"))
		plain_line(
			stderr,
			"kedge: warning: this server is not a hub, so the token does not work "
			"yet. Set `sync-listen: 0.0.0.0:2390` in its configuration, with the port "
			"that sites connect to, and restart it.");
	json_decref(status);
}
