/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/trial/webhooks.h"

#include "shim/base/slice.h"
#include "sync/core/engine/gate/survey.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/trial/trial_hold.h"
#include "sync/core/object/label_selector.h"
#include "sync/core/object/object_json.h"

#include <stdio.h>

/* --- loading ---------------------------------------------------------------------------------- */

static bool add_revision(void *context, const struct keys_row *row)
{
	struct webhook_list *list = context;

	if (row->live)
		list->signature =
			list->signature * UINT64_C(0x100000001b3) + (uint64_t)row->visible_revision;
	return true;
}

static bool add_configuration(void *context, const struct keys_row *row)
{
	const struct object_json_options options = {.skip_managed_fields = true};
	struct webhook_list *list = context;
	struct object_json configuration;
	json_t *webhooks;

	if (!row->live || object_json_decode(row->value, &options, &configuration))
		return true;
	webhooks = json_object_get(configuration.json, "webhooks");
	if (json_is_array(webhooks) && json_array_extend(list->webhooks, webhooks)) {
		json_decref(list->webhooks);
		list->webhooks = NULL;
	}
	json_decref(configuration.json);
	return list->webhooks;
}

/* add_revision() reads only the index in memory. */
static enum err scan(struct engine *engine, const char *resource, survey_visit_fn *fn,
		     struct webhook_list *list)
{
	const struct bytes registry = rules_registry(engine->config.ledger.rules);
	char prefix[RULES_TEXT_BYTES_MAX + sizeof("/" CRD_FOLDER)];

	snprintf(prefix, sizeof(prefix), "%.*s%s", (int)registry.size, (const char *)registry.data,
		 resource);
	return survey_scan(engine, bytes_of_string(prefix), fn != add_revision, fn, list);
}

static enum err load_list(struct engine *engine, const char *resource, struct webhook_list *list)
{
	struct webhook_list loaded = {0};
	enum err e = scan(engine, resource, add_revision, &loaded);

	if (e || loaded.signature == list->signature)
		return e;
	loaded.webhooks = json_array();
	if (loaded.webhooks)
		e = scan(engine, resource, add_configuration, &loaded);
	if (e || !loaded.webhooks) {
		json_decref(loaded.webhooks);
		return e ? e : fault(ERR_NOMEM, "the webhooks of the site");
	}
	json_decref(list->webhooks);
	*list = loaded;
	return ERR_OK;
}

enum err webhooks_load(struct engine *engine, struct webhooks *webhooks)
{
	enum err e = load_list(engine, VALIDATING_WEBHOOKS "/", &webhooks->validating);

	return e || !json_array_size(webhooks->validating.webhooks)
		       ? e
		       : load_list(engine, MUTATING_WEBHOOKS "/", &webhooks->mutating);
}

enum err webhooks_context(struct engine *engine, const struct webhooks *webhooks,
			  uint64_t *ret_signature)
{
	struct webhook_list all = {.signature = webhooks->validating.signature +
						webhooks->mutating.signature};
	enum err e = scan(engine, "namespaces/", add_revision, &all);

	if (!e)
		e = scan(engine, CRD_FOLDER, add_revision, &all);
	*ret_signature = all.signature;
	return e;
}

void webhooks_fini(struct webhooks *webhooks)
{
	json_decref(webhooks->validating.webhooks);
	json_decref(webhooks->mutating.webhooks);
}

/* --- coverage, as in pkg/admission/plugin/webhook/predicates of k8s.io/apiserver -------------- */

typedef bool word_match_fn(const struct webhook_subject *subject, struct bytes word);

static bool is_operation(const struct webhook_subject *subject, struct bytes word)
{
	return subject->operation ? slice_is(word, subject->operation)
				  : slice_is(word, "CREATE") || slice_is(word, "UPDATE");
}

static bool is_group(const struct webhook_subject *subject, struct bytes word)
{
	return api_resource_has_group(&subject->resource, word);
}

