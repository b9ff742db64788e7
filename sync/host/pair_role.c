/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/pair_role.h"

#include "shim/base/log.h"
#include "shim/base/replace_file.h"
#include "sync/core/ledger/identity.h"
#include "sync/host/internal.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>

#define AGAIN_MS 10 /* an engine ends with the writer's next group */
#define LISTEN_RETRY_MS 1000

/* --- stopping the engines --------------------------------------------------------------------- */

static bool end_all(struct sync_daemon *daemon)
{
	bool has_ended = true;

	daemon_close_links(daemon, PAIR_DUTY_ELSEWHERE);
	list_for_each_safe (node, next, &daemon->sites)
		has_ended &= daemon_end_site(container_of(node, struct daemon_site, node));
	if (has_ended)
		daemon->not_ready = 0;
	return has_ended;
}

/* --- the watermark ---------------------------------------------------------------------------- */

/* A hub has a watermark for each site.  While the hub follows, the file with this name stands for
 * all of them. */
#define ALL_SITES ""

static void yield(const struct sync_daemon *daemon)
{
	if (daemon->is_hub) {
		watermark_change(daemon->data_dir, ALL_SITES, watermark_yield);
		return;
	}
	/* Which file a site uses depends on its apiserver's prefix, which may be detected at any
	 * time. */
	watermark_change(daemon->data_dir, NULL, watermark_yield);
	watermark_change(daemon->data_dir, daemon->identity.name, watermark_yield);
}

static enum err check_yielded(struct watermark_file *file)
{
	struct buffer watermark = BUFFER_INIT(WATERMARK_BYTES_MAX);
	bool is_there =
		!watermark_read(file, &watermark) && watermark_is_yielded(buffer_bytes(&watermark));

	buffer_fini(&watermark);
	return is_there ? ERR_OK : ERR_KEY_NOT_FOUND;
}

enum err pair_duty_forget_watermarks(const char *data_dir)
{
	char path[4096];
	struct dirent *entry;
	DIR *folder;
	enum err e = ERR_OK;

	snprintf(path, sizeof(path), "%s/sync", data_dir);
	folder = opendir(path);
	if (!folder && errno == ENOENT)
		return ERR_OK;
	while (!e && folder && (errno = 0, entry = readdir(folder))) {
		const char *name = entry->d_type == DT_DIR ? "" : entry->d_name;

		if (!strcmp(name, "witness"))
			e = watermark_change(data_dir, NULL, watermark_forget);
		else if (!strncmp(name, "witness.", 8))
			e = watermark_change(data_dir, name + 8, watermark_forget);
	}
	/* An earlier attempt may have removed a file and then failed to sync. */
	if (!e && (!folder || errno || !directory_sync(path)))
		e = fault(ERR_STORAGE, "cannot remove the watermarks in %s: %s", path,
			  strerror(errno));
	if (folder)
		closedir(folder);
	return e;
}

/* --- role changes ----------------------------------------------------------------------------- */

static bool take_flag(struct sync_daemon *daemon, bool *flag)
{
	bool is_set;

	pthread_mutex_lock(&daemon->lock);
	is_set = *flag;
	*flag = false;
	pthread_mutex_unlock(&daemon->lock);
	return is_set;
}

void pair_duty_ready(struct sync_daemon *daemon)
{
	struct pair_duty *leading = &daemon->leading;

	if (take_flag(daemon, &leading->owes_ready))
		leading->pair.ready(leading->pair.context, leading->turn);
}

static void on_listen_timer(struct loop_timer *timer)
{
	char problem[SYNC_PROBLEM_BYTES];

	if (!daemon_start_links(container_of(timer, struct sync_daemon, leading.listen), problem))
		loop_timer_stop(timer);
}

/* A follower does not hold the port, so the port may be in use at a failover.  Its address may also
 * be a virtual IP that has not moved here yet, or this member may briefly have lost its role. */
static void listen_for_sites(struct sync_daemon *daemon)
{
	char problem[SYNC_PROBLEM_BYTES] = "";
	enum err e = daemon_start_links(daemon, problem);

	if (!e)
		return;
	log_error("sync: cannot open the port for sites; trying again every second",
		  LOG_STRING("error", problem[0] ? problem : err_text(e)));
	loop_timer_start(daemon->loop, &daemon->leading.listen, LISTEN_RETRY_MS, LISTEN_RETRY_MS);
}

/* The list of sites comes from the member that was the leader before. */
static void open_hub(struct sync_daemon *daemon)
{
	struct pair_duty *leading = &daemon->leading;
	char problem[SYNC_PROBLEM_BYTES] = "";
	enum err e;

	assert(daemon->is_hub && list_is_empty(&daemon->sites));
	leading->is_handed_over = !watermark_change(daemon->data_dir, ALL_SITES, check_yielded);
	e = daemon->hooks.open_hub(daemon, problem);
	atomic_store(&leading->is_hub_open, daemon->hub != NULL);
	if (!e)
		listen_for_sites(daemon);
	else
		log_error("sync: cannot start serving sites. Fix the error, then restart kedge",
			  LOG_STRING("error", problem[0] ? problem : err_text(e)));
	if (!e && leading->is_handed_over)
		watermark_change(daemon->data_dir, ALL_SITES, watermark_forget);
	leading->is_handed_over = false;
}

