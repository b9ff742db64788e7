/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/timeout_extender.h"

#include "shim/base/list.h"
#include "shim/base/pulse.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#define CHECK_MS 500
#define EXTENSION_US 120000000 /* as long as the unit's WatchdogSec */

/* The kernel's count also covers files that are not accessed through SQLite. */
static int64_t count_blocks(void)
{
	struct rusage usage;

	return getrusage(RUSAGE_SELF, &usage) ? 0 : (int64_t)usage.ru_inblock + usage.ru_oublock;
}

static void tick(struct ticker *ticker)
{
	struct timeout_extender *extender = container_of(ticker, struct timeout_extender, ticker);
	int64_t before = extender->blocks;

	extender->blocks = count_blocks();
	if (extender->blocks != before || pulse_uses_disk(NULL, 2 * CHECK_MS))
		systemd_notify(&extender->systemd, "%sEXTEND_TIMEOUT_USEC=%d",
			       extender->systemd.watchdog_ns ? "WATCHDOG=1\n" : "", EXTENSION_US);
}

void timeout_extender_start(struct timeout_extender *extender, const struct systemd *systemd)
{
	if (extender->ticker.is_started || systemd->fd < 0)
		return;
	*extender = (struct timeout_extender){
		.ticker = {.name = "kedge-extend", .tick = tick, .period_ms = CHECK_MS},
		.systemd = {.fd = fcntl(systemd->fd, F_DUPFD_CLOEXEC, 0),
			    .address = systemd->address,
			    .address_size = systemd->address_size,
			    .watchdog_ns = systemd->watchdog_ns},
		.blocks = count_blocks(),
	};
	if (extender->systemd.fd >= 0 && ticker_start(&extender->ticker))
		close(extender->systemd.fd);
}

void timeout_extender_stop(struct timeout_extender *extender)
{
	if (!extender->ticker.is_started)
		return;
	ticker_stop(&extender->ticker);
	close(extender->systemd.fd);
}
