/* SPDX-License-Identifier: Apache-2.0 */
/* site_doctor.c - `kedge doctor --site`: prints what a hub knows about the machines of a site. */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/location.h"
#include "shim/app/runtime/control.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/problem_table.h"
#include "shim/output/machine_report.h"
#include "shim/output/problems.h"

#include <string.h>

#define REQUEST "site-findings"

static bool is_set(const json_t *object, const char *name)
{
	return json_is_true(json_object_get(object, name));
}

static enum severity severity_of(const json_t *finding)
{
	return severity_named(machine_report_text(finding, "severity"));
}

/* --- text ------------------------------------------------------------------------------------- */

static void print_finding(const json_t *finding)
{
	static const char *const marks[] = {[SEVERITY_CRITICAL] = "ERROR",
					    [SEVERITY_WARNING] = "WARNING",
					    [SEVERITY_UNKNOWN] = "unknown",
					    [SEVERITY_INFO] = "note",
					    [SEVERITY_NONE] = "ok"};
	const char *alert = machine_report_text(finding, "alert");
	const char *machine = machine_report_text(finding, "machine");
	const char *subject = machine[0] ? machine : machine_report_text(finding, "subject");
	const char *remedy = machine_report_text(finding, "do");

	plain_line(stdout, "%-7s  %s%s%s%s%s%s", marks[severity_of(finding)], subject,
		   subject[0] ? ": " : "", machine_report_text(finding, "says"),
		   alert[0] ? " (" : "", alert, alert[0] ? ")" : "");
	if (remedy[0])
		plain_line(stdout, "    fix  %s", remedy);
}

/* The problems of a site include those of its machines, which have their own sections.  A cause
 * appears at the top too. */
static void print_findings(const json_t *findings)
{
	for (int is_cause = 1; is_cause >= 0; is_cause--)
		for (size_t i = 0; i < json_array_size(findings); i++) {
			const json_t *finding = json_array_get(findings, i);

			if (problem_is_cause(finding) == is_cause &&
			    (is_cause || !json_object_get(finding, "machine")))
				print_finding(finding);
		}
}

static void print_heading(const json_t *machine)
{
	static const struct {
		json_int_t seconds;
		const char *name;
	} units[] = {{86400, "days"}, {3600, "h"}, {60, "min"}, {1, "s"}};
	json_int_t age_s = json_integer_value(json_object_get(machine, "age-seconds"));
	size_t unit = 0;

	while (units[unit].seconds > 1 && age_s < 2 * units[unit].seconds)
		unit++;
	putchar('\n');
	plain_line(stdout, "Machine %s (kedge %s) reported %lld %s ago.",
		   machine_report_text(machine, "machine"), machine_report_text(machine, "version"),
		   age_s / units[unit].seconds, units[unit].name);
	if (is_set(machine, "superseded"))
		puts("Another machine has replaced it, so its findings no longer count.");
	else if (is_set(machine, "unreachable"))
		puts("The machine seems to be off or cut off, so its present state is unknown.");
	else if (!is_set(machine, "current"))
		puts("This report is outdated, so the machine's present state is unknown.");
}

static void print_machine(const json_t *machine)
{
	const json_t *findings = json_object_get(machine, "findings");
	json_int_t omitted = json_integer_value(json_object_get(machine, "omitted"));

	print_heading(machine);
	print_findings(findings);
	if (omitted)
		printf("Findings that did not fit: %lld. Run `kedge doctor` on the machine.\n",
		       omitted);
	else if (!json_array_size(findings) && is_set(machine, "current") &&
		 !is_set(machine, "unreachable"))
		puts("The checks found no problem.");
}

static void print_promotion(const json_t *promotion)
{
	if (!promotion)
		return;
	putchar('\n');
	plain_line(stdout, "A promotion of machine %s was requested at %s (ID %s).",
		   machine_report_text(promotion, "machine"),
		   machine_report_text(promotion, "requested"),
		   machine_report_text(promotion, "id"));
	plain_line(stdout, "Its phase is \"%s\": %s.", machine_report_text(promotion, "phase"),
		   machine_report_text(promotion, "says"));
}

