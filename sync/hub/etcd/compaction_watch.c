/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/compaction_watch.h"

#include "shim/base/limits.h"
#include "sync/etcd/kv.h"
#include "sync/host/dates.h"
#include "sync/mirror/key_layout.h"

/* etcd's periodic compaction runs at least once an hour, and kube-apiserver's more often. */
#define OVERDUE_MS (6 * 3600 * MS_PER_SECOND)
#define OVERDUE_REVISIONS 10000
#define OVERDUE_QUOTA_SHARE 4

/* OUT_OF_RANGE: the revision is compacted, or lies in the future after a restore. */
static enum status read_at(struct etcd_client *client, int64_t revision, int64_t *ret_head,
			   char *problem)
{
	const struct range_op op = {
		.key = BYTES_LITERAL(LAYOUT_VALUES), .revision = revision, .limit = 1};
	struct etcd_page page = {.capacity = 0};
	enum status status = etcd_range(client, &op, &page, problem);

	if (status == STATUS_OK)
		*ret_head = page.result.revision;
	etcd_page_fini(&page);
	return status;
}

static enum status find_oldest(struct etcd_client *client, int64_t *ret_oldest, int64_t *ret_head,
			       char *problem)
{
	enum status status = read_at(client, 0, ret_head, problem);
	int64_t low = 1, high = *ret_head, unused;

	while (status == STATUS_OK && low < high) {
		int64_t middle = low + (high - low) / 2;

		status = read_at(client, middle, &unused, problem);
		if (status == STATUS_OUT_OF_RANGE) {
			low = middle + 1;
			status = STATUS_OK;
		} else {
			high = middle;
		}
	}
	if (status == STATUS_OK)
		*ret_oldest = low;
	return status;
}

enum status compaction_watch_check(struct compaction_watch *watch, struct etcd_client *client,
				   const struct etcd_health *health,
				   char problem[STORE_PROBLEM_BYTES])
{
	int64_t quota_bytes = health->quota_bytes > 0 ? health->quota_bytes : QUOTA_BYTES_DEFAULT;
	int64_t now_ms = daemon_now_ms(), head = 0;
	enum status status = watch->oldest ? read_at(client, watch->oldest, &head, problem)
					   : STATUS_OUT_OF_RANGE;

	if (status == STATUS_OUT_OF_RANGE) {
		*watch = (struct compaction_watch){.since_ms = now_ms,
						   .since_bytes = health->database_bytes};
		return find_oldest(client, &watch->oldest, &watch->since_revision, problem);
	}
	if (status == STATUS_OK)
		watch->is_overdue = health->database_bytes - watch->since_bytes >
					    quota_bytes / OVERDUE_QUOTA_SHARE ||
				    (now_ms - watch->since_ms > OVERDUE_MS &&
				     head - watch->since_revision > OVERDUE_REVISIONS);
	return status;
}
