/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/usage.h"

#include "shim/store/db/room.h"
#include "shim/store/vfs/pages.h"

/* Below this much free space, the disk is checked after every commit.  Otherwise it is checked at
 * intervals, because other processes use the disk too. */
#define LOW_SPACE_BYTES (8 * FOLD_AT_ONCE_BYTES)
#define CHECK_INTERVAL_NS (10 * NS_PER_MS)

static void check_disk_if_due(struct disk_usage *usage)
{
	int64_t now = clock_now_ns(usage->store->config.clock), room;

	if (now < usage->next_check_ns)
		return;
	room = room_bytes(usage->store, ROOM_FOR_CLIENTS);
	usage->next_check_ns = room < LOW_SPACE_BYTES ? 0 : now + CHECK_INTERVAL_NS;
	atomic_store(&usage->store->room_bytes, room);
	/* The room includes the database's free pages, into which the WAL cannot grow. */
	checkpoint_hurry(usage->checkpoint,
			 room < FOLD_AT_ONCE_BYTES || room < usage->free_pages * DB_PAGE_BYTES);
}

static void publish_size(struct disk_usage *usage, int64_t pages)
{
	atomic_store(&usage->store->file_bytes, pages * DB_PAGE_BYTES);
	atomic_store(&usage->store->in_use_bytes, (pages - usage->free_pages) * DB_PAGE_BYTES);
	check_disk_if_due(usage);
}

void usage_check_disk(struct disk_usage *usage)
{
	usage->next_check_ns = 0;
	check_disk_if_due(usage);
}

enum err usage_count_free_pages(struct disk_usage *usage)
{
	struct conn *conn = usage->conn;

	return conn_number(conn, conn_stmt(conn, STMT_FREE_COUNT), 0, &usage->free_pages);
}

void usage_after_commit(struct disk_usage *usage)
{
	int64_t pages = pages_committed(usage->conn->db);

	if (pages)
		publish_size(usage, pages);
}

enum err usage_measure(struct disk_usage *usage)
{
	struct conn *conn = usage->conn;
	int64_t pages = 0;
	enum err e = conn_number(conn, conn_stmt(conn, STMT_PAGE_COUNT), 0, &pages);

	if (!e)
		e = usage_count_free_pages(usage);
	usage->next_check_ns = 0;
	if (!e)
		publish_size(usage, pages);
	return e;
}
