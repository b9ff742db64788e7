/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/files/set_back.h"

#include "shim/base/log.h"
#include "shim/store/files/new_data.h"
#include "shim/store/read/pin.h"
#include "shim/store/vfs/private_index.h"

/* Another cluster's database may stand here when its history begins where nobody has been: that is
 * how one is restored.  Who has seen an empty store only has nothing to forget. */
static const char *find_loss(const struct seen *seen, const struct schema_numbers *numbers,
			     int64_t newest)
{
	if (seen->revision <= 1)
		return NULL;
	if (seen->cluster_id == numbers->identity.cluster_id)
		return newest >= seen->revision
			       ? NULL
			       : "the database is older than the revision that clients have seen: "
				 "its WAL was removed, or it was replaced with an older copy. The "
				 "newer writes are missing";
	if (numbers->compacted > seen->revision + 1)
		return NULL;
	return newest <= 1 ? "the database that clients used is missing, so kedge starts with an "
			     "empty one. If its disk is not mounted or the file was moved, stop "
			     "kedge, put the database back, and start kedge again"
			   : "the database was replaced with a different one since clients last "
			     "used it";
}

bool set_back_has_loss(const struct seen *seen, int64_t newest,
		       const struct schema_numbers *numbers)
{
	return find_loss(seen, numbers, newest > numbers->head ? newest : numbers->head) != NULL;
}

static enum err write_numbers(struct conn *conn, const struct schema_numbers *numbers)
{
	enum err e =
		conn_setting_set(conn, SETTING_CLUSTER_ID, (int64_t)numbers->identity.cluster_id);

	if (!e)
		e = conn_setting_set(conn, SETTING_MEMBER_ID, (int64_t)numbers->identity.member_id);
	if (!e)
		e = conn_setting_set(conn, SETTING_HEAD, numbers->head);
	if (!e)
		e = conn_setting_set(conn, SETTING_COMPACTED, numbers->compacted);
	if (!e)
		e = conn_setting_set(conn, SETTING_RESTORED, numbers->restored);
	if (!e)
		e = conn_setting_set(conn, SETTING_ROLLBACK, numbers->rolls_back);
	if (!e)
		e = conn_setting_set(conn, SETTING_MOVED, numbers->moved);
	if (!e)
		e = conn_setting_set(conn, SETTING_LIGHT, numbers->light);
	return e;
}

static enum err commit_numbers(struct conn *conn, const struct schema_numbers *numbers)
{
	enum err e = conn_do(conn, STMT_BEGIN);

	if (!e)
		e = write_numbers(conn, numbers);
	if (!e)
		e = conn_do(conn, STMT_COMMIT);
	if (e && conn_in_transaction(conn))
		conn_do(conn, STMT_ROLLBACK);
	return e;
}

/* The term goes on: it counts starts. */
static enum err move_on(struct conn *conn, int64_t newest, int64_t to,
			struct schema_numbers *numbers)
{
	struct schema_numbers moved = *numbers;
	enum err e = schema_identity_new(&moved.identity);

	if (e)
		return e;
	moved.identity.term = numbers->identity.term;
	moved.head = moved.compacted = moved.moved = to;
	moved.restored = newest > 1 ? newest : 0;
	moved.rolls_back = 0; /* what an earlier restore was to undo is undone, or lost */
	moved.light = 0;
	e = commit_numbers(conn, &moved);
	if (!e)
		*numbers = moved;
	return e;
}

/* The light side was not closed.  Only clients of this store have seen what is gone, so to all
 * others it is the store that it was. */
static enum err pass_light(struct conn *conn, int64_t newest, struct schema_numbers *numbers)
{
	struct schema_numbers passed = *numbers;
	enum err e;

	passed.head = passed.compacted = numbers->light;
	passed.light = 0;
	/* If nothing can be written, the next start continues at the same revision. */
	e = private_index_is_on() ? ERR_OK : commit_numbers(conn, &passed);
	if (e)
		return e;
	log_info("deferred writes (light-writes) may have been lost when the server last stopped; "
		 "continuing at a higher revision, so clients will relist",
		 LOG_INT("revision", newest), LOG_INT("goes-on-at", passed.head));
	*numbers = passed;
	return ERR_OK;
}

enum err set_back_mend(struct conn *conn, struct seen *seen, int64_t newest,
		       struct schema_numbers *numbers, char problem[STORE_PROBLEM_BYTES])
{
	const char *loss;
	int64_t to = 0;
	enum err e;

	if (newest < numbers->head)
		newest = numbers->head;
	loss = seen->loss = find_loss(seen, numbers, newest);
	if (loss) {
		e = new_data_head(newest > seen->revision ? newest : seen->revision, 0, &to,
				  problem);
		if (e)
			return e;
		e = move_on(conn, newest, to, numbers);
		if (e)
			return problem_say(
				problem, e,
				"cannot advance the revision of a database that is older than what "
				"clients have seen: %s. See the log for details",
				err_text(e));
		log_warn(loss, LOG_INT("revision", newest),
			 LOG_INT("revision-seen", seen->revision), LOG_INT("goes-on-at", to));
	}
	if (!to && numbers->light > newest) {
		to = numbers->light;
		e = pass_light(conn, newest, numbers);
		if (e)
			return problem_say(
				problem, e,
				"cannot advance the revision: %s. See the log for details",
				err_text(e));
	}
	if (private_index_is_on()) /* The database may lack the new head. */
		seen_close(seen);
	seen_set(seen, numbers->identity.cluster_id, to ? to : newest);
	return ERR_OK;
}
