/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/undo.h"

#include "shim/store/db/conn.h"
#include "shim/store/db/sql.h"
#include "sync/core/engine/resync/asking.h"

void undo_mark(struct sim_site *host)
{
	struct conn conn = {0};
	char path[256];
	enum err e;

	snprintf(path, sizeof path, "%s/" STORE_DB_NAME, sim_disk_path(host->disk));
	e = conn_open(&conn, path, CONN_WRITE, false);
	if (!e)
		e = conn_setting_set(&conn, SETTING_RESTORED, host->now.head);
	if (!e)
		e = conn_setting_set(&conn, SETTING_ROLLBACK, 1);
	conn_close(&conn);
	if (e)
		world_fail(host->world, "host", "a restored disk is not written: %s", err_name(e));
}

void undo_begins(struct sim_site *site)
{
	site->undoes = true;
	world_count(site->world, SEEN_UNDONE);
}

bool undo_is(const struct sim_site *site, unsigned key, const struct log_row *row,
	     const struct reading *reading)
{
	const struct held_key *held = &site->now.held[key];

	if (!site->undoes || site->world->keys[key].is_event || row->tombstone != !held->live)
		return false;
	for (size_t i = 0; i < reading->facts.count; i++)
		if (reading->facts.list[i].write != site->world->oracle.count ||
		    reading->facts.list[i].birth != site->world->oracle.count)
			return false;
	return row->tombstone || bytes_equal(row->value, held->value);
}

void undo_note(struct sim_site *site, unsigned key)
{
	struct oracle *oracle = &site->world->oracle;
	struct known known = site->now.known;

	site->world->keys[key].is_undone = true;
	site_add_stored(site, key, &known);
	oracle_take_all(oracle, oracle->count - 1, &known);
}

void undo_look(struct sim_site *site)
{
	if (!site->engine->rolls_back)
		site->undoes = false;
}
