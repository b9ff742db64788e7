/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/systemd.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NS_PER_US 1000
#define LISTEN_FDS_FIRST 3 /* where systemd puts the first one */

/* A whole number from the environment; -1 when there is none or it is something else. */
static int64_t number_of(const char *variable)
{
	const char *text = getenv(variable);
	char *end;
	long long number;

	if (!text || !*text)
		return -1;
	errno = 0;
	number = strtoll(text, &end, 10);
	return errno || *end || number < 0 ? -1 : number;
}

/* WATCHDOG_PID and LISTEN_PID name the process that is meant. */
static bool is_for_us(const char *pid_variable, bool if_missing)
{
	return getenv(pid_variable) ? number_of(pid_variable) == getpid() : if_missing;
}

/* --- telling ---------------------------------------------------------------------------------- */

/* A path, or behind "@" a name without a file. */
static bool parse_address(struct systemd *systemd, const char *name)
{
	size_t size = strlen(name);

	if ((name[0] != '/' && name[0] != '@') || size < 2 ||
	    size >= sizeof(systemd->address.sun_path))
		return false;
	systemd->address.sun_family = AF_UNIX;
	memcpy(systemd->address.sun_path, name, size + 1);
	if (name[0] == '@')
		systemd->address.sun_path[0] = 0;
	systemd->address_size =
		(socklen_t)(offsetof(struct sockaddr_un, sun_path) + size + (name[0] == '/'));
	return true;
}

static void open_notify(struct systemd *systemd)
{
	const char *name = getenv("NOTIFY_SOCKET");
	int64_t watchdog_us = number_of("WATCHDOG_USEC");

	if (!name || !*name)
		return;
	if (parse_address(systemd, name))
		systemd->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (systemd->fd < 0) {
		log_warn("cannot notify systemd: NOTIFY_SOCKET is not a reachable unix socket; "
			 "with Type=notify, systemd will time out this start",
			 LOG_STRING("notify-socket", name));
		return;
	}
	if (watchdog_us > 0 && watchdog_us < INT64_MAX / NS_PER_US &&
	    is_for_us("WATCHDOG_PID", true))
		systemd->watchdog_ns = watchdog_us * NS_PER_US;
}

static void send_text(struct systemd *systemd, const char *text)
{
	int patience = gettid() == getpid() ? 0 : MSG_DONTWAIT;

	if (systemd->fd < 0)
		return;
	if (sendto(systemd->fd, text, strlen(text), MSG_NOSIGNAL | patience,
		   (const struct sockaddr *)&systemd->address, systemd->address_size) < 0 &&
	    !atomic_exchange(&systemd->has_failed, true))
		log_warn("cannot send a notification to systemd",
			 LOG_STRING("error", strerror(errno)));
}

void systemd_notify(struct systemd *systemd, const char *format, ...)
{
	char text[SYSTEMD_MESSAGE_BYTES_MAX];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	send_text(systemd, text);
}

/* systemd tells by the time which messages came after its order to reload. */
void systemd_reloading(struct systemd *systemd)
{
	systemd_notify(systemd, "RELOADING=1\nMONOTONIC_USEC=%" PRId64,
		       clock_now_ns(&clock_system) / NS_PER_US);
}

/* --- sockets ---------------------------------------------------------------------------------- */

static void take_sockets(struct systemd *systemd)
{
	int64_t count = number_of("LISTEN_FDS");

	if (count <= 0 || !is_for_us("LISTEN_PID", false))
		return;
	systemd->given_count = (size_t)count;
	for (int64_t i = 0; i < count && i < INT32_MAX - LISTEN_FDS_FIRST; i++) {
		int fd = LISTEN_FDS_FIRST + (int)i;

		if (fcntl(fd, F_SETFD, FD_CLOEXEC) < 0)
			break; /* there are fewer than was said */
		if (inherited_add(&systemd->sockets, fd))
			continue;
		log_warn("ignoring a socket from the socket unit: it is not a ListenStream= "
			 "socket, or there are too many sockets",
			 LOG_INT("descriptor", fd), LOG_INT("at-most", INHERITED_SOCKETS_MAX));
		close(fd);
	}
}

void systemd_keep_sockets(struct systemd *systemd)
{
	struct inherited_sockets *sockets = &systemd->sockets;

	systemd->has_kept_sockets = sockets->count == systemd->given_count;
	while (systemd->has_kept_sockets && sockets->count)
		fcntl(sockets->fds[--sockets->count], F_SETFD, 0);
}

/* --- life ------------------------------------------------------------------------------------- */

void systemd_init(struct systemd *systemd)
{
	static const char *const variables[] = {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID",
						"LISTEN_FDS",	 "LISTEN_PID",	  "LISTEN_FDNAMES"};

	*systemd = (struct systemd){.fd = -1};
	open_notify(systemd);
	take_sockets(systemd);
	for (size_t i = 0; i < sizeof(variables) / sizeof(*variables); i++)
		unsetenv(variables[i]);
}

void systemd_fini(struct systemd *systemd)
{
	inherited_fini(&systemd->sockets);
	if (systemd->fd >= 0)
		close(systemd->fd);
	systemd->fd = -1;
}
