/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/control_address.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONTROL_NAME_BYTES_MAX 80 /* with the slash; /proc/self/fd/N is before it */

void control_address_close(struct control_address *address)
{
	if (address->directory_fd >= 0)
		close(address->directory_fd);
	address->directory_fd = -1;
}

bool control_address_open(const char *path, struct control_address *ret_address,
			  char problem[CONTROL_PROBLEM_BYTES])
{
	const size_t path_bytes = sizeof(ret_address->socket.sun_path);
	const char *name = strrchr(path, '/');
	char *directory;

	*ret_address = (struct control_address){.socket.sun_family = AF_UNIX, .directory_fd = -1};
	if (strlen(path) < path_bytes) {
		memcpy(ret_address->socket.sun_path, path, strlen(path));
		return true;
	}
	if (!name || strlen(name) > CONTROL_NAME_BYTES_MAX) {
		snprintf(
			problem, CONTROL_PROBLEM_BYTES,
			"cannot use the control socket: its name is longer than %d bytes. Specify a"
			" shorter one with --control-socket",
			CONTROL_NAME_BYTES_MAX - 1);
		return false;
	}
	directory = strndup(path, (size_t)(name - path));
	if (directory)
		ret_address->directory_fd = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (ret_address->directory_fd < 0)
		snprintf(problem, CONTROL_PROBLEM_BYTES,
			 "cannot open the directory of the control socket %s: %s", path,
			 strerror(errno));
	free(directory);
	snprintf(ret_address->socket.sun_path, path_bytes, "/proc/self/fd/%d%s",
		 ret_address->directory_fd, name);
	return ret_address->directory_fd >= 0;
}

int control_address_connect(const struct sockaddr_un *address)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd >= 0 && !connect(fd, (const struct sockaddr *)address, sizeof(*address)))
		return fd;
	if (fd >= 0)
		close(fd);
	return -1;
}
