/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/pause.h"

#include "shim/base/log.h"
#include "sync/enrol/box.h"
#include "sync/enrol/file.h"
#include "sync/host/internal.h"

#include <stdio.h>

#define PAUSE_FILE_BYTES (sizeof(PAUSE_FILE_PREFIX) + ENROL_NAME_BYTES_MAX)

static const char *pause_file(const struct sync_daemon *daemon, const char *site,
			      char name[PAUSE_FILE_BYTES])
{
	if (!daemon->is_hub)
		return "paused";
	snprintf(name, PAUSE_FILE_BYTES, PAUSE_FILE_PREFIX "%s", site);
	return name;
}

bool pause_is_on(struct sync_daemon *daemon, const char *site)
{
	char folder[PATH_BYTES], name[PAUSE_FILE_BYTES];

	if (daemon->shared_pauses.has)
		return daemon->shared_pauses.has(daemon->shared_pauses.context, site);
	return file_exists(folder_of(daemon->data_dir, folder), pause_file(daemon, site, name));
}

void pause_log(const char *site, enum pause_action action)
{
	log_info(action == PAUSE_ON ? "sync: paused by an operator"
				    : "sync: resumed by an operator",
		 LOG_STRING("site", site));
}

static enum err record_pause(struct daemon_site *site, bool on, char problem[SYNC_PROBLEM_BYTES])
{
	char folder[PATH_BYTES], room[PAUSE_FILE_BYTES], cause[ENROL_PROBLEM_BYTES];
	const char *name = pause_file(site->daemon, site->site->name, room);
	enum err e = ERR_OK;

	folder_of(site->daemon->data_dir, folder);
	if (on)
		e = file_replace(folder, name, BYTES_LITERAL(""), cause);
	else if (file_exists(folder, name))
		e = file_remove(folder, name, cause);
	return e ? daemon_say(problem, "cannot %s sync: %s", on ? "pause" : "resume", cause) : e;
}

enum err pause_here(struct daemon_site *site, enum pause_action action,
		    char problem[SYNC_PROBLEM_BYTES])
{
	struct sync_daemon *daemon = site->daemon;

	if (action == PAUSE_OFF_HOLD) {
		if (!pause_is_on(daemon, site->site->name))
			return daemon_say(problem, "cannot resume sync: " PAUSE_NOT_ON);
		sync_site_stir(site->site);
		engine_hold_next(site->site->engine);
	}
	if (record_pause(site, action == PAUSE_ON, problem))
		return ERR_STORAGE;
	pause_log(site->site->name, action);
	if (action == PAUSE_ON) {
		sync_site_close_links(site->site,
				      daemon->is_hub ? PAUSE_AT_HUB : "sync is paused at the site");
	} else {
		retry_now(site);
		box_let_in(daemon->data_dir);
		links_kick(daemon->links);
	}
	return ERR_OK;
}
