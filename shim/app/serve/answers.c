/* SPDX-License-Identifier: Apache-2.0 */
/* answers.c - the server side of the commands that arrive on the control socket. */
#include "shim/app/config/flag.h"
#include "shim/app/pair/divergence_merge.h"
#include "shim/app/pair/paired.h"
#include "shim/app/runtime/answer.h"
#include "shim/app/runtime/audit_trail.h"
#include "shim/app/serve/internal.h"
#include "shim/app/serve/site_answer.h"
#include "shim/app/serve/status_report.h"
#include "shim/app/serve/waits.h"
#include "shim/app/status/status.h"
#include "shim/base/exit.h"
#include "shim/base/limits.h"
#include "shim/base/version.h"
#include "shim/output/out.h"
#include "shim/store/obstacle.h"
#include "sync/enrol/join.h"
#include "sync/inspect/advice.h"
#include "sync/inspect/inspect.h"
#include "sync/service/asks.h"
#include "sync/service/status.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OFF_BYTES 256

/* --- one question ----------------------------------------------------------------------------- */

struct asked {
	struct program *program;
	struct answer_to to;
	char **words; /* without --site */
	int word_count;
	const char *site; /* --site; NULL: not said */
};

static void answer_text(struct asked *asked, int exit_status, const char *text)
{
	control_answer(asked->to.call, exit_status, bytes_of_string(text));
}

static void answer_out(struct asked *asked, struct out *out)
{
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	enum err e = out_print(out, asked->to.form, &text);

	if (e)
		answer_text(asked, EXIT_FAILED, "kedge: cannot send the answer: it is too large\n");
	else
		control_answer(asked->to.call, EXIT_OK, buffer_bytes(&text));
	buffer_fini(&text);
	out_fini(out);
}

/* --- status and peers ------------------------------------------------------------------------- */

static void put_store(struct program *program, struct out *out)
{
	struct store_obstacle obstacle;
	struct store_stats stats;

	store_stats(program->store, &stats);
	out_format(out, "version", "%s", KEDGE_VERSION);
	out_format(out, "data-dir", "%s", program->config.data_dir);
	out_number(out, "revision", store_head(program->store));
	out_number(out, "compacted", store_compacted(program->store));
	out_number(out, "keys", stats.key_count);
	out_number(out, "database-bytes", stats.file_bytes);
	if (store_alarms(program->store))
		out_format(out, "alarms", "%s",
			   store_alarms(program->store) & 1u << ALARM_CORRUPT ? "CORRUPT"
									      : "NOSPACE");
	if (!store_refuses(program->store, &obstacle))
		return;
	out_format(out, "writes", "refused");
	out_format(out, "cause", "%s", obstacle.cause);
	out_bytes(out, "because", bytes_of_string(obstacle.text));
	out_format(out, "do", "%s", obstacle.mend);
}

/* Why there is no sync: `kedge join` and `kedge site` write files, and a server reads them at its
 * start. */
static void say_off(const struct program *program, char text[OFF_BYTES])
{
	const char *folder = program->config.data_dir;
	char problem[ENROL_PROBLEM_BYTES], list[PATH_MAX];
	struct enrol_identity identity;
	struct enrol_self *self = NULL;

	snprintf(list, sizeof(list), "%s/sync/sites.txt", folder);
	if (!enrol_self_open(folder, &self, problem) && self) {
		enrol_self_identity(self, &identity);
		snprintf(text, OFF_BYTES,
			 "off until kedge is restarted: this server has joined a hub as the site %s"
			 " since it started (systemctl restart kedge)",
			 identity.name);
	} else if (!access(list, F_OK)) {
		snprintf(
			text, OFF_BYTES,
			"off: the data directory has a list of sites, but kedge was started without"
			" --sync-listen");
	} else {
		snprintf(text, OFF_BYTES,
			 "off: this server is neither a hub (--sync-listen) nor a site (kedge "
			 "join)");
	}
	enrol_self_close(self);
}

