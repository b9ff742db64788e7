/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/repair/rebuild.h"

#include "shim/base/disk_space.h"
#include "shim/base/loss_note.h"
#include "shim/base/small_file.h"
#include "shim/repair/install.h"
#include "shim/repair/repair_log.h"
#include "shim/repair/row_plan.h"
#include "shim/repair/small_copy.h"
#include "shim/store/db/wal.h"
#include "shim/store/files/adopt.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/new_data.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/files/seen.h"
#include "shim/store/wait_mark.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#define SQLITE_MAGIC "SQLite format 3"
#define READER_WAIT_S 60
#define SPARE_BYTES ((int64_t)MIB) /* for the small files, and the first commits afterwards */

struct rebuild {
	struct row_plan plan;
	char db_path[PATH_MAX];
	char *findings; /* collected for the kept directory if the caller does not print them */
	size_t findings_size;
	char *problem;
	bool has_stub; /* db_path was missing, and the stub in its place must be removed */
};

/* The worst comes first. */
static const struct {
	enum rebuild_loss loss;
	const char *text;
} loss_texts[] = {
	{LOSS_ROWS, "rows are destroyed, so keys may be missing, outdated, or back after a delete"},
	{LOSS_RECORDS, "state records are destroyed, which hold the users and the state of sync"},
	{LOSS_OUTDATED, "recent commits are destroyed, so changes may be missing"},
	{LOSS_TAIL, "the newest writes are missing"},
	{LOSS_GIVEN_UP, "keys whose values were lost are given up"},
	{LOSS_VALUES, "the values of some keys are lost"},
	{LOSS_SETTINGS, "the settings are destroyed, so the store has new IDs and revisions"},
	{LOSS_LEASES, "leases are destroyed, so their keys get a TTL of one hour"},
	{0},
};

bool rebuild_may_lack(const struct rebuild *rebuild, struct bytes prefix)
{
	return small_copy_may_lack(rebuild->plan.own, prefix);
}

/* --- limits ----------------------------------------------------------------------------------- */

static enum err check_space(const char *data_dir, int64_t used_bytes, char *problem)
{
	struct disk_space disk = disk_space_of(data_dir);
	int64_t lacking =
		used_bytes + SPARE_BYTES - install_spare_bytes(data_dir) - disk.free_bytes;

	if (disk.is_read_only)
		return problem_say(problem, ERR_READ_ONLY,
				   "the file system is read-only. Check `dmesg` for the cause");
	if (lacking <= 0)
		return ERR_OK;
	return problem_say(problem, ERR_NO_SPACE,
			   "the disk has no space for a second copy of the database. Free %lld MiB",
			   (long long)lacking / (long long)MIB + 1);
}

enum err rebuild_check_possible(const char *data_dir, int64_t used_bytes,
				char problem[PROBLEM_BYTES])
{
	if (repair_log_count(data_dir, 1) < REPAIRS_PER_DAY_MAX)
		return check_space(data_dir, used_bytes, problem);
	return problem_say(problem, ERR_DAMAGED,
			   "the database was repaired %d times within a day. Replace the disk. To "
			   "repair it once more, stop the server and run `kedge repair`",
			   REPAIRS_PER_DAY_MAX);
}

/* When another process closes the old file, SQLite could delete the WAL of the new one. */
static enum err wait_for_readers(const struct rebuild *rebuild)
{
	const struct rebuild_options *options = rebuild->plan.options;

	for (int waited_s = 0; wal_is_in_use(rebuild->db_path); waited_s++) {
		if (!options->is_automatic || waited_s == READER_WAIT_S)
			return problem_say(
				rebuild->problem, ERR_LOCKED,
				"another process is reading the database, so nothing was "
				"changed. Wait for the running snapshot, check or export to "
				"finish");
		sleep(1);
	}
	return ERR_OK;
}

static enum keeping keeping_of(const struct row_plan *plan)
{
	if (!plan->options->is_automatic)
		return KEEP_MANUAL;
	return plan->newly_lost || plan->outcome->losses & ~LOSS_VALUES ? KEEP_LOSSY : KEEP_LATEST;
}

static enum err check_allowed(const struct row_plan *plan, char *problem)
{
	const struct rebuild_options *options = plan->options;
	int64_t used_bytes = plan->own->small->used_pages * DB_PAGE_BYTES;

