/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/slice_request.h"

#include <stdlib.h>

struct slice_request { /* A task cannot be withdrawn from the loop, so it may outlive its site. */
	struct loop_task task;
	struct sync_site *site;
};

static void run_slice(struct loop_task *task)
{
	struct slice_request *request = container_of(task, struct slice_request, task);
	struct sync_site *site = request->site;

	free(request);
	if (!site)
		return;
	site->slice_request = NULL;
	sync_site_stir(site);
	engine_continue(site->engine);
}

void slice_request_post(void *context)
{
	struct sync_site *site = context;

	if (site->slice_request || !site->timer.loop)
		return;
	site->slice_request = malloc(sizeof(*site->slice_request));
	if (!site->slice_request)
		return;
	*site->slice_request = (struct slice_request){.task.fn = run_slice, .site = site};
	loop_later(site->config.loop, &site->slice_request->task);
}

void slice_request_cancel(struct sync_site *site)
{
	if (site->slice_request)
		site->slice_request->site = NULL;
	site->slice_request = NULL;
}
