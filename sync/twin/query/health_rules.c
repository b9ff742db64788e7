/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/health_rules.h"

#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"
#include "sync/twin/query/health_test.h"
#include "sync/twin/query/json_template.h"

#include <pthread.h>
#include <stdio.h>

#define JOB_KEY_BYTES_MAX 512 /* fits a namespace and a name */
#define OVER_LIMIT "the health rule exceeds a limit for this object"

static const char *const test_lists[] = {"observed", "failed",	 "progressing",
					 "ready",    "unjudged", NULL};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static json_t *shipped; /* immutable after load() */

static void load(void)
{
	static const uint8_t text[] = {
#include "sync/twin/query/health_rules.inc"
	};

	shipped = json_loadb((const char *)text, sizeof(text), 0, NULL);
}

const json_t *health_rules_shipped(void)
{
	pthread_once(&once, load);
	return shipped;
}

/* --- validation ------------------------------------------------------------------------------- */

static bool names_kind(const json_t *rule, const char *kind)
{
	const json_t *kinds = json_object_get(rule, "kinds");

	for (size_t i = 0; i < json_array_size(kinds); i++)
		if (!strcmp(json_string_value(json_array_get(kinds, i)), kind))
			return true;
	return !kinds;
}

static const char *check_subject(const json_t *rule)
{
	const char *group = json_string_value(json_object_get(rule, "group"));
	const json_t *kinds = json_object_get(rule, "kinds");
	bool is_list = !kinds || json_array_size(kinds);

	if (!group || strchr(group, '/') || !strcmp(group, "v1"))
		return "set group to an API group without its version, or to \"\" for the core "
		       "group";
	for (size_t i = 0; i < json_array_size(kinds); i++) {
		const char *kind = json_string_value(json_array_get(kinds, i));

		is_list &= kind && *kind >= 'A' && *kind <= 'Z';
	}
	if (!is_list)
		return "kinds must list kinds such as Plan, and not resources such as plans";
	if (!*group && (names_kind(rule, "ConfigMap") || names_kind(rule, "Secret") ||
			names_kind(rule, "ServiceAccount")))
		return "ConfigMaps, Secrets and ServiceAccounts have no status. Name other kinds";
	if (!strcmp(group, "batch") && names_kind(rule, "Job"))
		return "a Job is always judged by its result. Name other kinds";
	return NULL;
}

static const char *check_job(const json_t *rule)
{
	const char *text = object_json_text(rule, "job"), *rest;
	struct json_template *template = *text ? json_template_parse(text, &rest) : NULL;
	bool is_valid = !json_object_get(rule, "job") || (template && *text != '.');

	json_template_free(template);
	return is_valid ? NULL : "job must be a JSONPath template such as {.status.jobName}";
}

static const char *check_tests(const json_t *rule, size_t index, const char *list, char *field)
{
	const json_t *tests = json_object_get(rule, list);
	const char *problem = NULL;

	snprintf(field, HEALTH_FIELD_BYTES, "health[%zu].%s", index, list);
	if (tests && (!json_array_size(tests) || json_array_size(tests) > HEALTH_TESTS_MAX))
		return "use a list of 1 to 16 tests";
	for (size_t i = 0; !problem && i < json_array_size(tests); i++) {
		snprintf(field, HEALTH_FIELD_BYTES, "health[%zu].%s[%zu]", index, list, i);
		problem = health_test_check(json_array_get(tests, i));
	}
	return problem;
}

/* A rule without tests must say so, because a misspelled field is pruned and would leave one. */
static const char *check_purpose(const json_t *rule)
{
	bool has_tests = json_object_get(rule, "job");

	for (const char *const *list = test_lists; *list; list++)
		has_tests |= json_object_get(rule, *list) != NULL;
	return has_tests != json_is_true(json_object_get(rule, "alwaysReady"))
		       ? NULL
		       : "use either tests, such as ready and failed, or alwaysReady: true";
}

