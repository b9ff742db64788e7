/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/wakeup.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

static void on_readable(uv_poll_t *poll, int status, int events)
{
	struct wakeup *wakeup = poll->data;
	eventfd_t count;

	(void)status;
	(void)events;
	/* Reset the counter first, so that a send during the call causes another call. */
	eventfd_read(wakeup->fd, &count);
	wakeup->fn(wakeup);
}

enum err wakeup_open(struct wakeup *wakeup, uv_loop_t *loop, wakeup_fn *fn)
{
	int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	int result = fd < 0 ? -errno : uv_poll_init(loop, &wakeup->poll, fd);

	if (result) {
		if (fd >= 0)
			close(fd);
		return fault(ERR_NOMEM, "cannot create a wake-up handle: %s", uv_strerror(result));
	}
	wakeup->fd = fd;
	wakeup->fn = fn;
	wakeup->poll.data = wakeup;
	uv_poll_start(&wakeup->poll, UV_READABLE, on_readable);
	uv_unref((uv_handle_t *)&wakeup->poll);
	return ERR_OK;
}

void wakeup_send(const struct wakeup *wakeup)
{
	/* The write fails only if the counter is full, and the loop then wakes up anyway. */
	eventfd_write(wakeup->fd, 1);
}

void wakeup_close(struct wakeup *wakeup)
{
	if (!wakeup || !wakeup->fn)
		return;
	uv_close((uv_handle_t *)&wakeup->poll, NULL);
	close(wakeup->fd);
	wakeup->fn = NULL;
}