	for (size_t i = 0; loss_texts[i].loss; i++)
		if (plan->outcome->losses & ~options->accepted & loss_texts[i].loss)
			return problem_say(
				problem, ERR_DAMAGED,
				"%s. Nothing was changed. To continue with all data that is "
				"intact, run `kedge repair --accept-loss`. To return to a "
				"backup instead, run `kedge snapshot restore FILE --replace`",
				loss_texts[i].text);
	if (!options->is_automatic)
		return check_space(options->data_dir, used_bytes, problem);
	if (!options->is_confirmed && !plan->own->is_damaged && !plan->report->rows_repaired &&
	    !plan->outcome->dropped_rows && !(plan->outcome->losses & LOSS_GIVEN_UP))
		return problem_say(problem, ERR_DAMAGED, "a repair would not change the database");
	return rebuild_check_possible(options->data_dir, used_bytes, problem);
}

/* --- planning --------------------------------------------------------------------------------- */

/* The database of another program or a newer release would look destroyed. */
static enum err check_format(const struct rebuild *rebuild)
{
	enum { VERSION_OFFSET = 60, APPLICATION_OFFSET = 68, RESERVED_OFFSET = 20 };
	uint8_t page[DB_PAGE_BYTES];
	bool is_intact =
		image_read(rebuild->plan.own->image, IMAGE_NEWEST, 1, page) != QUALITY_DAMAGED;
	bool is_foreign = !page[RESERVED_OFFSET] && !rebuild->plan.own->cluster_id &&
			  !rebuild->plan.own->log->count;

	if (memcmp(page, SQLITE_MAGIC, sizeof(SQLITE_MAGIC)) != 0)
		return ERR_OK;
	/* Until its first checkpoint, the file has one page with a checksum, but no schema. */
	if (is_intact && !btree_link(page + APPLICATION_OFFSET) &&
	    image_page_count(rebuild->plan.own->image, IMAGE_NEWEST) == 1)
		return ERR_OK;
	if (is_intact ? btree_link(page + APPLICATION_OFFSET) != SCHEMA_APPLICATION_ID ||
				btree_link(page + VERSION_OFFSET) > SCHEMA_VERSION_UNFINISHED
		      : is_foreign)
		return problem_say(
			rebuild->problem, ERR_DAMAGED,
			"a newer kedge or another program has written %s, so this version "
			"cannot repair it. Run `kedge snapshot restore FILE --replace`",
			rebuild->db_path);
	return ERR_OK;
}

static bool has_served(const char *data_dir)
{
	char seen[PATH_MAX];

	snprintf(seen, sizeof(seen), "%s/" SEEN_NAME, data_dir);
	return !access(seen, W_OK);
}

static enum err make_plan(struct rebuild *rebuild)
{
	struct row_plan *plan = &rebuild->plan;
	struct rebuild_outcome *outcome = plan->outcome;
	struct remains *own = plan->own;
	struct seen seen = {.fd = -1};
	enum err e;

	if (has_served(plan->options->data_dir))
		seen_open(&seen, plan->options->data_dir);
	plan->seen_revision = seen.revision;
	plan->seen_cluster_id = seen.cluster_id;
	seen_close(&seen);
	if (!own->cluster_id)
		own->cluster_id = plan->seen_cluster_id;
	own->head = MAX(own->head, plan->options->known_head);
	e = row_plan_make(plan, rebuild->problem);
	outcome->losses |= own->losses;
	outcome->head = own->head;
	outcome->swept = own->sweeping;
	outcome->corrected_pages =
		own->small->corrected_pages + image_facts(own->image).corrected_frames;
	if (!outcome->lost_from && own->losses & (LOSS_TAIL | LOSS_OUTDATED))
		outcome->lost_from = own->head + 1;
	for (size_t i = 0; loss_texts[i].loss; i++)
		if (own->losses & loss_texts[i].loss)
			check_found(plan->report, "%s", loss_texts[i].text);
	return e;
}

/* --- writing ---------------------------------------------------------------------------------- */

static enum err write_database(struct rebuild *rebuild, struct fresh_file *target)
{
	struct row_plan *plan = &rebuild->plan;
	const struct rebuild_options *options = plan->options;
	struct store_identity identity;
	int64_t seen = MAX(plan->seen_revision, options->peer_head), next_head = 0;
	char path[PATH_MAX];
	enum err e = schema_identity_new(&identity);

