/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/get/get_resources.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_display.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/kind.h"
#include "sync/etcd/ranges.h"

#include <ctype.h>
#include <strings.h>

#define DEFINITIONS "/registry/apiextensions.k8s.io/customresourcedefinitions/"

struct definition_search {
	struct hub_client *hub;
	const struct get_sites *sites;
	json_t *homes;	    /* for each name of a definition, the first site that has it */
	json_t *candidates; /* the names of the definitions that are being read */
	struct bytes label; /* the wanted type, up to its first dot */
	struct get_resource *resource;
	char problem[STORE_PROBLEM_BYTES];
	char unreadable[STORE_PROBLEM_BYTES]; /* about a candidate that could not be decoded */
};

static bool is_same(struct bytes typed, const char *name)
{
	return name && typed.size == strlen(name) &&
	       !strncasecmp((const char *)typed.data, name, typed.size);
}

/* `typed` is empty, GROUP, VERSION.GROUP, or the first labels of GROUP. */
static bool is_in_group(struct bytes typed, const char *group)
{
	struct bytes rest = typed, version = slice_cut(&rest, '.');

	if (!typed.size || (!strncasecmp((const char *)typed.data, group, typed.size) &&
			    strchr(".", group[typed.size])))
		return true;
	return version.size > 1 && version.data[0] == 'v' && isdigit(version.data[1]) &&
	       is_same(rest, group);
}

static bool find_built_in(struct bytes type, struct get_resource *resource)
{
	const struct kind *kind = kind_find(type);
	struct bytes group = type, label = slice_cut(&group, '.');

	if ((is_same(label, "sites") || is_same(label, "site")) &&
	    is_in_group(group, "kedge.dev")) {
		*resource = (struct get_resource){.plural = GET_SITE_RESOURCE};
		return true;
	}
	if (!kind || !kind->names[0])
		return false;
	snprintf(resource->plural, sizeof(resource->plural), "%.*s", (int)strcspn(kind->names, " "),
		 kind->names);
	snprintf(resource->stored, sizeof(resource->stored), "%s", kind->stored);
	resource->is_namespaced = kind->is_namespaced;
	return true;
}

/* --- the names of all definitions ------------------------------------------------------------- */

static void describe_twin(void *context, size_t index, struct key_span *ret_span)
{
	const struct definition_search *search = context;

	key_span_format(ret_span, TWINS_PREFIX "%s" DEFINITIONS, search->sites->list[index].name);
}

static bool take_name(void *context, size_t index, const struct kv *kv)
{
	struct definition_search *search = context;
	const char *site = search->sites->list[index].name;
	char name[GET_NAME_BYTES_MAX + 1] = "";
	struct bytes rest = kv->key;

	if (!slice_skip(&rest, TWINS_PREFIX) || !slice_skip(&rest, site) ||
	    !slice_skip(&rest, DEFINITIONS) || rest.size > GET_NAME_BYTES_MAX)
		return true;
	memcpy(name, rest.data, rest.size);
	if (strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") != rest.size ||
	    !strchr(name, '.') || json_object_get(search->homes, name))
		return true;
	return json_object_size(search->homes) < GET_DEFINITIONS_MAX &&
	       !json_object_set_new(search->homes, name, json_string(site));
}

static enum status list_definitions(struct definition_search *search)
{
	const struct ranges_job job = {.count = search->sites->count,
				       .revision = search->hub->revision,
				       .keys_only = true,
				       .describe = describe_twin,
				       .take = take_name,
				       .context = search};

	if (search->homes)
		return STATUS_OK;
	search->homes = json_object();
	return ranges_read(search->hub->etcd, &job, search->problem);
}

/* --- the definition of one type --------------------------------------------------------------- */

static const char *candidate_at(const struct definition_search *search, size_t index)
{
	return json_string_value(json_array_get(search->candidates, index));
}

static const char *home_of(const struct definition_search *search, const char *name)
{
	return json_string_value(json_object_get(search->homes, name));
}

/* A plural is part of a definition's name.  For other names, each definition must be read. */
static bool choose_candidates(struct definition_search *search, struct bytes group, bool by_plural)
{
	const char *name;
	json_t *home;

	json_object_foreach(search->homes, name, home)
	{
		const char *dot = strchr(name, '.');
		bool is_plural =
			(size_t)(dot - name) == search->label.size &&
			!strncasecmp(name, (const char *)search->label.data, search->label.size);

		if (is_in_group(group, dot + 1) && (is_plural || !by_plural) &&
		    json_array_append_new(search->candidates, json_string(name)))
			return false;
	}
	return true;
}