const char *health_rules_check(const json_t *rules, char ret_field[HEALTH_FIELD_BYTES])
{
	const char *problem = NULL;

	snprintf(ret_field, HEALTH_FIELD_BYTES, "health");
	if (rules && (!json_is_array(rules) || json_array_size(rules) > HEALTH_RULES_MAX))
		return "use a list of up to 64 rules";
	for (size_t i = 0; !problem && i < json_array_size(rules); i++) {
		const json_t *rule = json_array_get(rules, i);

		snprintf(ret_field, HEALTH_FIELD_BYTES, "health[%zu]", i);
		problem = check_subject(rule);
		problem = problem ? problem : check_job(rule);
		problem = problem ? problem : check_purpose(rule);
		for (const char *const *list = test_lists; !problem && *list; list++)
			problem = check_tests(rule, i, *list, ret_field);
	}
	return problem;
}

/* --- lists of tests --------------------------------------------------------------------------- */

/* Returns `state` if a test matches.  A match of an earlier generation is only a reason to wait,
 * and none if the same condition is also there for the present generation: a route keeps the
 * entries of a controller that was uninstalled. */
static struct object_health if_any(const json_t *tests, const json_t *object,
				   enum object_health_state state)
{
	struct object_health health = {.state = OBJECT_READY};

	for (size_t i = 0; i < json_array_size(tests); i++) {
		struct health_finding finding = health_test_run(json_array_get(tests, i), object);

		finding.match.state = state;
		if (finding.matches)
			return finding.match;
		if (finding.is_over_limit)
			health = object_health_because(OBJECT_PROGRESSING, OVER_LIMIT);
		else if (finding.has_stale_match && !finding.mismatches)
			health = finding.mismatch;
	}
	return health;
}

static struct object_health ready_if_all(const json_t *tests, const json_t *object)
{
	bool is_dated = json_is_integer(object_json_at(object, "status.observedGeneration"));
	bool has_stale = false;

	for (size_t i = 0; i < json_array_size(tests); i++) {
		struct health_finding finding = health_test_run(json_array_get(tests, i), object);

		if (finding.is_over_limit)
			return object_health_because(OBJECT_PROGRESSING, OVER_LIMIT);
		if (!finding.is_skipped && (finding.mismatches || !finding.matches))
			return finding.mismatch;
		is_dated |= finding.is_dated;
		has_stale |= finding.stale > 0;
	}
	return (struct object_health){.state = OBJECT_READY,
				      .may_be_stale = !is_dated || has_stale};
}

static bool is_observed(const json_t *rule, const json_t *object)
{
	return !object_health_is_stale(object, json_object_get(object, "status")) &&
	       ready_if_all(json_object_get(rule, "observed"), object).state == OBJECT_READY;
}

static struct object_health by_tests(const json_t *rule, const json_t *object)
{
	struct object_health health =
		if_any(json_object_get(rule, "failed"), object, OBJECT_FAILED);

	/* The failure may be the reason why the controller does not take up the change. */
	if (!is_observed(rule, object))
		return object_health_because(OBJECT_PROGRESSING, OBJECT_NOT_OBSERVED "%s%s",
					     health.state == OBJECT_FAILED ? ", and " : "",
					     health.state == OBJECT_FAILED ? health.reason : "");
	if (health.state == OBJECT_READY)
		health = if_any(json_object_get(rule, "progressing"), object, OBJECT_PROGRESSING);
	return health.state == OBJECT_READY ? ready_if_all(json_object_get(rule, "ready"), object)
					    : health;
}

/* --- objects whose work a Job does ------------------------------------------------------------ */

static bool write_job_key(const json_t *rule, const json_t *object, struct buffer *key)
{
	const char *rest;
	struct json_template *template = json_template_parse(object_json_text(rule, "job"), &rest);
	bool ok = template &&
		  buffer_append_format(key, "jobs/%s/",
				       object_json_text(object, "metadata.namespace")) &&
		  json_template_apply(template, object, key) && buffer_append(key, bytes_of("", 1));

	json_template_free(template);
	return ok;
}

