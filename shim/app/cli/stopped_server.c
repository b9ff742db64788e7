/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/stopped_server.h"

#include "shim/app/cli/location.h"
#include "shim/net/connect.h"
#include "shim/pair/transport/addresses.h"
#include "shim/store/files/datadir.h"

#include <poll.h>
#include <unistd.h>

#define STOP "`systemctl stop kedge.socket kedge.service`"
#define PEER_WAIT_MS 4000

enum err stopped_server_lock(const char *data_dir, int *ret_lock_fd, char problem[PROBLEM_BYTES])
{
	enum err e = datadir_lock(data_dir, ret_lock_fd, problem);

	if (!e || !strstr(problem, DATADIR_IN_USE))
		return e;
	return problem_say(problem, e, "a server is using %.300s. Stop it first%s", data_dir,
			   location_is_of_service(data_dir) ? ", with " STOP : "");
}

static bool accepts_connection(const char *address)
{
	const char *why;
	int fd = connect_tcp(address, PEER_WAIT_MS, &why);

	if (fd >= 0)
		close(fd);
	return fd >= 0;
}

/* The first member may not know the address of the second, which dials every two seconds. */
static bool is_dialed(const struct member_record *member)
{
	struct pollfd ports[TRANSPORT_ADDRESSES_MAX];
	nfds_t count = 0;
	bool has_call;

	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && member->listen[i][0]; i++) {
		struct sockaddr_storage place = {0};
		socklen_t size = addresses_to_socket(member->listen[i], &place);
		int fd = socket(place.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

		if (fd < 0)
			continue;
		if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) ||
		    bind(fd, (struct sockaddr *)&place, size) || listen(fd, 1))
			close(fd);
		else
			ports[count++] = (struct pollfd){.fd = fd, .events = POLLIN};
	}
	has_call = count && poll(ports, count, PEER_WAIT_MS) > 0;
	while (count)
		close(ports[--count].fd);
	return has_call;
}

enum err stopped_server_check_peer(const struct member_record *member, bool is_confirmed,
				   char problem[PROBLEM_BYTES])
{
	bool is_running = false;

	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && member->others[i][0] && !is_running; i++)
		is_running = accepts_connection(member->others[i]);
	if (is_running || is_dialed(member))
		return problem_say(problem, ERR_LOCKED,
				   "the other member of the pair is running. Run " STOP
				   " there first");
	if (is_confirmed)
		return ERR_OK;
	return problem_say(problem, ERR_LOCKED,
			   "this server is a member of a pair, and cannot prove that the other "
			   "member is stopped. Run " STOP " there, and add --peer-is-stopped");
}
