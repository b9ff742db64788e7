/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/get/get.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "sync/core/object/label_selector.h"
#include "sync/core/object/object_display.h"
#include "sync/core/object/object_json.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/ranges.h"
#include "sync/twin/get/get_coverage.h"
#include "sync/twin/get/get_output.h"
#include "sync/twin/query/object_health.h"

#include <stdlib.h>
#include <time.h>

#define STALE_SITES_NAMED 5 /* in the summary */
#define OVER_LIMIT "the selector or the output format exceeds a limit for this object"

/* Reads the Jobs that health rules name.  The hub's client is busy with the objects meanwhile. */
struct job_reader {
	struct etcd_client *client; /* NULL until the first read */
	const char *site;
	enum status status;
	char problem[STORE_PROBLEM_BYTES];
};

struct get_query {
	struct get_request request;
	struct hub_client hub;
	struct get_sites sites;
	struct get_resources resources;
	struct get_output output;
	struct job_reader jobs;
	size_t target; /* the index of the target that is being read */
	bool was_found[GET_TARGETS_MAX];
	/* Numbers of objects. */
	size_t examined; /* by the field selector */
	size_t printed;
	size_t skipped;
	size_t with_unknown_fields;
};

/* --- reading ---------------------------------------------------------------------------------- */

static void describe_range(void *context, size_t index, struct key_span *ret_span)
{
	const struct get_query *query = context;
	const struct get_resource *resource = &query->resources.list[query->target];
	const struct get_site *site = &query->sites.list[index];
	const char *name = query->request.targets[query->target].name;
	const char *namespace = query->request.namespace;

	if (resource->is_namespaced && namespace)
		key_span_format(ret_span, TWINS_PREFIX "%s/registry/%s/%s/%s", site->name,
				resource->stored, namespace, name ? name : "");
	else
		key_span_format(ret_span, TWINS_PREFIX "%s/registry/%s/%s", site->name,
				resource->stored, name && !resource->is_namespaced ? name : "");
}

static bool has_name(struct bytes key, const char *name)
{
	size_t size = strlen(name);

	return key.size > size && key.data[key.size - size - 1] == '/' &&
	       !memcmp(key.data + key.size - size, name, size);
}

static bool read_job(void *context, const char *key, json_t **ret_job)
{
	struct get_query *query = context;
	struct job_reader *jobs = &query->jobs;
	struct object_json job = {0};
	struct key_span span;
	struct kv kv;

	if (!jobs->client && etcd_client_new(&query->hub.access, &jobs->client, jobs->problem)) {
		jobs->status = STATUS_CANCELLED;
		return false;
	}
	key_span_format(&span, TWINS_PREFIX "%s/registry/%s", jobs->site, key);
	jobs->status = keys_get(jobs->client, bytes_of_string(span.key), query->hub.revision, &kv,
				jobs->problem);
	if (jobs->status)
		return false;
	*ret_job = kv.mod_revision && !object_json_decode(kv.value, NULL, &job) ? job.json : NULL;
	return true;
}

static bool is_ready(struct get_query *query, const struct get_site *site, const json_t *object)
{
	const struct health_sources sources = {.read_job = read_job, .context = query};

	query->jobs.site = site->name;
	query->output.health = object_health_by(&sources, object);
	return query->output.health.state == OBJECT_READY;
}

/* Prints the object if the request selects it.  Returns false beyond a limit. */
static bool offer_object(struct get_query *query, struct get_site *site, json_t *object)
{
	struct get_request *request = &query->request;
	bool matches;

	if (request->labels &&
	    !label_selector_matches(request->labels, object_json_at(object, "metadata.labels")))
		return true;
	query->examined++;
	if (!object_display_as_served(object) ||
	    (!request->shows_secrets && !object_display_hide_secrets(object)) ||
	    !field_selector_test(&request->fields, object, &matches))
		return false;
	if (!matches || (request->is_not_ready && is_ready(query, site, object)))
		return true;
	if (!get_output_add(&query->output, site, object))
		return false;
	query->printed++;
	site->has_match = true;
	return true;
}

