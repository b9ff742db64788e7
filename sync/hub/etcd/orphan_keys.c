/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/strays.h"

#include "sync/etcd/kv.h"
#include "sync/mirror/place.h"

#include <stdio.h>
#include <stdlib.h>

#define OBJECTS "/registry/"

/* The first site whose objects begin there or later; NULL: none. */
static const char *next_site(const struct enrol_site *sites, size_t count, const char *from,
			     char ret_begin[STRAY_BYTES])
{
	const char *name = NULL;

	snprintf(ret_begin, STRAY_BYTES, "/sites0");
	for (size_t i = 0; i < count; i++) {
		char begin[STRAY_BYTES];

		snprintf(begin, sizeof(begin), PLACE_VALUES "%s" OBJECTS, sites[i].name);
		if (strcmp(begin, from) < 0 || strcmp(begin, ret_begin) >= 0)
			continue;
		memcpy(ret_begin, begin, sizeof(begin));
		name = sites[i].name;
	}
	return name;
}

enum status strays_look(struct strays *strays, struct etcd_client *client, struct enrol_hub *hub,
			char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_page page = {.capacity = 0};
	struct enrol_site *sites = NULL;
	char until[STRAY_BYTES];
	struct range_op op = {.limit = 1, .keys_only = true};
	const char *name;
	enum status status;
	size_t count = 0;

	if (enrol_hub_list(hub, &sites, &count))
		return STATUS_OK; /* the next time, then */
	if (!strays->from[0])
		snprintf(strays->from, sizeof(strays->from), PLACE_VALUES);
	name = next_site(sites, count, strays->from, until);
	op.key = bytes_of_string(strays->from);
	op.end = bytes_of_string(until);
	status = etcd_range(client, &op, &page, problem);
	if (status == STATUS_OK && page.result.kv_count) {
		strays->is_found = true;
		snprintf(strays->key, sizeof(strays->key), "%.*s", (int)page.result.kvs[0].key.size,
			 (const char *)page.result.kvs[0].key.data);
	}
	if (status == STATUS_OK && name) { /* '0' is the byte after '/' */
		snprintf(strays->from, sizeof(strays->from), PLACE_VALUES "%s/registry0", name);
	} else if (status == STATUS_OK) {
		if (!strays->is_found)
			strays->key[0] = 0;
		strays->from[0] = 0;
		strays->is_found = false;
	}
	etcd_page_fini(&page);
	free(sites);
	return status;
}
