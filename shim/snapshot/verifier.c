/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/verifier.h"

#include "shim/base/clock.h"
#include "shim/base/limits.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/startup.h"
#include "shim/base/ticker.h"
#include "shim/snapshot/check.h"
#include "shim/snapshot/page_scan.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/set_aside.h"
#include "shim/store/internal.h"
#include "shim/store/replica.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#define STEP_MS 1000 /* with PAGE_SCAN_STEP_BYTES, a pass over 2 GiB takes 35 minutes */
#define IDLE_STEP_MS 2500 /* between passes, the wake-ups are much of an idle server's CPU time */
#define FIRST_SCAN_NS (10 * NS_PER_SECOND) /* a machine may restart more often than it scans */
#define SCAN_PAUSE_NS (24 * 3600 * NS_PER_SECOND)
#define CHECK_PAUSE_MIN_NS (10 * NS_PER_SECOND)
#define CHECK_PAUSE_MAX_NS (3600 * NS_PER_SECOND)
#define CHECK_WAL_BYTES_MAX (64 * MIB) /* half of the size at which writes are refused */
#define FINDING_BYTES 256
#define TRIMMING_BLOCK_BYTES (64 * KIB) /* the smallest block whose release makes glibc trim */

struct verifier {
	struct ticker ticker;
	struct store *store;
	char *data_dir;
	char *wal_path;

	/* These belong to the thread. */
	struct page_scan scan;
	bool is_reading_rows; /* the second half of a pass */
	int64_t next_row, last_revision;
	int64_t scan_due_ns;
	bool has_scan_found_decay, has_scan_asked; /* in the pass that is in progress */
	bool is_decayed;			   /* by the latest pass */
	bool has_check_failed;
	bool has_new_damage; /* the check has found more than placeholders */
	bool is_check_wanted;
	bool was_interrupted;
	int64_t check_due_ns, check_pause_ns;
	uint64_t attempted; /* the newest request for which a check has begun */
	unsigned storage_faults;

	pthread_mutex_t lock; /* guards the following fields */
	struct verifier_state state;
	uint64_t requested;
	unsigned damage_faults; /* those that the latest check has accounted for */
};

static void publish(struct verifier *verifier, uint64_t passed, int64_t scanned_s)
{
	bool is_confirmed = verifier->has_check_failed || verifier->is_decayed;

	if (verifier->state.is_confirmed && !is_confirmed)
		log_info("the database is no longer corrupt");
	pthread_mutex_lock(&verifier->lock);
	verifier->state.is_confirmed = is_confirmed;
	verifier->state.is_repairable = verifier->has_new_damage || verifier->is_decayed;
	verifier->state.passed = MAX(verifier->state.passed, passed);
	if (scanned_s)
		verifier->state.scanned_s = scanned_s;
	pthread_mutex_unlock(&verifier->lock);
}

/* --- the complete check ----------------------------------------------------------------------- */

static int should_stop(void *context)
{
	struct verifier *verifier = context;
	struct stat wal;

	if (atomic_load(&verifier->ticker.is_stopping) ||
	    (!stat(verifier->wal_path, &wal) && wal.st_size > (off_t)CHECK_WAL_BYTES_MAX))
		verifier->was_interrupted = true;
	return verifier->was_interrupted;
}

/* A check builds a second index, and the server would keep up to MALLOC_KEPT_BYTES of it.
 * malloc_trim() does not release the end of a thread's heap.  Only freeing a large block does, and
 * only above the trim threshold. */
static void release_memory(void)
{
	void *volatile block = malloc(TRIMMING_BLOCK_BYTES);

	mallopt(M_TRIM_THRESHOLD, 0);
	free(block);
	mallopt(M_TRIM_THRESHOLD, MALLOC_KEPT_BYTES);
	malloc_trim(0);
}

/* Returns DAMAGED or OK, or another error if the check has no result. */
static enum err run_check(struct verifier *verifier)
{
	char problem[STORE_PROBLEM_BYTES], finding[FINDING_BYTES] = "";
	struct check_report report = {.out = fmemopen(finding, sizeof(finding) - 1, "w"),
				      .should_stop = should_stop,
				      .context = verifier};
	unsigned shortages = fault_count(ERR_NOMEM) + fault_count(ERR_FILES);
	enum err e;