static void skip_object(struct get_query *query, struct bytes key, const char *problem)
{
	query->skipped++;
	plain_line(stderr, "kedge: skipped %.*s: %s.", (int)key.size, (const char *)key.data,
		   problem);
}

static bool take_value(void *context, size_t index, const struct kv *kv)
{
	struct get_query *query = context;
	const char *name = query->request.targets[query->target].name, *problem = NULL;
	const struct object_json_options options = {
		.revision = kv->mod_revision,
		.skip_managed_fields = !query->request.shows_managed_fields,
	};
	enum object_json_result result;
	struct object_json object = {0};

	if (name && !has_name(kv->key, name))
		return true;
	query->was_found[query->target] = true;
	if (!has_name(kv->key, SITE_DEFINITION))
		query->sites.list[index].has_key = query->sites.list[index].has_data = true;
	result = object_json_decode(kv->value, &options, &object);
	if (result)
		problem = object_json_problem(result);
	else if (!offer_object(query, &query->sites.list[index], object.json))
		problem = OVER_LIMIT;
	query->with_unknown_fields += object.has_unknown_fields;
	json_decref(object.json);
	if (problem)
		skip_object(query, kv->key, problem);
	return !ferror(stdout) && !query->jobs.status;
}

static void offer_sites(struct get_query *query)
{
	const char *name = query->request.targets[query->target].name;

	for (size_t i = 0; i < query->sites.count; i++) {
		struct get_site *site = &query->sites.list[i];
		json_t *object;

		if (name && strcmp(name, site->name) != 0)
			continue;
		query->was_found[query->target] = true;
		object = get_sites_object(&query->sites, site);
		if (!object || !offer_object(query, site, object))
			skip_object(query, bytes_of_string(site->name), OVER_LIMIT);
		json_decref(object);
	}
}

static enum status read_targets(struct get_query *query, char *problem)
{
	const struct ranges_job job = {.count = query->sites.count,
				       .revision = query->hub.revision,
				       .describe = describe_range,
				       .take = take_value,
				       .context = query};
	enum status status = STATUS_OK;

	snprintf(problem, STORE_PROBLEM_BYTES, "writing to standard output failed");
	for (size_t i = 0; !status && i < query->request.target_count; i++) {
		query->target = i;
		if (!get_output_begin(&query->output, &query->resources.list[i]))
			return STATUS_CANCELLED;
		if (!strcmp(query->resources.list[i].plural, GET_SITE_RESOURCE))
			offer_sites(query);
		else
			status = ranges_read(query->hub.etcd, &job, problem);
	}
	etcd_client_free(query->jobs.client);
	if (query->jobs.status) {
		status = query->jobs.status;
		memcpy(problem, query->jobs.problem, STORE_PROBLEM_BYTES);
	}
	if (status == STATUS_OUT_OF_RANGE)
		snprintf(problem, STORE_PROBLEM_BYTES,
			 "the store was compacted during the query. Run the command again, and "
			 "write its output to a file if a slow reader delayed it");
	return status;
}

/* --- what the reader must know about the result ----------------------------------------------- */

static void warn_of_fields(const struct get_query *query)
{
	const struct field_selector *fields = &query->request.fields;

	for (size_t i = 0; query->examined && i < fields->count; i++)
		if (!fields->terms[i].was_found)
			plain_line(stderr, "kedge: no object has the field %.*s.",
				   (int)fields->terms[i].path_text.size,
				   (const char *)fields->terms[i].path_text.data);
	if (query->with_unknown_fields)
		plain_line(stderr,
			   "kedge: fields that this release does not know were ignored in %s. "
			   "Upgrade kedge to see them.",
			   COUNTED(query->with_unknown_fields, "object"));
}