static const char *connection_of(const json_t *site)
{
	if (!is_set(site, "joined"))
		return "has not joined with its token yet";
	if (is_set(site, "paused"))
		return "is paused";
	return is_set(site, "connected") ? "is connected" : "is disconnected";
}

static void print_site(const json_t *site)
{
	const json_t *problems = json_object_get(site, "problems");
	const json_t *machines = json_object_get(site, "machines");

	plain_line(stdout, "Site %s %s.", machine_report_text(site, "site"), connection_of(site));
	if (!is_set(site, "complete"))
		puts("This hub cannot read its etcd, so reports may be missing or old.");
	print_findings(problems);
	for (size_t i = 0; i < json_array_size(machines); i++)
		print_machine(json_array_get(machines, i));
	if (!json_array_size(machines) && is_set(site, "joined") && is_set(site, "complete"))
		puts("No machine has sent a report, so the state of the machines is unknown.\n"
		     "Run `systemctl enable --now kedge-check.timer` on each of them.");
	print_promotion(json_object_get(site, "promotion"));
}

/* --- the command ------------------------------------------------------------------------------ */

static bool has_critical(const json_t *findings)
{
	for (size_t i = 0; i < json_array_size(findings); i++)
		if (severity_of(json_array_get(findings, i)) == SEVERITY_CRITICAL)
			return true;
	return false;
}

static bool fails(const json_t *site)
{
	const json_t *machines = json_object_get(site, "machines");

	for (size_t i = 0; i < json_array_size(machines); i++) {
		const json_t *machine = json_array_get(machines, i);

		if (is_set(machine, "unreachable") ||
		    (is_set(machine, "current") &&
		     has_critical(json_object_get(machine, "findings"))))
			return true;
	}
	return !is_set(site, "complete") || has_critical(json_object_get(site, "problems"));
}

static int print_answer(const struct invocation *call, struct bytes answer)
{
	json_t *site = json_loadb((const char *)answer.data, answer.size, JSON_ALLOW_NUL, NULL);
	int status = EXIT_OK;

	if (!site)
		return verb_cannot("the server's answer is incomplete. Try again",
				   "check the site");
	if (call->format == OUTPUT_TEXT)
		print_site(site);
	else
		status = verb_print_json(call, answer);
	if (fails(site))
		status = EXIT_FAILED;
	json_decref(site);
	return status;
}

/* The doctor takes the flags of `kedge serve`, of which only three can name a running server. */
static int locate(struct invocation *call)
{
	static const char *const names[] = {"data-dir", "config-file", "control-socket"};
	struct location_flags flags = {.config_file = call->argument, .asks_server = true};
	const char **values[] = {&flags.data_dir, &flags.config_file, &flags.control_socket};
	const size_t count = sizeof(names) / sizeof(*names);

	for (int i = 0; i < call->serve_word_count; i++) {
		const char *word = call->serve_words[i] + strspn(call->serve_words[i], "-");
		struct bytes name = bytes_of(word, strcspn(word, "="));
		size_t flag = 0;

		while (flag < count && !bytes_equal(name, bytes_of_string(names[flag])))
			flag++;
		if (flag == count)
			return verb_usage_error(call, "--%.*s cannot be combined with --site.",
						(int)name.size, word);
		if (!word[name.size] && ++i == call->serve_word_count)
			return verb_usage_error(call, "--%s needs a value.", word);
		*values[flag] = word[name.size] ? word + name.size + 1 : call->serve_words[i];
	}
	call->argument = NULL;
	return location_find(&flags, &call->location);
}

static bool collect(void *context, int exit_status, struct bytes part)
{
	(void)exit_status;
	return buffer_append(context, part);
}

int site_doctor_run(const struct invocation *call)
{
	const char *words[] = {REQUEST, "--site", invocation_text(call, "--site"), "--output",
			       "json"};
	struct buffer answer = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);
	struct invocation located = *call;
	int status = locate(&located);

	if (status)
		return status;
	located.request = REQUEST;
	status = control_request(located.location.control_socket, words,
				 sizeof(words) / sizeof(*words), collect, &answer);
	if (!status)
		status = print_answer(call, buffer_bytes(&answer));
	else if (answer.size)
		(void)ask_server(&located); /* prints the refusal in the requested format */
	buffer_fini(&answer);
	return status;
}