static bool is_named(const json_t *definition, struct bytes label)
{
	const json_t *names = object_json_at(definition, "spec.names");
	const json_t *short_names = json_object_get(names, "shortNames");

	for (size_t i = 0; i < json_array_size(short_names); i++)
		if (is_same(label, json_string_value(json_array_get(short_names, i))))
			return true;
	return is_same(label, object_json_text(names, "plural")) ||
	       is_same(label, object_json_text(names, "singular")) ||
	       is_same(label, object_json_text(names, "kind"));
}

static void describe_candidate(void *context, size_t index, struct key_span *ret_span)
{
	const char *name = candidate_at(context, index);

	key_span_format(ret_span, TWINS_PREFIX "%s" DEFINITIONS "%s", home_of(context, name), name);
}

static bool use_definition(struct definition_search *search, const char *name, json_t *definition)
{
	struct get_resource *resource = search->resource;
	const char *dot = strchr(name, '.');

	if (resource->definition) {
		snprintf(search->problem, sizeof(search->problem),
			 "the name is ambiguous. Specify %.200s or %.200s.", resource->plural,
			 name);
		return false;
	}
	snprintf(resource->plural, sizeof(resource->plural), "%s", name);
	snprintf(resource->stored, sizeof(resource->stored), "%s/%.*s", dot + 1, (int)(dot - name),
		 name);
	resource->is_namespaced = !object_json_is(definition, "spec.scope", "Cluster");
	resource->definition = json_incref(definition);
	return object_display_as_served(definition);
}

static bool take_candidate(void *context, size_t index, const struct kv *kv)
{
	struct definition_search *search = context;
	const char *name = candidate_at(search, index);
	struct object_json object;
	enum object_json_result result = object_json_decode(kv->value, NULL, &object);
	bool ok;

	if (result) {
		snprintf(search->unreadable, sizeof(search->unreadable),
			 "the definition %.200s of the site %s is unreadable: %s. Select other "
			 "sites with --sites.",
			 name, home_of(search, name), object_json_problem(result));
		return true;
	}
	ok = !is_named(object.json, search->label) || use_definition(search, name, object.json);
	json_decref(object.json);
	return ok;
}

static enum status read_candidates(struct definition_search *search, struct bytes group)
{
	struct ranges_job job = {.revision = search->hub->revision,
				 .describe = describe_candidate,
				 .take = take_candidate,
				 .context = search};

	json_array_clear(search->candidates);
	if (!choose_candidates(search, group, true) ||
	    (!json_array_size(search->candidates) && !choose_candidates(search, group, false)))
		return STATUS_CANCELLED;
	job.count = json_array_size(search->candidates);
	return ranges_read(search->hub->etcd, &job, search->problem);
}

static void explain_unknown(struct definition_search *search, struct bytes type)
{
	const struct kind *near = kind_near(type);

	if (search->unreadable[0])
		snprintf(search->problem, sizeof(search->problem), "%s", search->unreadable);
	else if (near && near->names[0])
		snprintf(search->problem, sizeof(search->problem),
			 "there is no such resource type. Did you mean %.*s?",
			 (int)strcspn(near->names, " "), near->names);
	else
		snprintf(search->problem, sizeof(search->problem),
			 "the type is not built in, and no selected site defines it. Run `kedge "
			 "get crds` for a list of the definitions.");
}

static int find_custom(struct definition_search *search, struct bytes type)
{
	struct bytes group = type;
	enum status status;

	search->label = slice_cut(&group, '.');
	search->unreadable[0] = 0;
	snprintf(search->problem, sizeof(search->problem),
		 "the twins have too many definitions for the available memory");
	status = list_definitions(search);
	if (!status)
		status = read_candidates(search, group);
	if (!status && search->resource->definition)
		return EXIT_OK;
	if (!status)
		explain_unknown(search, type);
	return verb_cannot(search->problem, "get \"%.*s\"", (int)type.size,
			   (const char *)type.data);
}

int get_resources_find(struct get_resources *resources, struct hub_client *hub,
		       const struct get_request *request, const struct get_sites *sites)
{
	struct definition_search search = {.hub = hub, .sites = sites, .candidates = json_array()};
	int status = EXIT_OK;

	for (size_t i = 0; !status && i < request->target_count; i++) {
		search.resource = &resources->list[i];
		if (!find_built_in(request->targets[i].type, search.resource))
			status = find_custom(&search, request->targets[i].type);
	}
	json_decref(search.homes);
	json_decref(search.candidates);
	return status;
}

void get_resources_fini(struct get_resources *resources)
{
	for (size_t i = 0; i < GET_TARGETS_MAX; i++)
		json_decref(resources->list[i].definition);
}
