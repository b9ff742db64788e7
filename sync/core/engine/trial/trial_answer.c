/* SPDX-License-Identifier: Apache-2.0 */
/* trial_answer.c - turns the answers of an API server into the verdict of a trial. */
#include "shim/base/slice.h"
#include "shim/base/utf8.h"
#include "sync/core/engine/trial/trial.h"
#include "sync/core/engine/trial/trial_hold.h"
#include "sync/core/object/object_json.h"

#include <assert.h>
#include <http_parser.h>

#define ANSWER_BYTES_SHOWN 1024

#define POLICY_DENIAL "is forbidden: ValidatingAdmissionPolicy '"
#define NOT_SERVED "the server could not find the requested resource"
#define UNREACHABLE_START "Internal error occurred: failed calling webhook \""

/* The reason is one line, because policy engines answer with several. */
static bool conclude(struct trial *trial, enum trial_verdict verdict, const char *preface,
		     struct bytes text, struct arena *arena)
{
	size_t size = strlen(preface), limit = utf8_fit(text, ANSWER_BYTES_SHOWN);
	char *why = arena_alloc(arena, size + limit + 1);

	if (!why)
		return false;
	memcpy(why, preface, size + 1);
	for (size_t i = 0; i < limit; i++)
		if (text.data[i] > ' ' && text.data[i] != 0x7f)
			why[size++] = (char)text.data[i];
		else if (size && why[size - 1] != ' ')
			why[size++] = ' ';
	trial->verdict = verdict;
	trial->why = slice_trim(bytes_of(why, size));
	return true;
}

/* Returns the first member that `one` has with another value than `other`, or NULL. */
static const char *find_difference(json_t *one, const json_t *other)
{
	const char *name;
	json_t *value;

	json_object_foreach(one, name, value)
	{
		if (!json_equal(value, json_object_get(other, name)))
			return name;
	}
	return NULL;
}

/* Sync stores the Pod as it was sent, but the webhooks have judged the Pod in the answer. */
static bool compare_specs(struct trial *trial, const json_t *answer, struct arena *arena)
{
	const struct bytes body = trial->requests.list[trial->answered].body;
	json_t *sent = json_loadb((const char *)body.data, body.size, JSON_ALLOW_NUL, NULL);
	json_t *before = json_object_get(sent, "spec"), *after = json_object_get(answer, "spec");
	const char *name = find_difference(after, before);
	bool ok = sent;

	if (!name)
		name = find_difference(before, after);
	if (ok && name)
		ok = conclude(trial, TRIAL_REFUSED,
			      "the site's admission would change this Pod, which sync stores "
			      "unchanged. Create it with a workload, such as a Job, or correct the "
			      "field spec.",
			      bytes_of_string(name), arena);
	json_decref(sent);
	return ok;
}

static bool take_refusal(struct trial *trial, unsigned status, const json_t *answer,
			 struct bytes body, struct arena *arena)
{
	const char *message = object_json_text(answer, "message");
	const struct bytes text = message[0] ? bytes_of_string(message) : body;
	struct bytes rest = text;

	if (slice_skip(&rest, TRIAL_DENIAL) || strstr(message, POLICY_DENIAL))
		return conclude(trial, TRIAL_REFUSED, "", text, arena);
	if (status == HTTP_STATUS_CONFLICT && trial->requests.name_is_taken && !trial->answered &&
	    object_json_is(answer, "reason", "AlreadyExists"))
		return true;
	if (slice_skip(&rest, UNREACHABLE_START) &&
	    !arena_copy(arena, slice_until(rest, '"'), &trial->unreachable))
		return false;
	return conclude(
		trial, TRIAL_FAILED,
		status ? "kedge tries again after this answer of the site's API server: "
		       : "kedge tries again, because the site's API server does not answer: ",
		text, arena);
}

bool trial_take_answer(struct trial *trial, unsigned status, struct bytes body, struct arena *arena)
{
	bool is_ok = status >= HTTP_STATUS_OK && status < HTTP_STATUS_MULTIPLE_CHOICES, ok = true;
	json_t *answer = NULL;

	assert(trial->verdict == TRIAL_OPEN && trial->answered < trial->requests.count);
	if (status == HTTP_STATUS_NOT_FOUND && trial->requests.fallback.method && body.size &&
	    memmem(body.data, body.size, NOT_SERVED, strlen(NOT_SERVED))) {
		trial->requests.list[0] = trial->requests.fallback;
		trial->requests.fallback.method = NULL;
		return true;
	}
	if (status && (!is_ok || trial->requests.keeps_spec))
		answer = json_loadb((const char *)body.data, body.size, JSON_ALLOW_NUL, NULL);
	if (!is_ok)
		ok = take_refusal(trial, status, answer, body, arena);
	else if (trial->requests.keeps_spec)
		ok = compare_specs(trial, answer, arena);
	json_decref(answer);
	if (++trial->answered == trial->requests.count && trial->verdict == TRIAL_OPEN)
		trial->verdict = TRIAL_PASSED;
	return ok;
}