static void warn_of_stale_sites(const struct get_query *query)
{
	char names[STALE_SITES_NAMED * (ENROL_NAME_BYTES_MAX + 2 * COLUMN_AGE_BYTES)] = "";
	char age[COLUMN_AGE_BYTES];
	size_t count = 0, used = 0;

	for (size_t i = 0; i < query->sites.count; i++) {
		const struct get_site *site = &query->sites.list[i];

		if (site->state == CARD_IN_SYNC || ++count > STALE_SITES_NAMED)
			continue;
		columns_format_age(query->output.now_s - site->last_sync_s, age);
		used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s (%s%s%s)",
					 used ? ", " : "", site->name, card_states[site->state],
					 site->last_sync_s ? " " : "",
					 site->last_sync_s ? age : "");
	}
	if (count)
		plain_line(stderr, "kedge: the data of %s may be out of date: %s%s.",
			   COUNTED(count, "site"), names,
			   count > STALE_SITES_NAMED ? ", and others that `kedge get sites` lists"
						     : "");
}

/* The namespace to which the query was limited, or NULL. */
static const char *searched_namespace(const struct get_query *query)
{
	for (size_t i = 0; i < query->request.target_count; i++)
		if (query->resources.list[i].is_namespaced)
			return query->request.namespace;
	return NULL;
}

static void print_count(const struct get_query *query)
{
	const char *namespace = searched_namespace(query);
	size_t sites = 0;

	for (size_t i = 0; i < query->sites.count; i++)
		sites += query->sites.list[i].has_match;
	plain_line(stderr, "%s%s%s at %zu of %s.", COUNTED(query->printed, "object"),
		   namespace ? " in namespace " : "", namespace ? namespace : "", sites,
		   COUNTED(query->sites.count, "site"));
}

static int report_missing(const struct get_query *query)
{
	const struct get_request *request = &query->request;
	int status = EXIT_OK;

	for (size_t i = 0; !request->ignores_not_found && i < request->target_count; i++)
		if (request->targets[i].name && !query->was_found[i])
			status = verb_cannot("no selected site has this object.", "get %s \"%s\"",
					     query->resources.list[i].plural,
					     request->targets[i].name);
	return status;
}

static int report(struct get_query *query)
{
	enum get_coverage coverage;
	enum get_format format = query->request.format;
	int status = report_missing(query);

	if (query->request.has_headers &&
	    (format == GET_TABLE || format == GET_WIDE || format == GET_COLUMNS))
		print_count(query);
	warn_of_stale_sites(query);
	coverage =
		get_coverage_report(&query->hub, &query->request, &query->resources, &query->sites);
	if (coverage == COVERAGE_FAILED)
		status = EXIT_FAILED;
	if (coverage == COVERAGE_PARTIAL && !query->request.allows_partial) {
		plain_line(stderr,
			   "kedge: the result is incomplete. To accept that, add --allow-partial.");
		status = EXIT_FAILED;
	}
	warn_of_fields(query);
	if (query->skipped)
		plain_line(stderr, "kedge: the result is incomplete: skipped %s.",
			   COUNTED(query->skipped, "object"));
	if (query->sites.is_incomplete)
		plain_line(stderr,
			   "kedge: the result may be incomplete, because the labels of some "
			   "sites are unknown.");
	return query->skipped || query->sites.is_incomplete ? EXIT_FAILED : status;
}

static int run_query(struct get_query *query)
{
	char problem[STORE_PROBLEM_BYTES];
	int64_t now_s = time(NULL);
	enum status status;

	if (get_sites_find(&query->sites, &query->hub, &query->request, now_s) ||
	    get_resources_find(&query->resources, &query->hub, &query->request, &query->sites))
		return EXIT_FAILED;
	get_output_init(&query->output, &query->request, &query->resources, now_s);
	status = read_targets(query, problem);
	get_output_fini(&query->output);
	fflush(stdout);
	if (!status)
		return report(query);
	verb_cannot(problem, "get %s", query->resources.list[query->target].plural);
	plain_line(stderr, "kedge: the result is incomplete.");
	return EXIT_FAILED;
}

int get_run(const struct invocation *call)
{
	struct get_query *query = calloc(1, sizeof(*query));
	int status;

	if (!query)
		return verb_cannot("out of memory", "start the query");
	status = get_request_init(&query->request, call);
	if (!status)
		status = hub_client_open(&query->hub, call);
	if (!status) {
		status = run_query(query);
		hub_client_close(&query->hub);
	}
	get_resources_fini(&query->resources);
	get_sites_fini(&query->sites);
	get_request_fini(&query->request);
	free(query);
	return status;
}
