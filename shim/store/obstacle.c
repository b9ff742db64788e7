/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/obstacle.h"

#include "shim/base/disk_space.h"
#include "shim/base/log.h"
#include "shim/store/client_wait.h"
#include "shim/store/db/rival.h"
#include "shim/store/db/room.h"
#include "shim/store/vfs/private_index.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SPACE_CHECK_NS NS_PER_SECOND

__attribute__((format(printf, 4, 5))) static void
say(struct store_obstacle *obstacle, const char *cause, const char *mend, const char *format, ...)
{
	va_list args;

	obstacle->cause = cause;
	obstacle->mend = mend;
	va_start(args, format);
	vsnprintf(obstacle->text, sizeof(obstacle->text), format, args);
	va_end(args);
}

/* --- other processes -------------------------------------------------------------------------- */

static void say_locked(const struct store *store, struct store_obstacle *obstacle)
{
	char who[64];

	rival_words(store->db_path, RIVAL_WRITES, who, sizeof(who));
	say(obstacle, "locked",
	    "stop that process, or wait for it to finish; writes resume automatically",
	    "%s has locked %s (for example with an sqlite3 transaction or VACUUM)", who,
	    store->db_path);
}

static void say_held(const struct store *store, struct store_obstacle *obstacle)
{
	char who[64];

	rival_words(store->db_path, RIVAL_READS, who, sizeof(who));
	say(obstacle, "held",
	    "stop that process (for example an sqlite3 shell or a hung `kedge snapshot save`); "
	    "writes resume automatically",
	    "%s has a long-running read on %s, so the WAL is full and cannot be reset", who,
	    store->db_path);
}

/* --- space ------------------------------------------------------------------------------------ */

static long long free_mib(const struct store *store)
{
	struct disk_space disk = disk_space_of(store->data_dir);

	return disk.size_bytes ? (long long)(disk.free_bytes / MIB) : 0;
}

static bool has_reached_quota(const struct store *store)
{
	return store->quota_bytes > 0 &&
	       quota_used_bytes(store) + REQUEST_BYTES_DEFAULT >= store->quota_bytes;
}

static const char *quota_remedy(const struct store *store)
{
	if (!quota_is_reclaiming(store))
		return "run etcdctl compact REVISION and etcdctl defrag, or raise "
		       "quota-backend-bytes; then run etcdctl alarm disarm";
	if (store->config.quota.keeps_history)
		return "run etcdctl compact REVISION, which kedge does not do because "
		       "auto-compaction-retention is set. If that frees too little, delete objects "
		       "first, or raise quota-backend-bytes; writes resume automatically";
	return "wait a minute while kedge compacts its history. If that frees too little, delete "
	       "objects or raise quota-backend-bytes; writes resume automatically";
}

static void say_no_space(const struct store *store, struct store_obstacle *obstacle)
{
	bool is_disk_full = atomic_load(&store->obstacle.is_disk_full);

	if (is_disk_full && atomic_load(&store->obstacle.is_over_quota))
		say(obstacle, "user-quota",
		    "raise the quota (setquota, xfs_quota) or delete files of that user; writes "
		    "resume automatically",
		    "the file system quota of the server's user is used up; the disk has %lld MiB "
		    "free",
		    free_mib(store));
	else if (is_disk_full && free_mib(store) > (long long)(2 * DISK_RESERVE_BYTES / MIB))
		say(obstacle, "disk-full",
		    "check the file system's inodes and metadata space; writes resume "
		    "automatically",
		    "the disk had no space for a write, although it now reports %lld MiB free",
		    free_mib(store));
	else if (client_wait_is_on(store) &&
		 (is_disk_full || room_bytes(store, ROOM_FOR_CLIENTS) <= 0))
		say(obstacle, "disk-full", "free some disk space; writes resume automatically",
		    "the disk has only %lld MiB free, and clients wait for an unfinished merge",
		    free_mib(store));
	else if (is_disk_full && private_index_is_on())
		say(obstacle, "disk-full",
		    "free disk space that other files use; writes resume automatically",
		    "the disk is full, so kedge serves only reads and also refuses deletes");
	else if (is_disk_full || room_bytes(store, ROOM_FOR_CLIENTS) <= 0)
		say(obstacle, "disk-full",
		    "free some disk space, or delete keys and compact; writes resume automatically",
		    "the disk is almost full: the remaining %lld MiB are reserved for deletes and "
		    "compaction",
		    free_mib(store));
	else if (quota_is_reclaiming(store) && quota_has_margin(store))
		say(obstacle, "alarm", "wait a few seconds; writes resume automatically",
		    "the database has space again, and kedge is about to clear the NOSPACE alarm");
	else if (quota_is_reclaiming(store) || has_reached_quota(store))
		say(obstacle, "quota", quota_remedy(store),
		    "the database has reached its quota of %lld MiB",
		    (long long)(store->quota_bytes / MIB));
	else
		say(obstacle, "alarm", "run etcdctl alarm disarm",
		    "the NOSPACE alarm is still raised, although space is available again");
}

