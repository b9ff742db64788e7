/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/lasting.h"

#include "deploy/machine/doctor/public_text.h"
#include "deploy/machine/doctor/verdict.h"
#include "shim/output/problems.h"
#include "sync/core/object/object_json.h"

#include <ctype.h>
#include <string.h>

/* An entry has the start, whether the finding is reported, and whether it may miss one run.
 * A finding that has been reported stays so, even if its new cause has a longer grace period. */
static bool has_lasted(const struct lasting *lasting, const struct finding *finding)
{
	json_int_t since_s = lasting->now_s;
	int is_reported = false;
	const json_t *entry;
	char key[256];

	snprintf(key, sizeof(key), "%s %s %d", finding->alert, finding->subject, finding->level);
	entry = json_object_get(lasting->since, key);
	(void)json_unpack((json_t *)(entry ? entry : json_object_get(lasting->previous, key)),
			  "[Ib]", &since_s, &is_reported);
	is_reported |= since_s <= lasting->now_s - finding->grace_s;
	json_object_set_new(
		lasting->since, key,
		json_pack("[Ibb]", since_s, is_reported, finding->grace_s > GRACE_RESTART_S));
	return is_reported;
}

/* The doctor prints phrases, but the status shows sentences.  Names of programs keep their case. */
static json_t *sentence(const char *phrase)
{
	static const char *const programs[] = {"kedge", "k3s",	   "k0s",      "rke2",
					       "kube",	"systemd", "systemctl"};
	size_t size = strlen(phrase);
	char text[2 * PUBLIC_TEXT_BYTES];
	bool is_name = false;

	snprintf(text, sizeof(text), "%s%s", phrase, size && phrase[size - 1] != '.' ? "." : "");
	for (size_t i = 0; i < sizeof(programs) / sizeof(*programs); i++)
		is_name |= !strncmp(text, programs[i], strlen(programs[i]));
	if (!is_name)
		text[0] = (char)toupper((unsigned char)text[0]);
	return out_json_text(bytes_of_string(text));
}

static void add(const struct lasting *lasting, const struct finding *finding,
		enum severity severity, const char *source)
{
	if (has_lasted(lasting, finding))
		json_array_append_new(lasting->reported,
				      json_pack("{ss ss ss ss so so so*}", "alert", finding->alert,
						"severity", severity_name(severity), "subject",
						finding->subject, "source", source, "says",
						sentence(finding->text), "do",
						sentence(finding->mend), "is-cause",
						finding->is_cause ? json_true() : NULL));
}

static enum severity severity_of(const struct finding *finding, enum problem_id id)
{
	if (finding->level == FINDING_UNKNOWN)
		return SEVERITY_UNKNOWN;
	if (finding->is_urgent)
		return SEVERITY_CRITICAL;
	if (finding->level == FINDING_WRONG)
		return problem_kinds[id].severity;
	return finding->level == FINDING_WARNING && finding->alert ? SEVERITY_WARNING
								   : SEVERITY_INFO;
}

void lasting_add_findings(const struct lasting *lasting, const struct findings *findings)
{
	for (size_t i = 0; i < findings->count; i++) {
		struct finding finding = findings->list[i];
		enum problem_id id =
			finding.alert ? problem_named(finding.alert) : PROBLEM_MACHINE_CHECK;
		enum severity severity = severity_of(&finding, id);

		if (finding.level == FINDING_OK || !finding.text || !finding.subject)
			continue;
		if (!finding.alert)
			finding.grace_s = GRACE_BOOT_S;
		finding.alert = problem_kinds[id].name;
		if (!finding.mend)
			finding.mend = SEE_DOCTOR;
		add(lasting, &finding, severity, "machine");
	}
}

/* The members of a pair wait or run alone in every reboot.  A member that asks for a promotion
 * has already waited. */
static int problem_grace_s(const json_t *status, enum problem_id id)
{
	if (id == PROBLEM_PAIR_WAITS)
		return object_json_at(status, "pair-status.waiting") ? 0 : GRACE_CHANGE_S;
	return problem_kinds[id].severity == SEVERITY_CRITICAL ? GRACE_RESTART_S : GRACE_BOOT_S;
}

/* The hub sees most problems of the link itself, and their texts can name keys. */
static bool is_known_at_hub(const json_t *problem, enum problem_id id)
{
	return json_object_get(problem, "site") && id != PROBLEM_ENGINE_DEAD &&
	       id != PROBLEM_KEY_TOO_LARGE;
}

void lasting_add_problems(const struct lasting *lasting, const json_t *status, const char *data_dir)
{
	const json_t *problems = json_object_get(status, "problems");

	for (size_t i = 0; i < json_array_size(problems); i++) {
		const json_t *problem = json_array_get(problems, i);
		enum severity severity = severity_named(object_json_text(problem, "severity"));
		char says[PUBLIC_TEXT_BYTES], remedy[PUBLIC_TEXT_BYTES];
		struct finding finding = {
			.alert = object_json_text(problem, "alert"),
			.subject = "server",
			.text = public_text(object_json_text(problem, "says"), data_dir, says),
			.mend = public_text(object_json_text(problem, "do"), data_dir, remedy),
			.is_cause = problem_is_cause(problem),
		};
		enum problem_id id = problem_named(finding.alert);

		if (!severity_needs_operator(severity) || is_known_at_hub(problem, id) ||
		    object_json_is(problem, "source", "machine"))
			continue;
		if (id == PROBLEM_CLIENTS_LOCKED_OUT) /* The full remedy names a user. */
			finding.mend = problem_kinds[id].remedy;
		finding.grace_s = problem_grace_s(status, id);
		add(lasting, &finding, severity, "server");
	}
}

static bool has_finding(const json_t *reported, size_t count, const char *alert,
			const char *subject)
{
	for (size_t i = 0; i < count; i++)
		if (object_json_is(json_array_get(reported, i), "alert", alert) &&
		    object_json_is(json_array_get(reported, i), "subject", subject))
			return true;
	return false;
}

bool lasting_finish(const struct lasting *lasting, bool has_status, const json_t *last_reported)
{
	size_t count = json_array_size(lasting->reported), i;
	bool is_inconclusive =
		!has_status && !has_finding(lasting->reported, count,
					    problem_kinds[PROBLEM_SERVER_DOWN].name, "service");
	const char *key;
	json_t *old;

	if (is_inconclusive)
		json_object_update_missing(lasting->since, (json_t *)lasting->previous);
	json_object_foreach((json_t *)lasting->previous, key, old)
	{
		if (!json_object_get(lasting->since, key) && json_is_true(json_array_get(old, 2)))
			json_object_set_new(lasting->since, key,
					    json_pack("[OOb]", json_array_get(old, 0),
						      json_array_get(old, 1), false));
	}
	json_array_foreach(last_reported, i, old)
	{
		if (is_inconclusive &&
		    !has_finding(lasting->reported, count, object_json_text(old, "alert"),
				 object_json_text(old, "subject")))
			json_array_append(lasting->reported, old);
	}
	return is_inconclusive;
}
