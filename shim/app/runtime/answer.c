/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/answer.h"

#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "sync/service/asks.h"

static void answer(const struct answer_to *to, int exit_status, const char *name, const char *text)
{
	bool is_error = exit_status != EXIT_OK;
	struct buffer buffer = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	struct out out;
	bool fits;

	if (to->form == OUT_JSON) {
		out_init(&out);
		out_bytes(&out, name, bytes_of_string(text));
		fits = !out_print(&out, OUT_JSON, &buffer);
		out_fini(&out);
	} else {
		fits = buffer_append_format(&buffer, "%s", is_error ? "kedge: " : "") &&
		       plain_append(&buffer, PLAIN_TEXT, bytes_of_string(text)) &&
		       buffer_append(&buffer, BYTES_LITERAL("\n"));
	}
	if (fits)
		control_answer(to->call, exit_status, buffer_bytes(&buffer));
	else
		control_answer(to->call, EXIT_FAILED, BYTES_LITERAL("kedge: out of memory\n"));
	buffer_fini(&buffer);
}

void answer_say(const struct answer_to *to, const char *name, const char *text)
{
	answer(to, EXIT_OK, name, text);
}

void answer_error(const struct answer_to *to, int exit_status, const char *problem)
{
	answer(to, exit_status, "error", problem);
}

void answer_out(const struct answer_to *to, int exit_status, struct out *out)
{
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);

	if (out_print(out, to->form, &text))
		answer_error(to, EXIT_FAILED, "cannot send the answer: it is too large");
	else
		control_answer(to->call, exit_status, buffer_bytes(&text));
	buffer_fini(&text);
	out_fini(out);
}

void answer_no_site(struct sync_daemon *sync, const struct answer_to *to, const char *site)
{
	char problem[SYNC_PROBLEM_BYTES];
	bool is_usage = sync_daemon_explain_site(sync, site, problem);

	answer_error(to, is_usage ? EXIT_USAGE : EXIT_FAILED, problem);
}

int answer_exit_status(enum answer_status status)
{
	static const int exits[] = {
		[ANSWER_OK] = EXIT_OK,
		[ANSWER_FAILED] = EXIT_FAILED,
		[ANSWER_NOT_YET] = EXIT_FAILED,
		[ANSWER_OVERRULED] = EXIT_OVERRULED,
	};

	return exits[status];
}