	snprintf(path, sizeof(path), "%s/" INSTALL_NEW_NAME, options->data_dir);
	if (!e && plan->outcome->losses & ~LOSSES_IN_PLACE)
		e = new_data_head(MAX(plan->own->head, seen), 0, &next_head, rebuild->problem);
	if (!e)
		e = fresh_open(target, path, &identity);
	if (!e)
		e = row_plan_write(plan, &target->conn);
	if (!e)
		e = small_copy(plan->own, plan->outcome->losses, next_head, &target->conn);
	return e;
}

/* The note precedes the replacement, so that no crash can leave a loss unreported. */
static enum err replace(struct rebuild *rebuild)
{
	const struct row_plan *plan = &rebuild->plan;
	const char *data_dir = plan->options->data_dir;
	char line[PROBLEM_BYTES];
	enum err e;

	assert(!plan->options->is_dry_run);
	if (plan->report->out)
		fflush(plan->report->out);
	/* Without the stub, the next start would remove the WAL, which gets a second link now. */
	rebuild->has_stub = false;
	e = install_keep(data_dir, keeping_of(plan),
			 bytes_of(rebuild->findings, rebuild->findings_size), plan->outcome->kept,
			 rebuild->problem);
	for (size_t i = 0; loss_texts[i].loss && !e; i++) {
		if (!(plan->outcome->losses & ~LOSS_VALUES & loss_texts[i].loss))
			continue;
		snprintf(line, sizeof(line),
			 plan->outcome->was_missing
				 ? STORE_DB_NAME
				 " was missing or empty: %s. What was left is next to %.64s"
				 : "a repair found that %s. The damaged database is %.64s",
			 loss_texts[i].text, plan->outcome->kept + strlen(data_dir) + 1);
		loss_note_add(data_dir, line);
	}
	if (!e && plan->options->hand_over && !plan->options->hand_over(plan->options->owner))
		e = problem_say(rebuild->problem, ERR_STORAGE,
				"the server could not use the new files");
	if (!e)
		e = install_replace(data_dir, rebuild->problem);
	if (!e && keeping_of(plan) == KEEP_LOSSY)
		install_remove_oldest(data_dir);
	if (!e && keeping_of(plan) == KEEP_LATEST && install_free_reserve(data_dir))
		plan->outcome->kept[0] = 0;
	return e;
}

/* A refusal by `finish` is the caller's decision, and does not count as a repair. */
static enum err carry_out(struct rebuild *rebuild)
{
	const struct rebuild_options *options = rebuild->plan.options;
	bool is_counted = options->is_automatic && !options->is_dry_run;
	struct fresh_file target = {0};
	enum err e = ERR_OK;

	if (!options->is_dry_run)
		install_remove_spare(options->data_dir);
	if (is_counted)
		e = rebuild->plan.outcome->was_missing
			    ? repair_log_add_missing(options->data_dir, rebuild->problem)
			    : repair_log_add(options->data_dir, rebuild->problem);
	if (!e)
		e = write_database(rebuild, &target);
	if (!e && options->finish) {
		e = options->finish(options->context, rebuild, &target.conn, rebuild->plan.outcome,
				    rebuild->problem);
		if (e == ERR_DAMAGED && is_counted)
			repair_log_take_back(options->data_dir);
	}
	if (!e)
		e = wait_for_readers(rebuild);
	if (!e && !options->is_dry_run)
		e = fresh_finish(&target);
	fresh_fini(&target);
	return e || options->is_dry_run ? e : replace(rebuild);
}

/* The database is missing from a directory that had one.  Its WAL may still hold rows. */
static bool is_lost(const struct rebuild *rebuild)
{
	return access(rebuild->db_path, F_OK) && errno == ENOENT &&
	       has_served(rebuild->plan.options->data_dir);
}

static bool is_stub(const char *path)
{
	char text[sizeof(REBUILD_STUB) + 1];

	return small_file_read(path, text, sizeof(text)) > 0 && !strcmp(text, REBUILD_STUB);
}

/* Pages that another SQLite program wrote have no checksums, so they would look destroyed.  A
 * server has tried to adopt them at its start.  A file with another page layout is read from a
 * converted copy, so that it stays unchanged if the repair is refused. */
static enum err open_remains(struct rebuild *rebuild)
{
	enum adoption_need need = ADOPT_NOTHING;
	char copy_path[PATH_MAX + sizeof(FRESH_PART)];
	bool may_be_foreign = !rebuild->plan.options->is_automatic && !rebuild->has_stub &&
			      !wal_check(rebuild->db_path, rebuild->problem);
	enum err e = ERR_OK;