	verifier->was_interrupted = false;
	e = place_check(&verifier->store->place, verifier->store->db_path);
	if (!e)
		e = store_check(verifier->data_dir, &report, problem);
	if (report.out)
		fclose(report.out);
	release_memory();
	if (verifier->was_interrupted ||
	    (e && shortages != fault_count(ERR_NOMEM) + fault_count(ERR_FILES)))
		return ERR_AGAIN;
	verifier->has_new_damage = e == ERR_DAMAGED && report.findings > report.placeholders;
	finding[strcspn(finding, "\n")] = 0;
	if (e == ERR_DAMAGED && !verifier->has_check_failed)
		log_error(
			verifier->has_new_damage
				? "the database is corrupt. Run `kedge status` for the remedy"
				: "the database has lost values. Run `kedge status` for the remedy",
			LOG_STRING("finding", finding), LOG_INT("findings", report.findings));
	return e;
}

/* The pause grows while checks follow each other, so a lasting fault costs little. */
static void plan_next_check(struct verifier *verifier, int64_t began_ns)
{
	bool was_quiet = began_ns > verifier->check_due_ns + verifier->check_pause_ns;

	verifier->check_pause_ns =
		was_quiet ? 0 : MIN(2 * verifier->check_pause_ns, CHECK_PAUSE_MAX_NS);
	verifier->check_pause_ns = MAX(verifier->check_pause_ns, CHECK_PAUSE_MIN_NS);
	verifier->check_due_ns = clock_now_ns(&clock_system) + verifier->check_pause_ns;
}

static void check(struct verifier *verifier, uint64_t request, int64_t now_ns)
{
	unsigned damage_faults = fault_count(ERR_DAMAGED);
	enum err e;

	verifier->attempted = request;
	verifier->storage_faults = fault_count(ERR_STORAGE);
	e = run_check(verifier);
	plan_next_check(verifier, now_ns);
	verifier->is_check_wanted = e != ERR_OK;
	if (e && e != ERR_DAMAGED)
		return;
	verifier->has_check_failed = e == ERR_DAMAGED;
	publish(verifier, e ? 0 : request, 0);
	pthread_mutex_lock(&verifier->lock);
	verifier->damage_faults = damage_faults;
	pthread_mutex_unlock(&verifier->lock);
}

/* --- the scan --------------------------------------------------------------------------------- */

static void end_pass(struct verifier *verifier, int64_t now_ns)
{
	verifier->is_decayed = verifier->has_scan_found_decay;
	verifier->has_scan_found_decay = verifier->has_scan_asked = verifier->is_reading_rows =
		false;
	verifier->next_row = 0;
	verifier->scan_due_ns =
		now_ns + (verifier->is_decayed ? CHECK_PAUSE_MAX_NS : SCAN_PAUSE_NS);
	publish(verifier, 0,
		verifier->is_decayed || verifier->is_check_wanted
			? 0
			: clock_system.wall_ms(clock_system.context) / MS_PER_SECOND);
	startup_give_back(); /* The code of the scan is not needed again until the next pass. */
}

/* After a dropped write, all checksums are right, and only the complete check sees that the pages
 * contradict each other.  A server that is too busy for it tries again with the next pass. */
static void check_after_pass(struct verifier *verifier, int64_t now_ns)
{
	if (verifier->is_check_wanted || verifier->has_scan_asked)
		return;
	check(verifier, verifier->attempted, now_ns);
	verifier->is_check_wanted &= !verifier->was_interrupted;
}

static enum err count_bytes(void *context, const struct row *row)
{
	*(size_t *)context += row->key.size + row->value.size + row->meta.size;
	return ERR_OK;
}

/* A value can be wrong in a page whose checksum is right: the page may have been corrupt in the
 * WAL, or a start may have taken it for another program's write (adopt.h). */
static void read_rows(struct verifier *verifier, int64_t now_ns)
{
	struct store_reader *reader = NULL;
	enum err e = store_reader_new(verifier->store, &reader);
	size_t bytes = 0;

	if (!e)
		e = replica_use_small_cache(reader);
	while (!e && verifier->next_row != INT64_MAX && bytes < PAGE_SCAN_STEP_BYTES)
		e = replica_rows(reader, &verifier->next_row, verifier->last_revision, count_bytes,
				 &bytes);
	store_reader_free(reader);
	verifier->is_check_wanted |= e != ERR_OK;
	if (!e && verifier->next_row != INT64_MAX)
		return;
	check_after_pass(verifier, now_ns);
	end_pass(verifier, now_ns);
}

