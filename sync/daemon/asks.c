/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/asks.h"

#include "shim/base/log.h"
#include "shim/store/schema.h"
#include "sync/daemon/internal.h"
#include "sync/enrol/box.h"
#include "sync/enrol/text.h"
#include "sync/slice.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define TOKEN_PREFIX_TEXT "v1."

static struct daemon_site *find(struct sync_daemon *daemon, const char *name,
				char problem[SYNC_PROBLEM_BYTES])
{
	struct daemon_site *site = name ? daemon_find_site(daemon, name) : daemon_only_site(daemon);

	if (!site && name)
		schema_problem(problem, ERR_MALFORMED,
			       "no site %s here; `kedge site list` names them", name);
	else if (!site)
		schema_problem(problem, ERR_MALFORMED,
			       "which site? say --site NAME; `kedge site list` names them");
	return site;
}

struct inspect *sync_daemon_inspect(struct sync_daemon *daemon, const char *name)
{
	bool is_named = name && (daemon->hub || strcmp(name, "hub") != 0); /* a site's one peer */
	struct daemon_site *site =
		is_named ? daemon_find_site(daemon, name) : daemon_only_site(daemon);

	return site ? site->site->inspect : NULL;
}

/* --- pause ------------------------------------------------------------------------------------ */

static void pause_path(struct sync_daemon *daemon, const char *name, char *path, size_t size)
{
	snprintf(path, size, daemon->is_hub ? "%s/sync/paused.%s" : "%s/sync/paused",
		 daemon->data_dir, name);
}

bool pause_is_on(struct sync_daemon *daemon, const char *name)
{
	char path[4096];

	pause_path(daemon, name, path, sizeof(path));
	return !access(path, F_OK);
}

enum err sync_daemon_pause(struct sync_daemon *daemon, const char *name, bool on,
			   char problem[SYNC_PROBLEM_BYTES])
{
	struct daemon_site *site = find(daemon, name, problem);
	char path[4096];
	int fd = -1;

	if (!site)
		return !on && retry_missing_now(daemon, name) ? ERR_OK : ERR_MALFORMED;
	pause_path(daemon, site->site->name, path, sizeof(path));
	if (on)
		fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (on ? fd < 0 : unlink(path) && errno != ENOENT)
		return schema_problem(problem, ERR_MALFORMED, "%s cannot be %s: %s", path,
				      on ? "made" : "removed", strerror(errno));
	if (fd >= 0)
		close(fd);
	log_info(on ? "sync: paused by a person" : "sync: resumed by a person",
		 LOG_STRING("site", site->site->name));
	if (on) {
		sync_site_close_links(site->site,
				      "sync was paused by a person; `kedge resume` ends that");
	} else {
		retry_now(site);
		box_let_in(daemon->data_dir);
		links_kick(daemon->links);
	}
	return ERR_OK;
}

enum err sync_daemon_hold_next(struct sync_daemon *daemon, const char *name,
			       char problem[SYNC_PROBLEM_BYTES])
{
	struct daemon_site *site = find(daemon, name, problem);

	if (!site)
		return ERR_MALFORMED;
	if (!pause_is_on(daemon, site->site->name))
		return schema_problem(problem, ERR_MALFORMED,
				      "sync is not paused, so what is written comes in as it is;"
				      " `kedge pause` first");
	sync_site_stir(site->site);
	engine_hold_next(site->site->engine);
	return ERR_OK;
}

/* --- tokens ----------------------------------------------------------------------------------- */

enum err sync_daemon_token(struct sync_daemon *daemon, const char *name, struct buffer *token,
			   char problem[SYNC_PROBLEM_BYTES])
{
	struct buffer encoded = BUFFER_INIT(VECTOR_BYTES_MAX);
	struct vector vector = {0};
	struct daemon_site *site = find(daemon, name, problem);
	enum err e;

	if (!site)
		return ERR_MALFORMED;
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
		schema_problem(problem, ERR_MALFORMED, "the token cannot be made: %s", err_text(e));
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
	struct daemon_site *site = find(daemon, name, problem);
	enum err e;

	if (!site)
		return ERR_MALFORMED;
	sync_site_stir(site->site);
	if (!read_token(token, &vector))
		e = schema_problem(problem, ERR_MALFORMED,
				   "this is no token; `kedge token` at the other site prints one");
	else
		e = engine_wait(site->site->engine, GROUP_CORE, &vector, now_ms + timeout_ms, done,
				context);
	vector_fini(&vector);
	if (e == ERR_BUSY)
		schema_problem(problem, ERR_MALFORMED, "more than %d wait already", WAITERS_MAX);
	return e;
}
