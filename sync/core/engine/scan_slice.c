/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/scan_slice.h"

#include "sync/core/engine/internal.h"

struct scan_slice scan_slice_begin(struct engine *engine)
{
	return (struct scan_slice){.engine = engine, .began_ms = engine_now(engine)};
}

static bool is_over(const struct scan_slice *slice)
{
	size_t reads_max = slice->engine->config.slice_reads;

	return (reads_max && slice->reads >= reads_max) ||
	       engine_now(slice->engine) - slice->began_ms >= SCAN_SLICE_MS;
}

bool scan_slice_allows_read(struct scan_slice *slice)
{
	const struct engine_host *host = &slice->engine->config.host;

	if (!slice->reads || !is_over(slice)) {
		slice->reads++;
		return true;
	}
	if (host->request_slice)
		host->request_slice(host->context);
	return false;
}
