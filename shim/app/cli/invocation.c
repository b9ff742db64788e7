/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/invocation.h"

#include <stdlib.h>
#include <string.h>

static const struct given_flag *find(const struct invocation *call, const char *flag)
{
	for (size_t i = 0; i < call->flag_count; i++)
		if (!strcmp(call->flags[i].name, flag))
			return &call->flags[i];
	return NULL;
}

bool invocation_has(const struct invocation *call, const char *flag)
{
	return find(call, flag);
}

const char *invocation_text(const struct invocation *call, const char *flag)
{
	const struct given_flag *given = find(call, flag);

	return given ? given->value : NULL;
}

int64_t invocation_number(const struct invocation *call, const char *flag)
{
	const char *text = invocation_text(call, flag);

	return text ? strtoll(text, NULL, 10) : 0;
}

size_t invocation_list(const struct invocation *call, const char *flag, const char **ret_values,
		       size_t count_max)
{
	size_t count = 0;

	for (size_t i = 0; i < call->flag_count && count < count_max; i++)
		if (!strcmp(call->flags[i].name, flag))
			ret_values[count++] = call->flags[i].value;
	return count;
}

void invocation_remove(struct invocation *call, const char *flag)
{
	size_t kept = 0;

	for (size_t i = 0; i < call->flag_count; i++)
		if (strcmp(call->flags[i].name, flag) != 0)
			call->flags[kept++] = call->flags[i];
	call->flag_count = kept;
}
