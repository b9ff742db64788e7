/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/kube_look.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"

#include <stdlib.h>

#define EVERY_MS 600000

static void read_them(void *context)
{
	kube_certificates_read("", context);
}

static void start(struct kube_look *look)
{
	look->work = calloc(1, sizeof(*look->work));
	if (!look->work || aside_new(read_them, look->work, &look->aside)) {
		free(look->work);
		look->work = NULL;
		return;
	}
	aside_run(look->aside, 0);
}

/* False: it reads still, and what it touches stays. */
static bool stop(struct kube_look *look)
{
	if (!aside_free(look->aside))
		return false;
	free(look->work);
	look->work = NULL;
	look->aside = NULL;
	return true;
}

static void tell(struct kube_look *look, const struct kube_certificates *certificates)
{
	const struct kube_certificate *first = &certificates->soonest[0];
	int64_t now_s = clock_system.wall_ms(clock_system.context) / MS_PER_SECOND;
	bool is_soon = kube_certificates_soon(certificates, now_s) > 0;

	if (is_soon && !look->was_soon)
		log_warn("Kubernetes control plane certificates on this machine expire soon",
			 LOG_STRING("first", first->path),
			 LOG_INT("days", (first->expiry_s - now_s) / 86400),
			 LOG_STRING("do", kube_certificate_mend(first)));
	look->was_soon = is_soon;
	if (certificates->unreadable[0] && !look->is_told)
		log_info("cannot monitor Kubernetes control plane certificates that this user "
			 "cannot read; run `kedge doctor` as root to check them",
			 LOG_STRING("path", certificates->unreadable));
	look->is_told |= certificates->unreadable[0] != 0;
}

void kube_look_tick(struct kube_look *look, struct kube_certificates *certificates)
{
	int64_t now_ms = clock_now_ns(&clock_system) / NS_PER_MS;

	if (look->aside && aside_is_done(look->aside)) {
		*certificates = *look->work;
		stop(look);
		tell(look, certificates);
	}
	if (look->aside || now_ms < look->due_ms)
		return;
	look->due_ms = now_ms + EVERY_MS;
	start(look);
}

void kube_look_fini(struct kube_look *look)
{
	if (look->aside)
		stop(look); /* else it hangs, and ends with the process */
}