static void lead(struct sync_daemon *daemon)
{
	struct pair_duty *leading = &daemon->leading;

	if (daemon->is_hub && !daemon->hub)
		open_hub(daemon);
	else if (!daemon->is_hub && list_is_empty(&daemon->sites))
		edge_open_again(daemon);
	else
		list_for_each (node, &daemon->sites)
			engine_take_turn(container_of(node, struct daemon_site, node)->site->engine,
					 leading->turn);
	if (!daemon->not_ready)
		pair_duty_ready(daemon);
	links_kick(daemon->links);
}

/* Stops the engines if this member has followed or may have diverged.  False: some still run. */
static bool stop_outdated_engines(struct sync_daemon *daemon)
{
	struct pair_duty *leading = &daemon->leading;
	bool must_end, has_followed;

	pthread_mutex_lock(&daemon->lock);
	must_end = leading->has_followed || leading->has_doubt;
	leading->turn = leading->next_turn;
	pthread_mutex_unlock(&daemon->lock);
	if (!must_end)
		return true;
	if (!daemon->hub && !end_all(daemon)) /* a hub restarts its process instead */
		return false;
	pthread_mutex_lock(&daemon->lock);
	has_followed = leading->has_followed;
	leading->has_followed = leading->has_doubt = false;
	if (!leading->must_restart)
		watermark_block_writes(false);
	pthread_mutex_unlock(&daemon->lock);
	if (has_followed)
		yield(daemon);
	return true;
}

static void look(struct sync_daemon *daemon)
{
	/* Read first, so that the flags are at least as new as the role.  A later change of the
	 * role causes another call. */
	bool leads = atomic_load(&daemon->leading.part) == SYNC_LEADS, have_stopped;

	if (daemon->is_stopping)
		return;
	have_stopped = stop_outdated_engines(daemon);
	if (!have_stopped)
		loop_timer_start(daemon->loop, &daemon->leading.again, AGAIN_MS, 0);
	if (!leads || atomic_load(&daemon->leading.part) != SYNC_LEADS)
		daemon_close_links(daemon, PAIR_DUTY_ELSEWHERE);
	else if (have_stopped)
		lead(daemon);
}

static void on_look(struct loop_task *task)
{
	struct sync_daemon *daemon = container_of(task, struct sync_daemon, leading.look);

	take_flag(daemon, &daemon->leading.is_posted);
	look(daemon);
}

static void on_again(struct loop_timer *timer)
{
	look(container_of(timer, struct sync_daemon, leading.again));
}

/* --- calls from other threads ----------------------------------------------------------------- */

bool pair_duty_defers_open(const struct sync_daemon *daemon)
{
	return daemon->leading.pair.number && daemon->is_hub;
}

bool sync_daemon_is_elsewhere(struct sync_daemon *daemon)
{
	if (pair_duty_defers_open(daemon) && !atomic_load(&daemon->leading.is_hub_open))
		return true;
	return daemon->leading.pair.number && atomic_load(&daemon->leading.part) != SYNC_LEADS;
}

void sync_daemon_pair(struct sync_daemon *daemon, const struct sync_pair *pair)
{
	struct pair_duty *leading = &daemon->leading;

	leading->pair = *pair;
	leading->look.fn = on_look;
	leading->again.fn = on_again;
	leading->listen.fn = on_listen_timer;
}

bool sync_daemon_take_part(struct sync_daemon *daemon, enum sync_part part, uint64_t turn)
{
	struct pair_duty *leading = &daemon->leading;
	bool was_posted, must_restart;

	pthread_mutex_lock(&daemon->lock);
	was_posted = leading->is_posted;
	leading->is_posted = true;
	leading->next_turn = turn;
	if (part == SYNC_FOLLOWS) {
		leading->has_followed = true;
		leading->has_doubt = false;
		leading->must_restart = daemon->is_hub && leading->has_led;
	}
	must_restart = leading->must_restart;
	if (must_restart && part == SYNC_LEADS)
		part = SYNC_WAITS;
	leading->owes_ready = part == SYNC_LEADS;
	leading->has_led |= part == SYNC_LEADS;
	atomic_store(&leading->part, part);
	pthread_mutex_unlock(&daemon->lock);
	if (!was_posted)
		loop_post(daemon->loop, &leading->look);
	return !must_restart;
}

enum err sync_daemon_doubt(struct sync_daemon *daemon)
{
	struct pair_duty *leading = &daemon->leading;
	enum err e;

	pthread_mutex_lock(&daemon->lock);
	leading->has_doubt = true;
	leading->has_followed = false;
	leading->must_restart = daemon->is_hub && leading->has_led;
	watermark_block_writes(true);
	e = pair_duty_forget_watermarks(daemon->data_dir);
	pthread_mutex_unlock(&daemon->lock);
	return e;
}
