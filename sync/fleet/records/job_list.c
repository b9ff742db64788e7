/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/job_list.h"

#include <stdlib.h>

bool job_list_has(const struct job_list *list, uint32_t id)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (list->ids[i] == id)
			return true;
	return false;
}

bool job_list_add(struct job_list *list, uint32_t id)
{
	if (job_list_has(list, id))
		return true;
	if (list->count == JOB_LIST_MAX)
		return false;
	list->ids[list->count++] = id;
	return true;
}

void job_list_remove(struct job_list *list, uint32_t id)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < list->count; i++)
		if (list->ids[i] != id)
			list->ids[kept++] = list->ids[i];
	list->count = kept;
}

struct job_list job_list_read(struct workspace *work, struct bytes text)
{
	struct job_list list = {0};
	char *end;

	for (const char *at = (const char *)WORKSPACE_JOIN(work, text).data;; at = end) {
		uint32_t id = (uint32_t)strtoul(at, &end, 16);

		if (end == at || !job_list_add(&list, id))
			return list;
	}
}

struct bytes job_list_write(struct workspace *work, const struct job_list *list)
{
	struct bytes text = BYTES_LITERAL("");

	for (uint32_t i = 0; i < list->count; i++)
		text = workspace_format(work, "%.*s%s%08x", BYTES_ARGS(text), i ? " " : "",
					list->ids[i]);
	return text;
}
