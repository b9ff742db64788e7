/* SPDX-License-Identifier: Apache-2.0 */
/* caller.c - turns kedge into a server whose calls to the API server a test chooses.
 *
 * It uses the engine's hooks in place of the engine.  The file DATA_DIR.call has a line with a
 * count and a method, a line with a path, and the body.  After that many calls, DATA_DIR.answer has
 * the last status and body.  DATA_DIR.state has the result of the hook api_state. */
#define api_access_tick real_api_access_tick
#define engine_api_answered fake_engine_api_answered
#include "sync/service/api_access.c" /* NOLINT(bugprone-suspicious-include) */
#undef api_access_tick

#include "shim/base/small_file.h"

#include <fcntl.h>
#include <unistd.h>

void api_access_tick(struct sync_daemon *daemon);

static struct sync_daemon *caller;
static struct buffer call_text;
static struct api_request call;
static char method[16];
static long calls_left;

static const char *path_of(const char *suffix)
{
	static char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.%s", caller->data_dir, suffix);
	return path;
}

static void report(const char *suffix, unsigned number, struct bytes text)
{
	struct buffer all = BUFFER_INIT(2 * API_BODY_BYTES_MAX);

	if (!buffer_append_format(&all, "%u\n", number) || !buffer_append(&all, text) ||
	    !small_file_replace(path_of(suffix), buffer_bytes(&all), 0600))
		abort();
	buffer_fini(&all);
}

static void send_call(void)
{
	const struct engine_host *host = &daemon_only_site(caller)->site->engine_config.host;

	host->call_api(host->context, &call);
}

void fake_engine_api_answered(struct engine *engine, unsigned status, struct bytes body)
{
	assert(engine == daemon_only_site(caller)->site->engine && calls_left > 0);
	if (--calls_left && status == HTTP_STATUS_OK)
		send_call();
	else
		report("answer", status, body);
}

void api_access_tick(struct sync_daemon *daemon)
{
	struct daemon_site *site = leading_site(daemon);
	enum api_state state;
	const char *why = "";
	char *end;

	caller = daemon;
	real_api_access_tick(daemon);
	if (!site)
		return;
	state = site->site->engine_config.host.api_state(site->site, &why);
	report("state", state, bytes_of_string(why));
	if (state != API_READY || access(path_of("call"), F_OK))
		return;
	buffer_fini(&call_text);
	call_text = BUFFER_INIT(2 * API_BODY_BYTES_MAX);
	if (small_file_take(open(path_of("call"), O_RDONLY), &call_text) || unlink(path_of("call")))
		abort();
	call.body = buffer_bytes(&call_text);
	calls_left = strtol((const char *)slice_cut(&call.body, '\n').data, &end, 10);
	snprintf(method, sizeof(method), "%.*s", (int)strcspn(end + 1, "\n"), end + 1);
	call.method = method;
	call.content_type = strcmp(method, "PATCH") != 0 ? NULL : "application/merge-patch+json";
	call.path = slice_cut(&call.body, '\n');
	send_call();
}
