/* SPDX-License-Identifier: Apache-2.0 */
/* ask_verb.c - the client side of the commands that the running server answers.
 *
 * The server may be older than this program, and release 0.3.0 ignores flags that it does not know.
 * So a request is sent in the oldest form with the same meaning, and a request that 0.3.0 cannot
 * honor is sent under a word that it refuses. */
#include "shim/app/cli/verb.h"

#include "shim/app/runtime/control.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/output/yaml_print.h"

#include <string.h>

#define OLD_SERVER_REMEDY "Restart the server, so that it runs the installed version"

/* --- requests --------------------------------------------------------------------------------- */

static int send_request(const struct invocation *call, control_receive_fn *receive, void *context)
{
	const char *words[2 * INVOCATION_FLAGS_MAX + 8];
	char request[64], *rest = request;
	int count = 0;

	if (call->argument && call->argument[0] == '-')
		return verb_usage_error(call, "the argument must not begin with a dash.");
	snprintf(request, sizeof(request), "%s", call->request);
	while (rest)
		words[count++] = strsep(&rest, " ");
	if (call->argument)
		words[count++] = call->argument;
	for (size_t i = 0; i < call->flag_count; i++) {
		const struct given_flag *flag = &call->flags[i];

		if (flag->value && !flag->value[0] && !strcmp(flag->name, "--peer"))
			continue; /* a site has only one peer */
		words[count++] = flag->sent_as;
		if (flag->value)
			words[count++] = flag->value;
	}
	if (call->format != OUTPUT_TEXT) {
		words[count++] = "--output";
		words[count++] = "json";
	}
	return control_request(call->location.control_socket, words, count, receive, context);
}

static bool collect(void *context, int exit_status, struct bytes part)
{
	(void)exit_status;
	return buffer_append(context, part);
}

/* An error that the server did not send as JSON is printed as it is. */
static int print_answer(const struct invocation *call, int status, struct bytes answer)
{
	if (!status)
		return verb_print_json(call, answer);
	if (call->format != OUTPUT_YAML || !yaml_print(answer, stderr))
		fwrite(answer.data, 1, answer.size, stderr);
	return status;
}

int ask_server(const struct invocation *call)
{
	struct buffer answer = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	int status = send_request(call, collect, &answer);

	status = print_answer(call, status, buffer_bytes(&answer));
	buffer_fini(&answer);
	return status;
}

/* The text form has the member `warning` instead of `complete`. */
static bool is_incomplete(enum output_format format, struct bytes answer)
{
	json_t *json;
	bool is_false;

	if (format == OUTPUT_TEXT)
		return answer.size &&
		       memmem(answer.data, answer.size, "\nwarning: ", strlen("\nwarning: "));
	json = json_loadb((const char *)answer.data, answer.size, JSON_ALLOW_NUL, NULL);
	is_false = json_is_false(json_object_get(json, "complete"));
	json_decref(json);
	return is_false;
}

int query_server(const struct invocation *call)
{
	struct buffer answer = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	int status = send_request(call, collect, &answer);

	status = print_answer(call, status, buffer_bytes(&answer));
	if (!status && is_incomplete(call->format, buffer_bytes(&answer)))
		status = EXIT_FAILED;
	buffer_fini(&answer);
	return status;
}

/* --- status ----------------------------------------------------------------------------------- */

static int judge_status(struct bytes answer)
{
	json_t *status = json_loadb((const char *)answer.data, answer.size, JSON_ALLOW_NUL, NULL);
	const json_t *verdict = json_object_get(status, "needs-operator");
	int exit_status =
		json_is_false(verdict) && !json_is_false(json_object_get(status, "complete"))
			? EXIT_OK
			: EXIT_FAILED;

	if (!verdict)
		verb_cannot("the running server does not report its problems. " OLD_SERVER_REMEDY,
			    "check the server");
	json_decref(status);
	return exit_status;
}

int status_run(const struct invocation *call)
{
	struct buffer answer = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	struct invocation plain = *call, as_json;
	int status;

	if (!invocation_has(call, "--check"))
		return ask_server(call);
	invocation_remove(&plain, "--check");
	as_json = plain;
	as_json.format = OUTPUT_JSON;
	status = send_request(&as_json, collect, &answer);
	if (!status && call->format == OUTPUT_TEXT)
		status = ask_server(&plain);
	else
		status = print_answer(call, status, buffer_bytes(&answer));
	if (!status)
		status = judge_status(buffer_bytes(&answer));
	buffer_fini(&answer);
	return status;
}

/* --- trace ------------------------------------------------------------------------------------ */

struct tracing {
	enum output_format format;
	struct buffer line;
};

/* Each line is a JSON object on one line, which is also a YAML document. */
static bool print_trace_line(struct tracing *tracing)
{
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	bool fits = plain_append(&text, PLAIN_STRING, buffer_bytes(&tracing->line));

	if (fits)
		printf("%s{\"text\": \"%.*s\"}\n", tracing->format == OUTPUT_YAML ? "--- " : "",
		       (int)text.size, (const char *)buffer_bytes(&text).data);
	buffer_fini(&text);
	tracing->line.size = 0;
	return fits && !fflush(stdout);
}

static bool receive_trace(void *context, int exit_status, struct bytes part)
{
	struct tracing *tracing = context;
	bool ok = true;

	if (exit_status || tracing->format == OUTPUT_TEXT)
		return control_print(NULL, exit_status, part);
	for (size_t i = 0; ok && i < part.size; i++)
		ok = part.data[i] == '\n'
			     ? print_trace_line(tracing)
			     : buffer_append(&tracing->line, bytes_of(part.data + i, 1));
	return ok;
}

int trace_run(const struct invocation *call)
{
	struct tracing tracing = {call->format, BUFFER_INIT(CONTROL_SAID_BYTES_MAX)};
	int status = send_request(call, receive_trace, &tracing);

	buffer_fini(&tracing.line);
	return status;
}

/* --- pending ---------------------------------------------------------------------------------- */

int pending_decide_run(const struct invocation *call)
{
	if (call->argument && invocation_has(call, "--all"))
		return verb_usage_error(call, "specify either KEY or --all, not both.");
	return ask_server(call);
}

/* --- the pair --------------------------------------------------------------------------------- */

static int ask_as(const struct invocation *call, const char *request, bool needs_new_server)
{
	struct invocation renamed = *call;
	int status;

	renamed.request = request;
	invocation_remove(&renamed, "--force");
	status = ask_server(&renamed);
	if (status == EXIT_USAGE && needs_new_server && call->format == OUTPUT_TEXT)
		verb_cannot("the running server does not support this request, and nothing was"
			    " changed. " OLD_SERVER_REMEDY,
			    "run `kedge %s`", call->command);
	return status;
}

int pair_switchover_run(const struct invocation *call)
{
	if (invocation_has(call, "--dry-run"))
		return ask_as(call, "pair switchover", true);
	return ask_as(call, "pair switch", false);
}

int pair_go_on_run(const struct invocation *call)
{
	if (invocation_has(call, "--dry-run"))
		return ask_as(call, "pair promote --force", true);
	return ask_as(call, "pair go-on", false);
}

int pair_replace_run(const struct invocation *call)
{
	struct invocation request = *call;

	if (!invocation_has(call, "--dry-run"))
		return ask_server(call);
	invocation_remove(&request, "--dry-run");
	return ask_as(&request, "pair replace-preview", false);
}

int pair_promote_run(const struct invocation *call)
{
	if (invocation_has(call, "--force"))
		return pair_go_on_run(call);
	return ask_as(call, "pair promote", true);
}