	rebuild->problem[0] = 0;
	snprintf(copy_path, sizeof(copy_path), "%s" FRESH_PART, rebuild->db_path);
	if (may_be_foreign)
		e = adopt_into_copy(rebuild->db_path, &need, copy_path, rebuild->problem);
	if (!e)
		e = remains_open(need == ADOPT_LAYOUT ? copy_path : rebuild->db_path,
				 need == ADOPT_CHECKSUMS, &rebuild->plan.own);
	if (need == ADOPT_LAYOUT)
		unlink(copy_path);
	if (!e && !need)
		remains_check_structure(rebuild->plan.own, rebuild->db_path);
	return e || need == ADOPT_LAYOUT ? e : check_format(rebuild);
}

/* The copy that the server saved at its last stop has more than a repair could recover. */
static enum err use_saved_copy(const struct rebuild_options *options, char *problem)
{
	if ((options->is_dry_run || !options->is_automatic) && saved_db_is_due(options->data_dir))
		return problem_say(
			problem, ERR_MALFORMED,
			STORE_DB_NAME
			" is missing, but the server saved it at its last "
			"stop. Nothing was changed. Start the server, which uses that copy");
	return options->is_dry_run ? ERR_OK : saved_db_put_back(options->data_dir, problem);
}

static enum err run(struct rebuild *rebuild)
{
	struct row_plan *plan = &rebuild->plan;
	const struct rebuild_options *options = plan->options;
	enum err e = ERR_OK;

	if (install_was_interrupted(options->data_dir)) {
		if (options->is_dry_run)
			return problem_say(
				rebuild->problem, ERR_DAMAGED,
				"an earlier repair was interrupted while it replaced the "
				"database. Nothing was changed. To complete that repair, "
				"start the server, or leave out --dry-run");
		e = install_replace(options->data_dir, rebuild->problem);
		if (e || options->is_automatic)
			return e;
	}
	rebuild->has_stub = is_lost(rebuild);
	if (rebuild->has_stub &&
	    !small_file_replace(rebuild->db_path, BYTES_LITERAL(REBUILD_STUB), 0600))
		return problem_say(rebuild->problem, ERR_STORAGE, "cannot create %s",
				   rebuild->db_path);
	plan->outcome->was_missing = is_stub(rebuild->db_path);
	e = wait_for_readers(rebuild);
	if (!e)
		e = open_remains(rebuild);
	if (!e)
		e = make_plan(rebuild);
	if (!e)
		e = check_allowed(plan, rebuild->problem);
	return e ? e : carry_out(rebuild);
}

enum err rebuild_database(const struct rebuild_options *options, struct check_report *report,
			  struct rebuild_outcome *ret_outcome, char problem[PROBLEM_BYTES])
{
	struct rebuild rebuild = {
		.plan = {.options = options, .report = report, .outcome = ret_outcome},
		.problem = problem};
	FILE *given_out = report->out;
	int lock_fd = -1;
	enum err e;

	conn_configure_library();
	*ret_outcome = (struct rebuild_outcome){0};
	problem[0] = 0;
	snprintf(rebuild.db_path, PATH_MAX, "%s/" STORE_DB_NAME, options->data_dir);
	if (access(rebuild.db_path, R_OK | W_OK) && !install_was_interrupted(options->data_dir) &&
	    !is_lost(&rebuild))
		return problem_say(problem, ERR_STORAGE,
				   "cannot open %s for reading and writing. Pass the --data-dir "
				   "that `kedge serve` uses",
				   rebuild.db_path);
	if (!given_out)
		report->out = open_memstream(&rebuild.findings, &rebuild.findings_size);
	e = datadir_lock(options->data_dir, &lock_fd, problem);
	if (!e)
		e = use_saved_copy(options, problem);
	if (!e)
		e = run(&rebuild);
	if (e && !problem[0])
		problem_say(problem, e, "%s", e == ERR_NO_SPACE ? "the disk is full" : err_text(e));
	row_plan_fini(&rebuild.plan);
	remains_close(rebuild.plan.own);
	if (rebuild.has_stub)
		unlink(rebuild.db_path);
	datadir_unlock(lock_fd);
	if (!given_out && report->out)
		fclose(report->out);
	report->out = given_out;
	free(rebuild.findings);
	return e;
}
