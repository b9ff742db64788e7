/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/advice.h"

#include "shim/base/slice.h"

#include <stdio.h>

static bool needs_site(struct bytes command)
{
	static const char *const names[] = {"conflicts", "pending", "diff", "pause", "resume"};

	if (!slice_skip(&command, "kedge ") || memmem(command.data, command.size, "--site", 6))
		return false;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (slice_is(slice_until(command, ' '), names[i]))
			return true;
	return false;
}

const char *advice_for_site(const char *text, const char *site, char room[ADVICE_BYTES])
{
	size_t used = 0;

	if (!text || !site || !site[0] || !strcmp(site, "hub") ||
	    site[strspn(site, "abcdefghijklmnopqrstuvwxyz0123456789-.")])
		return text;
	for (const char *at = text; used < ADVICE_BYTES; at++) {
		size_t size = strcspn(at, "`");
		bool adds = at > text && at[size] && needs_site(bytes_of(at, size));

		used += (size_t)snprintf(room + used, ADVICE_BYTES - used, "%.*s%s%s%.1s",
					 (int)size, at, adds ? " --site " : "", adds ? site : "",
					 at + size);
		at += size;
		if (!*at)
			break;
	}
	return used < ADVICE_BYTES ? room : text;
}
