/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/live_sum.h"

#include "shim/store/db/conn.h"

/* The finalizer of SplitMix64.  It is part of the stored format. */
static uint64_t hash_row(int64_t number)
{
	uint64_t hash = (uint64_t)number;

	hash = (hash ^ hash >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	hash = (hash ^ hash >> 27) * UINT64_C(0x94d049bb133111eb);
	return hash ^ hash >> 31;
}

uint64_t live_sum_of_key(const struct index_pair *pair)
{
	if (!pair_is_live(pair))
		return 0;
	if (pair->newest.row == pair->visible.row)
		return hash_row(pair->visible.row);
	return hash_row(pair->visible.row) + hash_row(pair->newest.row);
}

static bool add_key(void *context, struct bytes key, const struct index_pair *pair)
{
	(void)key;
	*(uint64_t *)context += live_sum_of_key(pair);
	return true;
}

uint64_t live_sum_of_index(const struct index *index, int64_t revision)
{
	uint64_t value = 0;

	index_scan_pairs(index, bytes_of(NULL, 0), BYTES_LITERAL("\0"), revision, add_key, &value);
	return value;
}

bool live_sum_fits(struct live_sum sum, const struct index *index)
{
	return !sum.revision || live_sum_of_index(index, sum.revision) == sum.value;
}

enum err live_sum_read(struct conn *conn, struct live_sum *ret_sum)
{
	int64_t revision = 0, value = 0, compacted = 0;
	enum err e = conn_setting_get(conn, SETTING_LIVE_REVISION, 0, &revision);

	if (!e)
		e = conn_setting_get(conn, SETTING_LIVE_SUM, 0, &value);
	if (!e)
		e = conn_setting_get(conn, SETTING_COMPACTED, 0, &compacted);
	if (e)
		return e;
	if (revision < compacted || revision > REV_MAIN_MAX)
		revision = 0;
	*ret_sum = (struct live_sum){revision, (uint64_t)value};
	return ERR_OK;
}

enum err live_sum_write(struct conn *conn, struct live_sum sum)
{
	enum err e = conn_setting_set(conn, SETTING_HEAD, sum.revision);

	if (!e)
		e = conn_setting_set(conn, SETTING_LIVE_REVISION, sum.revision);
	return e ? e : conn_setting_set(conn, SETTING_LIVE_SUM, (int64_t)sum.value);
}
