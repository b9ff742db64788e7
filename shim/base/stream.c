/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/stream.h"

#include <errno.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define DRAIN_POLL_MS 10 /* poll() has no event for an empty pipe */

static bool may_retry(int fd, short events)
{
	struct pollfd wanted = {.fd = fd, .events = events};

	return errno == EINTR || (errno == EAGAIN && (poll(&wanted, 1, -1) >= 0 || errno == EINTR));
}

ssize_t stream_read(int fd, void *to, size_t to_bytes)
{
	ssize_t size;

	do
		size = read(fd, to, to_bytes);
	while (size < 0 && may_retry(fd, POLLIN));
	return size;
}

bool stream_write(int fd, struct bytes data)
{
	while (data.size) {
		ssize_t size = write(fd, data.data, data.size);

		if (size < 0 && !may_retry(fd, POLLOUT))
			return false;
		if (size > 0)
			data = bytes_of(data.data + size, data.size - (size_t)size);
	}
	return true;
}

/* A write succeeds as soon as the data is in the pipe's buffer, even if nobody ever reads it. */
static bool drain(int fd)
{
	struct pollfd closed = {.fd = fd};
	int unread = 0;

	while (!ioctl(fd, FIONREAD, &unread) && unread) {
		if (closed.revents) {
			errno = EPIPE;
			return false;
		}
		(void)poll(&closed, 1, DRAIN_POLL_MS);
	}
	return true;
}

bool stream_finish(int fd)
{
	struct stat status;

	if (fstat(fd, &status))
		return false;
	if (S_ISFIFO(status.st_mode))
		return drain(fd);
	return !S_ISREG(status.st_mode) || !fsync(fd) || errno == EINVAL;
}