/* --- all of them ------------------------------------------------------------------------------ */

static bool is_mounted_read_only(const struct store *store)
{
	return access(store->data_dir, W_OK) && errno == EROFS;
}

static enum err reason(const struct store *store)
{
	unsigned alarms = store_alarms(store);
	enum err e = (enum err)atomic_load(&store->obstacle.err);

	/* A load balancer sends no write to a server that is not ready, so none would end this. */
	if (e == ERR_READ_ONLY && atomic_load(&store->obstacle.was_mounted_read_only) &&
	    !is_mounted_read_only(store))
		e = ERR_OK;
	if (e && e != ERR_NO_SPACE) /* which may be over: its alarm counts */
		return e;
	if (alarms & 1u << ALARM_CORRUPT)
		return ERR_CORRUPT;
	return alarms & 1u << ALARM_NOSPACE ? ERR_NO_SPACE : ERR_OK;
}

bool store_refuses(const struct store *store, struct store_obstacle *ret_obstacle)
{
	enum err e = reason(store);

	if (e == ERR_LOCKED)
		say_locked(store, ret_obstacle);
	else if (e == ERR_HELD)
		say_held(store, ret_obstacle);
	else if (e == ERR_READ_ONLY)
		say(ret_obstacle, "read-only",
		    "check dmesg for the cause, then repair the disk or run mount -o remount,rw; "
		    "writes resume automatically",
		    "the file system of %s is mounted read-only", store->data_dir);
	else if (e == ERR_CORRUPT)
		say(ret_obstacle, "damaged", "run kedge check, then kedge repair",
		    "data corruption was detected");
	else if (e)
		say_no_space(store, ret_obstacle);
	ret_obstacle->err = e;
	return e;
}

void obstacle_tell(const struct store *store)
{
	struct store_obstacle obstacle;

	if (store_refuses(store, &obstacle))
		log_error("writes are refused", LOG_STRING("cause", obstacle.text),
			  LOG_STRING("do", obstacle.mend));
}

void obstacle_note(struct store *store, enum err e, bool is_over_quota)
{
	bool is_known;

	if (err_is_fault(e)) /* and logged */
		return;
	atomic_store(&store->obstacle.was_mounted_read_only,
		     e == ERR_READ_ONLY && is_mounted_read_only(store));
	is_known = atomic_exchange(&store->obstacle.err, (int)e) == (int)e;
	if (e == ERR_NO_SPACE) {
		atomic_store(&store->obstacle.is_over_quota, is_over_quota);
		is_known = atomic_exchange(&store->obstacle.is_disk_full, true);
	}
	if (!is_known)
		obstacle_tell(store);
}

bool obstacle_note_full_disk(struct store *store)
{
	if (atomic_exchange(&store->obstacle.is_disk_full, true))
		return false;
	obstacle_tell(store);
	return true;
}

void obstacle_check_space(struct store *store)
{
	struct obstacle *obstacle = &store->obstacle;
	bool is_first = !obstacle->space_check_ns;
	int64_t now_ns;

	if (!atomic_load(&obstacle->is_disk_full)) {
		obstacle->space_check_ns = 0;
		return;
	}
	now_ns = clock_now_ns(store->config.clock);
	if (!is_first && now_ns < obstacle->space_check_ns)
		return;
	obstacle->space_check_ns = now_ns + SPACE_CHECK_NS;
	/* The alarm lasts for at least one interval, so a disk that keeps failing floods no log. */
	if (is_first || !room_has_returned(store, atomic_load(&obstacle->err) == ERR_NO_SPACE))
		return;
	atomic_store(&obstacle->is_disk_full, false);
	obstacle->space_check_ns = 0;
	log_info("the disk has free space again, so the alarm that it caused is cleared");
}

void obstacle_end(struct store *store)
{
	enum err e = (enum err)atomic_load_explicit(&store->obstacle.err, memory_order_relaxed);

	if (!e)
		return;
	atomic_store(&store->obstacle.err, ERR_OK);
	atomic_store(&store->obstacle.is_over_quota, false);
	if (e == ERR_LOCKED || e == ERR_HELD || e == ERR_READ_ONLY)
		log_info("writes are accepted again");
}

void obstacle_stop(struct store *store, const char *message, enum err e)
{
	if (atomic_exchange(&store->stopped, true))
		return;
	log_error(message, LOG_STRING("error", err_text(e)));
	if (store->config.listener.on_fault)
		store->config.listener.on_fault(store->config.listener.context, e);
}
