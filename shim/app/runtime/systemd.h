/* SPDX-License-Identifier: Apache-2.0 */
/* systemd.h - the two halves of being a service: what it tells systemd, and the sockets that
 * systemd opened for it.  Both are small protocols that systemd promises to keep.  libsystemd would
 * bring libcap, libgcrypt, liblz4, liblzma and libzstd into the process that holds the data, and
 * Debian has no static one.  The price: what sd_notify learns comes by hand, and notify sockets of
 * kind vsock are not spoken.
 *
 * Without systemd (no NOTIFY_SOCKET, no LISTEN_FDS) everything here does nothing.
 * Ownership: systemd_init() .. systemd_fini().  The variables are removed from the environment, so
 * that no child takes them for its own.
 * Threads: systemd_notify() from any; the rest before there are others.  The main thread waits
 * until systemd has room for READY=1 and its like; others have clients to serve, and lose theirs.
 * Errors: a message that cannot be sent is logged once; nothing else depends on it. */
#ifndef SHIM_APP_RUNTIME_SYSTEMD_H
#define SHIM_APP_RUNTIME_SYSTEMD_H

#include "shim/net/inherit.h"

#include <stdatomic.h>
#include <stdint.h>
#include <sys/un.h>

#define SYSTEMD_MESSAGE_BYTES_MAX 512

struct systemd {
	int fd; /* of the datagram socket; -1: nobody wants to know */
	struct sockaddr_un address;
	socklen_t address_size;
	int64_t watchdog_ns; /* WATCHDOG=1 is due within it; 0: no watchdog */
	struct inherited_sockets sockets;
	size_t given_count; /* of sockets, from LISTEN_FDS */
	bool has_kept_sockets;
	atomic_bool has_failed; /* ... and was logged */
};

void systemd_init(struct systemd *systemd);
void systemd_fini(struct systemd *systemd); /* closes what nobody took */
/* If no socket has been taken, leaves all of them open for execve(), and sets has_kept_sockets. */
void systemd_keep_sockets(struct systemd *systemd);

/* Lines of NAME=VALUE, as sd_notify(3) lists them. */
void systemd_notify(struct systemd *systemd, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* A reload begins; it has ended with the next READY=1. */
void systemd_reloading(struct systemd *systemd);

#endif