/* Two parts of a Pod's spec can only be changed through their subresources. */
static bool is_resource(const struct webhook_subject *subject, struct bytes word)
{
	struct bytes plural = slice_cut(&word, '/');

	return (slice_is(plural, "*") || bytes_equal(plural, subject->resource.plural)) &&
	       (!word.size || slice_is(word, "*") || slice_is(word, "ephemeralcontainers") ||
		slice_is(word, "resize"));
}

static bool lists(const json_t *rule, const char *name, word_match_fn *matches,
		  const struct webhook_subject *subject)
{
	const json_t *words = json_object_get(rule, name);

	for (size_t i = 0; i < json_array_size(words); i++) {
		const json_t *text = json_array_get(words, i);
		struct bytes word = bytes_of(json_string_value(text), json_string_length(text));

		if (slice_is(word, "*") || matches(subject, word))
			return true;
	}
	return false;
}

static bool has_rule(const json_t *webhook, const struct webhook_subject *subject)
{
	const json_t *rules = json_object_get(webhook, "rules");
	const char *other_scope = subject->resource.namespace.size ? "Cluster" : "Namespaced";

	for (size_t i = 0; i < json_array_size(rules); i++) {
		const json_t *rule = json_array_get(rules, i);

		if (lists(rule, "resources", is_resource, subject) &&
		    lists(rule, "apiGroups", is_group, subject) &&
		    lists(rule, "operations", is_operation, subject) &&
		    !object_json_is(rule, "scope", other_scope))
			return true;
	}
	return false;
}

static bool selects(const json_t *webhook, const char *name, const json_t *object)
{
	const json_t *selector = json_object_get(webhook, name);

	return !selector || label_selector_check(selector) ||
	       label_selector_matches(selector, object_json_at(object, "metadata.labels"));
}

static bool is_selected(const json_t *webhook, const struct webhook_subject *subject)
{
	const json_t *const *objects = subject->objects;

	return (!subject->namespace || selects(webhook, "namespaceSelector", subject->namespace)) &&
	       ((objects[0] && selects(webhook, "objectSelector", objects[0])) ||
		(objects[1] && selects(webhook, "objectSelector", objects[1])));
}

uint64_t webhooks_covering(const struct webhooks *webhooks, const struct webhook_subject *subject)
{
	uint64_t covering = 0;

	for (size_t i = 0; i < json_array_size(webhooks->validating.webhooks); i++) {
		const json_t *webhook = json_array_get(webhooks->validating.webhooks, i);

		if (has_rule(webhook, subject) &&
		    (!subject->operation || is_selected(webhook, subject)))
			covering |= UINT64_C(1) << i % 64;
	}
	return covering;
}

bool webhooks_denier_fails_open(const struct webhooks *webhooks, uint64_t covering,
				struct bytes why)
{
	const struct bytes name = trial_denier(why);
	const bool is_any = trial_was_denied_earlier(why);

	for (size_t i = 0; i < json_array_size(webhooks->validating.webhooks); i++) {
		const json_t *webhook = json_array_get(webhooks->validating.webhooks, i);

		if ((covering >> i % 64 & 1) &&
		    (is_any || slice_is(name, object_json_text(webhook, "name"))) &&
		    object_json_is(webhook, "failurePolicy", "Ignore"))
			return true;
	}
	return false;
}

static const json_t *find_service(const json_t *webhooks, struct bytes name)
{
	for (size_t i = 0; i < json_array_size(webhooks); i++)
		if (slice_is(name, object_json_text(json_array_get(webhooks, i), "name")))
			return object_json_at(json_array_get(webhooks, i), "clientConfig.service");
	return NULL;
}

const json_t *webhooks_find_service(const struct webhooks *webhooks, struct bytes name)
{
	const json_t *service = find_service(webhooks->validating.webhooks, name);

	return service ? service : find_service(webhooks->mutating.webhooks, name);
}
