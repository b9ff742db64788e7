/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/orphan_keys.h"

#include "sync/etcd/kv.h"
#include "sync/mirror/key_layout.h"

#include <stdio.h>
#include <stdlib.h>

#define OBJECTS "/registry/"

/* Returns the first site whose objects begin at or after `from`, or NULL. */
static const char *next_site(const struct enrol_site *sites, size_t count, const char *from,
			     char ret_begin[ORPHAN_KEY_BYTES])
{
	const char *name = NULL;

	snprintf(ret_begin, ORPHAN_KEY_BYTES, "/sites0");
	for (size_t i = 0; i < count; i++) {
		char begin[ORPHAN_KEY_BYTES];

		snprintf(begin, sizeof(begin), LAYOUT_VALUES "%s" OBJECTS, sites[i].name);
		if (strcmp(begin, from) < 0 || strcmp(begin, ret_begin) >= 0)
			continue;
		memcpy(ret_begin, begin, sizeof(begin));
		name = sites[i].name;
	}
	return name;
}

enum status orphan_keys_scan(struct orphan_keys *scan, struct etcd_client *client,
			     struct enrol_hub *hub, char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_page page = {.capacity = 0};
	struct enrol_site *sites = NULL;
	char until[ORPHAN_KEY_BYTES];
	struct range_op op = {.limit = 1, .keys_only = true};
	const char *name;
	enum status status;
	size_t count = 0;

	if (enrol_hub_list(hub, &sites, &count))
		return STATUS_OK; /* the next call tries again */
	if (!scan->from[0])
		snprintf(scan->from, sizeof(scan->from), LAYOUT_VALUES);
	name = next_site(sites, count, scan->from, until);
	op.key = bytes_of_string(scan->from);
	op.end = bytes_of_string(until);
	status = etcd_range(client, &op, &page, problem);
	if (status == STATUS_OK && page.result.kv_count) {
		scan->is_found = true;
		snprintf(scan->key, sizeof(scan->key), "%.*s", (int)page.result.kvs[0].key.size,
			 (const char *)page.result.kvs[0].key.data);
	}
	if (status == STATUS_OK && name) { /* '0' is the byte after '/' */
		snprintf(scan->from, sizeof(scan->from), LAYOUT_VALUES "%s/registry0", name);
	} else if (status == STATUS_OK) {
		if (!scan->is_found)
			scan->key[0] = 0;
		scan->from[0] = 0;
		scan->is_found = false;
	}
	etcd_page_fini(&page);
	free(sites);
	return status;
}