static void read_pages(struct verifier *verifier, uint64_t request, int64_t now_ns)
{
	struct page_scan_result result = page_scan_step(&verifier->scan);

	if (result.decayed_page && !verifier->is_decayed)
		log_error("the database is corrupt on the disk, but the kernel still has the right"
			  " data in memory. Take a snapshot before this machine restarts",
			  LOG_INT("page", result.decayed_page));
	if (result.decayed_page) {
		verifier->has_scan_found_decay = verifier->is_decayed = true;
		publish(verifier, 0, 0);
	}
	/* One check covers all pages that are in use. */
	if (result.suspect_page && !verifier->has_scan_asked) {
		verifier->has_scan_asked = true;
		check(verifier, request, now_ns);
	}
	verifier->is_reading_rows = result.is_at_end;
	verifier->last_revision = store_settled(verifier->store);
}

/* Moves the scan to the file that a defragmentation has written. */
static void follow_database(struct verifier *verifier)
{
	const struct store *store = verifier->store;
	struct page_scan scan;

	if (place_is_file(&store->place, verifier->scan.cached_fd) ||
	    !place_holds(&store->place, store->db_path) || page_scan_open(store->db_path, &scan))
		return;
	page_scan_close(&verifier->scan);
	verifier->scan = scan;
}

static void tick(struct ticker *ticker)
{
	struct verifier *verifier = container_of(ticker, struct verifier, ticker);
	int64_t now_ns = clock_now_ns(&clock_system);
	uint64_t request;

	follow_database(verifier);
	pthread_mutex_lock(&verifier->lock);
	request = verifier->requested;
	verifier->is_check_wanted |= verifier->damage_faults != fault_count(ERR_DAMAGED) ||
				     verifier->storage_faults != fault_count(ERR_STORAGE);
	pthread_mutex_unlock(&verifier->lock);
	if (request > verifier->attempted ||
	    (verifier->is_check_wanted && now_ns >= verifier->check_due_ns))
		check(verifier, request, now_ns);
	else if (verifier->is_reading_rows)
		read_rows(verifier, now_ns);
	else if (now_ns >= verifier->scan_due_ns)
		read_pages(verifier, request, now_ns);
	ticker->period_ms = verifier->is_check_wanted || now_ns >= verifier->scan_due_ns
				    ? STEP_MS
				    : IDLE_STEP_MS;
}

/* --- interface -------------------------------------------------------------------------------- */

static void free_memory(struct verifier *verifier)
{
	free(verifier->data_dir);
	free(verifier->wal_path);
	free(verifier);
}

enum err verifier_start(struct store *store, const char *data_dir, struct verifier **ret_verifier)
{
	struct verifier *verifier = calloc(1, sizeof(*verifier));
	char *db_path;
	enum err e;

	if (!verifier)
		return fault(ERR_NOMEM, "the verifier");
	verifier->store = store;
	verifier->data_dir = strdup(data_dir);
	verifier->wal_path = datadir_path(data_dir, STORE_DB_NAME "-wal");
	db_path = datadir_path(data_dir, STORE_DB_NAME);
	e = verifier->data_dir && verifier->wal_path && db_path
		    ? page_scan_open(db_path, &verifier->scan)
		    : fault(ERR_NOMEM, "the verifier");
	free(db_path);
	if (e) {
		free_memory(verifier);
		return e;
	}
	pthread_mutex_init(&verifier->lock, NULL);
	/* A repair may have left placeholders, which have to be reported at once. */
	verifier->is_check_wanted = set_aside_usage(data_dir, "corrupt").count > 0;
	verifier->scan_due_ns = clock_now_ns(&clock_system) + FIRST_SCAN_NS;
	verifier->ticker =
		(struct ticker){.name = "kedge-verify", .tick = tick, .is_background = true};
	*ret_verifier = verifier; /* also after an error: the file must stay open */
	return ticker_start(&verifier->ticker);
}

void verifier_stop(struct verifier *verifier)
{
	if (verifier)
		ticker_stop(&verifier->ticker);
}

void verifier_free(struct verifier *verifier)
{
	if (!verifier)
		return;
	page_scan_close(&verifier->scan);
	pthread_mutex_destroy(&verifier->lock);
	free_memory(verifier);
}

struct verifier_state verifier_state(struct verifier *verifier)
{
	struct verifier_state state = {0};

	if (!verifier)
		return state;
	pthread_mutex_lock(&verifier->lock);
	state = verifier->state;
	state.is_damaged =
		state.is_confirmed || verifier->damage_faults != fault_count(ERR_DAMAGED);
	pthread_mutex_unlock(&verifier->lock);
	return state;
}

uint64_t verifier_request(struct verifier *verifier)
{
	uint64_t request;

	pthread_mutex_lock(&verifier->lock);
	request = ++verifier->requested;
	pthread_mutex_unlock(&verifier->lock);
	ticker_wake(&verifier->ticker);
	return request;
}