static void status(struct asked *asked)
{
	char off[OFF_BYTES];
	struct out out;

	out_init(&out);
	put_store(asked->program, &out);
	status_put_authentication(asked->program, &out);
	if (asked->program->report_pair)
		asked->program->report_pair(asked->program, asked->to.form, &out);
	if (asked->program->sync) {
		status_put(asked->program->sync, &out);
		if (asked->to.form == OUT_TEXT)
			status_to_text(&out);
	} else {
		say_off(asked->program, off);
		out_format(&out, "sync", "%s", off);
	}
	status_report_problems(asked->program, asked->to.form, &out);
	answer_out(asked, &out);
}

static bool has_sync(struct asked *asked)
{
	char text[OFF_BYTES + 16] = "sync is ";

	if (asked->program->sync && !sync_daemon_is_elsewhere(asked->program->sync))
		return true;
	if (!asked->program->sync)
		say_off(asked->program, text + strlen(text));
	answer_error(&asked->to, EXIT_FAILED,
		     asked->program->sync
			     ? "this member is not the leader of its pair. Run the command"
			       " on the leader"
			     : text);
	return false;
}

static void peers(struct asked *asked)
{
	struct out out;

	if (!has_sync(asked))
		return;
	out_init(&out);
	status_put_peers(asked->program->sync, &out);
	if (asked->to.form == OUT_TEXT)
		status_peers_to_text(&out);
	answer_out(asked, &out);
}

/* --- pause, tokens ---------------------------------------------------------------------------- */

/* In a split brain each member has its own setting, and that of the surviving leader counts. */
static void say_paused(struct asked *asked, bool on)
{
	char text[256];

	snprintf(text, sizeof(text), "%s%s",
		 on ? "Paused. The hub and the site keep serving clients. Run `kedge resume` to"
		      " reconnect."
		    : "Resumed.",
		 paired_is_unfenced(asked->program)
			 ? " This pair may be in a split brain. Run the command on the other member"
			   " too, or the change may be lost."
			 : "");
	answer_say(&asked->to, "text", ADVICE(text, asked->site));
}

/* A hub on an etcd answers when the etcd has the decision. */
static void on_paused(void *context, const char *problem)
{
	struct asked *asked = context;

	if (problem)
		answer_error(&asked->to, EXIT_FAILED, ADVICE(problem, asked->site));
	else
		say_paused(asked, !strcmp(asked->words[0], "pause"));
	free(asked);
}

static void pause_or_resume(struct asked *asked)
{
	struct pause_request request = {
		.site = asked->site, .action = PAUSE_OFF, .done = on_paused};

	if (!has_sync(asked))
		return;
	for (int i = 1; i < asked->word_count; i++)
		if (!strcmp(asked->words[i], "--hold"))
			request.action = PAUSE_OFF_HOLD;
	if (!strcmp(asked->words[0], "pause"))
		request.action = PAUSE_ON;
	request.context = malloc(sizeof(*asked));
	if (!request.context) {
		answer_error(&asked->to, EXIT_FAILED, "out of memory");
		return;
	}
	*(struct asked *)request.context = *asked;
	sync_daemon_pause(asked->program->sync, &request);
}

static void token(struct asked *asked)
{
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	char problem[SYNC_PROBLEM_BYTES] = "out of memory";

	if (!has_sync(asked))
		return;
	if (sync_daemon_token(asked->program->sync, asked->site, &text, problem) ||
	    !buffer_append(&text, BYTES_LITERAL("\0")))
		answer_error(&asked->to, EXIT_FAILED, problem);
	else
		answer_say(&asked->to, "token", (const char *)buffer_bytes(&text).data);
	buffer_fini(&text);
}

static void wait_for(struct asked *asked)
{
	if (has_sync(asked))
		wait_answer(asked->program->sync, &asked->to, asked->site, asked->words,
			    asked->word_count);
}

static void site_command(struct asked *asked)
{
	if (has_sync(asked))
		site_answer(asked->program->sync, &asked->to, asked->words, asked->word_count);
}

static void pair(struct asked *asked)
{
	paired_answer(asked->program, &asked->to, asked->words, asked->word_count);
}

static void trace(struct asked *asked)
{
	if (has_sync(asked))
		trace_answer(asked->program->sync, &asked->to);
}

