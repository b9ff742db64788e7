/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/asks.h"

#include "shim/base/log.h"
#include "shim/store/schema.h"
#include "sync/daemon/hosted.h"
#include "sync/daemon/others.h"
#include "sync/daemon/pause_table.h"
#include "sync/daemon/pauses.h"
#include "sync/enrol/box.h"
#include "sync/enrol/file.h"
#include "sync/enrol/text.h"
#include "sync/slice.h"

#include <stdio.h>

#define TOKEN_PREFIX_TEXT "v1."

/* --- which site ------------------------------------------------------------------------------- */

/* On an etcd, the sites that other hubs serve count too.  NULL: there are none, or several. */
static const char *only_name(struct sync_daemon *daemon)
{
	const struct daemon_site *site = daemon_only_site(daemon);
	const char *first = hosted_next(daemon, NULL);

	if (daemon->is_hub && !list_is_empty(&daemon->missing))
		return NULL;
	if (!first)
		return site ? site->site->name : NULL;
	if (hosted_next(daemon, first) || daemon_find_site(daemon, ""))
		return NULL;
	return first;
}

static struct daemon_site *find(struct sync_daemon *daemon, const char *name)
{
	if (!name)
		name = only_name(daemon);
	return name ? daemon_find_site(daemon, name) : NULL;
}

bool sync_daemon_explain_site(struct sync_daemon *daemon, const char *site,
			      char problem[SYNC_PROBLEM_BYTES])
{
	const char *name = site ? site : only_name(daemon);

	if (name && hosted_has(daemon, name)) {
		others_explain_site(daemon, name, problem);
		return false;
	}
	if (name)
		daemon_say(problem, "cannot find site %s. %s", name,
			   daemon->is_hub ? "`kedge site list` shows the sites of this hub"
					  : "At a site, omit --site");
	else if (daemon->is_hub)
		daemon_say(problem, "--site NAME is required. `kedge site list` shows the sites of"
				    " this hub");
	else
		daemon_say(problem, "sync is not running at this site. `kedge status` shows why");
	return true;
}

struct inspect *sync_daemon_inspect(struct sync_daemon *daemon, const char *name)
{
	bool is_named = name && (daemon->hub || strcmp(name, "hub") != 0); /* a site's one peer */
	struct daemon_site *site = find(daemon, is_named ? name : NULL);

	if (!site)
		return NULL;
	inspect_set_warning(site->site->inspect,
			    site->is_hosted ? others_etcd_warning(daemon) : NULL);
	return site->site->inspect;
}

/* --- pause ------------------------------------------------------------------------------------ */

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

	if (daemon->pauses)
		return pauses_has(daemon->pauses, site);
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

/* At a site, or at a hub with its own database. */
static enum err pause_here(struct daemon_site *site, enum pause_action action,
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

void sync_daemon_pause(struct sync_daemon *daemon, const struct pause_request *request)
{
	struct pause_request named = *request;
	struct daemon_site *site = find(daemon, request->site);
	char problem[SYNC_PROBLEM_BYTES];

	if (!named.site)
		named.site = only_name(daemon);
	if (daemon->pauses && (site || (named.site && hosted_has(daemon, named.site)))) {
		if (site && request->action != PAUSE_ON)
			retry_now(site);
		pauses_decide(daemon->pauses, &named);
	} else if (site) {
		request->done(request->context,
			      pause_here(site, request->action, problem) ? problem : NULL);
	} else if (request->action == PAUSE_OFF && retry_missing_now(daemon, request->site)) {
		request->done(request->context, NULL);
	} else {
		sync_daemon_explain_site(daemon, request->site, problem);
		request->done(request->context, problem);
	}
}

/* --- tokens ----------------------------------------------------------------------------------- */

enum err sync_daemon_token(struct sync_daemon *daemon, const char *name, struct buffer *token,
			   char problem[SYNC_PROBLEM_BYTES])
{
	struct buffer encoded = BUFFER_INIT(VECTOR_BYTES_MAX);
	struct vector vector = {0};
	struct daemon_site *site = find(daemon, name);
	enum err e;

	if (!site) {
		sync_daemon_explain_site(daemon, name, problem);
		return ERR_MALFORMED;
	}
	e = engine_vector(site->site->engine, GROUP_CORE, &vector);
	if (!e && !vector_encode(&vector, &encoded))
		e = ERR_NOMEM;
	if (!e && !buffer_append(token, BYTES_LITERAL(TOKEN_PREFIX_TEXT)))
		e = ERR_NOMEM;
	for (size_t i = 0; !e && i < encoded.size; i++)
		if (!buffer_append_format(token, "%02x", buffer_bytes(&encoded).data[i]))
			e = ERR_NOMEM;
	vector_fini(&vector);
	buffer_fini(&encoded);
	if (e)
		schema_problem(problem, ERR_MALFORMED, "cannot read the sync position: %s",
			       err_text(e));
	return e;
}

static bool read_token(const char *text, struct vector *ret_vector)
{
	struct buffer bytes = BUFFER_INIT(VECTOR_BYTES_MAX);
	struct bytes digits = bytes_of_string(text);
	struct wire wire;
	bool good = slice_skip(&digits, TOKEN_PREFIX_TEXT);

	good = good && buffer_reserve(&bytes, digits.size / 2) &&
	       take_hex(digits, buffer_end(&bytes), digits.size / 2);
	bytes.size = good ? digits.size / 2 : 0;
	wire = wire_of(buffer_bytes(&bytes));
	good = good && !vector_decode(&wire, ret_vector) && !wire_left(&wire);
	buffer_fini(&bytes);
	return good;
}

enum err sync_daemon_wait(struct sync_daemon *daemon, const char *name, const char *token,
			  int64_t timeout_ms, void (*done)(void *context, enum err e),
			  void *context, char problem[SYNC_PROBLEM_BYTES])
{
	int64_t now_ms = daemon_now_ms();
	struct vector vector = {0};
	struct daemon_site *site = find(daemon, name);
	enum err e;

	if (!site) {
		sync_daemon_explain_site(daemon, name, problem);
		return ERR_MALFORMED;
	}
	sync_site_stir(site->site);
	if (!read_token(token, &vector))
		e = schema_problem(
			problem, ERR_MALFORMED,
			"cannot wait: the argument is neither a key nor a sync position. Run "
			"`kedge position` on the peer to get a sync position");
	else
		e = engine_wait(site->site->engine, GROUP_CORE, &vector, now_ms + timeout_ms, done,
				context);
	vector_fini(&vector);
	if (e == ERR_BUSY)
		schema_problem(problem, ERR_MALFORMED,
			       "cannot wait: %d commands are already waiting. Try again later",
			       WAITERS_MAX);
	return e;
}