/* A suspended Job is not a result, because helm-controller creates its Jobs that way. */
static struct object_health result_of(const json_t *job, const char *key)
{
	if (object_json_at(job, "metadata.deletionTimestamp"))
		return object_health_because(OBJECT_PROGRESSING, "%s is being replaced", key);
	if (object_json_is(object_json_condition(job, "Failed"), "status", "True"))
		return object_health_because(OBJECT_FAILED, "%s has failed", key);
	if (!object_json_is(object_json_condition(job, "Complete"), "status", "True"))
		return object_health_because(OBJECT_PROGRESSING, "%s is not complete", key);
	return (struct object_health){.state = OBJECT_READY, .may_be_stale = true};
}

static struct object_health with_job(const json_t *rule, const json_t *object, json_t *job,
				     const char *key)
{
	struct object_health health = object_health_because(OBJECT_PROGRESSING, OVER_LIMIT);
	json_t *both = json_copy((json_t *)object);

	if (!json_object_set(both, "job", job))
		health = by_tests(rule, both);
	json_decref(both);
	return health.state == OBJECT_READY ? result_of(job, key) : health;
}

static struct object_health by_job(const struct health_sources *sources, const json_t *rule,
				   const json_t *object)
{
	struct object_health health =
		if_any(json_object_get(rule, "failed"), object, OBJECT_FAILED);
	struct buffer buffer = BUFFER_INIT(JOB_KEY_BYTES_MAX);
	const char *key = write_job_key(rule, object, &buffer)
				  ? (const char *)buffer_bytes(&buffer).data
				  : NULL;
	json_t *job = NULL;

	if (!key)
		health = object_health_because(OBJECT_PROGRESSING, OVER_LIMIT);
	else if (!sources->read_job || !sources->read_job(sources->context, key, &job))
		health.is_unjudged = true;
	else if (job)
		health = with_job(rule, object, job, key);
	else if (health.state == OBJECT_READY)
		health = object_health_because(OBJECT_PROGRESSING, "%s is absent", key);
	json_decref(job);
	buffer_fini(&buffer);
	return health;
}

/* --- rules ------------------------------------------------------------------------------------ */

static bool applies_to(const json_t *rule, const json_t *object)
{
	const char *version = object_json_text(object, "apiVersion"), *slash = strchr(version, '/');

	return slice_is(bytes_of(version, slash ? (size_t)(slash - version) : 0),
			object_json_text(rule, "group")) &&
	       names_kind(rule, object_json_text(object, "kind"));
}

static bool judge_by(const struct health_sources *sources, const json_t *rules,
		     const json_t *object, struct object_health *ret_health)
{
	for (size_t i = 0; i < json_array_size(rules); i++) {
		const json_t *rule = json_array_get(rules, i), *job = json_object_get(rule, "job");
		bool is_always_ready = json_is_true(json_object_get(rule, "alwaysReady"));
		struct object_health health = {.state = OBJECT_READY};

		if (!applies_to(rule, object))
			continue;
		if (!is_always_ready)
			health = job ? by_job(sources, rule, object) : by_tests(rule, object);
		/* A rule that only names failures does not prove success. */
		if (health.state == OBJECT_READY && !is_always_ready && !job &&
		    !json_object_get(rule, "ready"))
			continue;
		health.is_unjudged |=
			if_any(json_object_get(rule, "unjudged"), object, OBJECT_FAILED).state !=
			OBJECT_READY;
		*ret_health = health;
		return true;
	}
	return false;
}

bool health_rules_judge(const struct health_sources *sources, const json_t *object,
			struct object_health *ret_health)
{
	if (!health_rules_shipped()) {
		*ret_health = object_health_because(OBJECT_PROGRESSING, "out of memory");
		return true;
	}
	return judge_by(sources, sources->rules, object, ret_health) ||
	       judge_by(sources, json_object_get(shipped, "rules"), object, ret_health);
}

struct object_health health_rules_guess(const json_t *object)
{
	struct object_health health = {.state = OBJECT_READY};

	/* This spares most built-in objects the tests. */
	if (object_json_at(object, "status.conditions") || object_json_at(object, "status.phase") ||
	    object_json_at(object, "status.state"))
		health = by_tests(json_object_get(health_rules_shipped(), "otherKinds"), object);
	health.is_unjudged = true;
	return health;
}