/* --- conflicts, pending, rules ---------------------------------------------------------------- */

static void on_inspected(void *context, enum answer_status status, struct bytes answer)
{
	control_answer(context, answer_exit_status(status), answer);
}

/* A hub with several sites, of which none is named. */
static void inspect_all(struct asked *asked)
{
	char problem[SYNC_PROBLEM_BYTES];
	struct out out;

	out_init(&out);
	if (sync_daemon_ask_all(asked->program->sync, (const char *const *)asked->words,
				(size_t)asked->word_count, &out, problem)) {
		answer_out(asked, &out);
		return;
	}
	out_fini(&out);
	answer_error(&asked->to, EXIT_USAGE, problem);
}

static void inspect(struct asked *asked)
{
	struct inspect *inspect = divergence_merge_inspect(asked->program);

	if (!inspect && !has_sync(asked))
		return;
	if (!inspect)
		inspect = sync_daemon_inspect(asked->program->sync, asked->site);
	if (inspect)
		inspect_ask(inspect, (const char *const *)asked->words, (size_t)asked->word_count,
			    on_inspected, asked->to.call);
	else if (asked->site)
		answer_no_site(asked->program->sync, &asked->to, asked->site);
	else
		inspect_all(asked);
}

/* "diff --peer [NAME] ..." is the question "diff peer ...", of that site. */
static void diff(struct asked *asked)
{
	static char action[] = "peer";
	int kept = 1;
	bool is_said = false;

	for (int i = 1; i < asked->word_count; i++) {
		char *word = asked->words[i];

		if (strncmp(word, "--peer", 6) != 0 || (word[6] && word[6] != '=')) {
			asked->words[kept++] = word;
			continue;
		}
		if (!is_said)
			asked->words[kept++] = action;
		is_said = true;
		if (word[6])
			asked->site = word + 7;
		else if (i + 1 < asked->word_count && asked->words[i + 1][0] != '-')
			asked->site = asked->words[++i];
	}
	asked->word_count = kept;
	inspect(asked);
}

/* --- which ------------------------------------------------------------------------------------ */

static const struct {
	const char *word;
	void (*answer)(struct asked *asked);
} verbs[] = {
	{"status", status},
	{"peers", peers},
	{"conflicts", inspect},
	{"diff", diff},
	{"pending", inspect},
	{"pause", pause_or_resume},
	{"resume", pause_or_resume},
	{"token", token},
	{"wait", wait_for},
	{"pair", pair},
	{"trace", trace},
	{"site-purge", site_command},
	{"site-set-preview", site_command},
	{"site-confirm-restore", site_command},
};

/* What counts for all verbs; --output stays for those who read it themselves. */
static bool take_flags(struct asked *asked, int count, char **words)
{
	asked->words = words;
	for (int i = 0; i < count; i++) {
		int at = i;
		const char *site = flag_value(count, words, &i, "--site");
		const char *form = site ? NULL : flag_value(count, words, &i, "--output");

		if (site)
			asked->site = site;
		else
			while (at <= i)
				words[asked->word_count++] = words[at++];
		if (form && strcmp(form, "json") != 0 && strcmp(form, "text") != 0)
			return false;
		if (form)
			asked->to.form = form[0] == 'j' ? OUT_JSON : OUT_TEXT;
	}
	return true;
}

void answers_on_call(void *context, struct control_call *call, char **words, int word_count)
{
	struct asked asked = {.program = context, .to.call = call};

	audit_call(call, words, word_count);
	if (!take_flags(&asked, word_count, words)) {
		answer_text(&asked, EXIT_USAGE, "kedge: --output must be text or json\n");
		return;
	}
	for (size_t i = 0; asked.word_count && i < sizeof(verbs) / sizeof(*verbs); i++)
		if (!strcmp(asked.words[0], verbs[i].word)) {
			verbs[i].answer(&asked);
			return;
		}
	answer_text(
		&asked, EXIT_USAGE,
		"kedge: the running server does not know this command. Restart the server, so that"
		" it runs the installed version.\n");
}
