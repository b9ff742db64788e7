/* SPDX-License-Identifier: Apache-2.0 */
/* admission_problem.c - why a site that has webhooks cannot try the hub's changes. */
#include "shim/base/slice.h"
#include "shim/base/thresholds.h"
#include "shim/base/time_text.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/trial/admitted.h"
#include "sync/core/engine/trial/webhooks.h"
#include "sync/service/api_access.h"
#include "sync/service/internal.h"

static bool has_webhooks(const struct sync_daemon *daemon, struct engine *engine)
{
	struct bytes parts[] = {rules_registry(daemon->rules), BYTES_LITERAL(VALIDATING_WEBHOOKS),
				BYTES_LITERAL("/")};
	struct bytes from, end;
	struct arena arena;
	int64_t count = 0;
	bool ok;

	arena_init(&arena, MIB);
	ok = slice_join(&arena, parts, 3, &from);
	parts[2] = BYTES_LITERAL("0");
	ok = ok && slice_join(&arena, parts, 3, &end) &&
	     !space_count(engine_own_reader(engine), from, end, &arena, &count);
	arena_fini(&arena);
	return ok && count;
}

bool api_access_lacks_control_plane(void *context)
{
	const struct sync_service *service =
		service_of(((struct sync_site *)context)->config.context);

	return service->access.has_credential && service->api.lacks_ca && !service->api.current.key;
}

void api_access_add_problem(struct sync_daemon *daemon, struct problems *problems)
{
	struct sync_service *service = service_of(daemon);
	struct daemon_site *site = daemon->is_hub ? NULL : daemon_only_site(daemon);
	struct problem problem = problem_of(PROBLEM_ADMISSION_INCOMPLETE, NULL);
	const char *why;

	if (!site || !site->site->is_ready || api_access_state(daemon, &why) != API_ABSENT ||
	    admitted_awaits_control_plane(site->site->engine) ||
	    !has_webhooks(daemon, site->site->engine))
		return;
	if (!service->access.has_credential ||
	    daemon_now_ms() - service->api.ready_ms < THRESHOLD_CREDENTIAL_S * MS_PER_SECOND)
		problem.severity = SEVERITY_INFO;
	problems_report(
		problems, problem,
		"The hub's changes bypass the site's webhooks, and its Pods need approval. %s",
		why);
}
