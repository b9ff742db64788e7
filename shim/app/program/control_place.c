/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/program/control_place.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONTROL_NAME_BYTES_MAX 80 /* with the slash; /proc/self/fd/N is before it */

void control_place_close(struct control_place *place)
{
	if (place->folder >= 0)
		close(place->folder);
	place->folder = -1;
}

bool control_place_open(const char *path, struct control_place *ret_place,
			char problem[CONTROL_PROBLEM_BYTES])
{
	const size_t room = sizeof(ret_place->address.sun_path);
	const char *name = strrchr(path, '/');
	char *folder;

	*ret_place = (struct control_place){.address.sun_family = AF_UNIX, .folder = -1};
	if (strlen(path) < room) {
		memcpy(ret_place->address.sun_path, path, strlen(path));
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
	folder = strndup(path, (size_t)(name - path));
	if (folder)
		ret_place->folder = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (ret_place->folder < 0)
		snprintf(problem, CONTROL_PROBLEM_BYTES,
			 "cannot open the directory of the control socket %s: %s", path,
			 strerror(errno));
	free(folder);
	snprintf(ret_place->address.sun_path, room, "/proc/self/fd/%d%s", ret_place->folder, name);
	return ret_place->folder >= 0;
}

int control_place_connect(const struct sockaddr_un *address)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd >= 0 && !connect(fd, (const struct sockaddr *)address, sizeof(*address)))
		return fd;
	if (fd >= 0)
		close(fd);
	return -1;
}
