/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/get/get_coverage.h"

#include "shim/app/cli/verb.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "shim/base/slice.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/ranges.h"
#include "sync/hub/etcd/published_rules.h"
#include "sync/rules/rules.h"

#include <stdlib.h>

#define SITES_NAMED 5 /* in one message */
#define ANY "?"	      /* a name that only a wildcard matches */

enum site_gap { GAP_NONE, GAP_INVITED, GAP_EMPTY, GAP_FILTER, GAP_HELD, GAP_SOME_HELD, GAPS };

static const char *const gap_texts[GAPS] = {
	[GAP_INVITED] = "A site has no data at the hub until it has joined.",
	[GAP_EMPTY] = "This store has no Kubernetes objects from there. Run `kedge status` at the "
		      "site. If the hub uses --sync-etcd, specify the --endpoints of that etcd.",
	[GAP_FILTER] = "The hub replicates only the namespaces that `kedge site list` shows.",
	[GAP_HELD] =
		"The objects may be among the changes that the hub holds, which `kedge pending "
		"list` shows.",
	[GAP_SOME_HELD] = "The hub holds changes, which `kedge pending list` shows.",
};

struct coverage_check {
	const struct get_request *request;
	const struct get_resources *resources;
	struct get_sites *sites;
	struct rules *rules;
	size_t *unseen; /* indexes of the sites that have shown no key yet */
	size_t range;	/* in `site_ranges` */
};

/* --- twins without data ----------------------------------------------------------------------- */

/* A twin's registry without the keys that the hub writes itself.  '0' follows '/'. */
static const char *const site_ranges[][2] = {
	{"/kedge.dev/sites0", "0"},
	{"/" SITE_DEFINITION "!", "/" SITE_CARDS},
	{"/", "/" SITE_DEFINITION},
};

static void describe_probe(void *context, size_t index, struct key_span *ret_span)
{
	const struct coverage_check *check = context;
	const char *name = check->sites->list[check->unseen[index]].name;

	ret_span->key_size =
		(size_t)snprintf(ret_span->key, RANGE_KEY_BYTES, TWINS_PREFIX "%s/registry%s", name,
				 site_ranges[check->range][0]);
	ret_span->end_size =
		(size_t)snprintf(ret_span->end, RANGE_KEY_BYTES, TWINS_PREFIX "%s/registry%s", name,
				 site_ranges[check->range][1]);
}

static bool take_probe(void *context, size_t index, const struct kv *kv)
{
	const struct coverage_check *check = context;

	(void)kv;
	check->sites->list[check->unseen[index]].has_data = true;
	return true;
}

static enum status probe_twins(struct coverage_check *check, struct hub_client *hub, char *problem)
{
	struct ranges_job job = {.revision = hub->revision,
				 .keys_only = true,
				 .first_only = true,
				 .describe = describe_probe,
				 .take = take_probe,
				 .context = check};
	enum status status = STATUS_OK;

	check->unseen = calloc(check->sites->count, sizeof(*check->unseen));
	if (!check->unseen)
		return STATUS_CANCELLED;
	for (; !status && check->range < sizeof(site_ranges) / sizeof(*site_ranges);
	     check->range++) {
		job.count = 0;
		for (size_t i = 0; i < check->sites->count; i++)
			if (!check->sites->list[i].has_data)
				check->unseen[job.count++] = i;
		status = ranges_read(hub->etcd, &job, problem);
	}
	free(check->unseen);
	return status;
}

/* --- rules ------------------------------------------------------------------------------------ */

/* A hub of release 0.4.0 does not publish its rules. */
static bool load_rules(struct coverage_check *check, struct hub_client *hub, char *problem)
{
	char why[RULES_PROBLEM_BYTES] = "out of memory";
	struct kv kv;

	if (keys_get(hub->etcd, BYTES_LITERAL(PUBLISHED_RULES_KEY), 0, &kv, problem))
		return false;
	if (rules_parse(published_rules_value(kv.value), &check->rules, why)) {
		snprintf(problem, STORE_PROBLEM_BYTES,
			 "the hub's rules are unreadable: %.300s. Use the hub's release of kedge",
			 why);
		return false;
	}
	if (rules_profile_of(check->rules) == PROFILE_TWIN)
		return true;
	rules_free(check->rules);
	check->rules = NULL;
	return !rules_builtin(PROFILE_TWIN, &check->rules);
}

/* The key of an object that the target selects.  `rest` is NAMESPACE/NAME or NAME, and supplies
 * the parts that the request leaves open. */
static struct bytes sample_key(const struct coverage_check *check, size_t target, struct bytes rest,
			       struct key_span *span)
{
	const struct get_resource *resource = &check->resources->list[target];
	const char *given[] = {check->request->namespace, check->request->targets[target].name};
	struct bytes registry = rules_registry(check->rules);

	key_span_format(span, "%.*s%s", (int)registry.size, (const char *)registry.data,
			resource->stored);
	for (size_t i = !resource->is_namespaced; i < 2; i++) {
		struct bytes part = slice_cut(&rest, '/');
		size_t used = strlen(span->key);

		if (given[i] || !part.size)
			part = bytes_of_string(given[i] ? given[i] : ANY);
		snprintf(span->key + used, RANGE_KEY_BYTES - used, "/%.*s", (int)part.size,
			 (const char *)part.data);
	}
	return bytes_of_string(span->key);
}

static bool stays_at_sites(const struct rule *rule)
{
	return rule->flow == FLOW_NEVER || rule->flow == FLOW_DOWN || rule->except_type_count;
}

/* Built-in rules for single objects, such as kube-root-ca.crt, count only if the request names
 * the object.  Otherwise no list of ConfigMaps or Services would ever be complete. */
static const struct rule *find_hiding_rule(const struct coverage_check *check, size_t target)
{
	const char *stored = check->resources->list[target].stored;
	const struct rule *rule, *row;
	struct key_span span;

	rule = rules_find(check->rules, sample_key(check, target, BYTES_LITERAL(""), &span));
	for (size_t i = 0; !stays_at_sites(rule) && (row = rules_row(check->rules, i)); i++) {
		struct bytes rest = row->pattern;

		if (!row->line || !stays_at_sites(row))
			continue;
		for (struct bytes path = bytes_of_string(stored); path.size; slice_cut(&path, '/'))
			slice_cut(&rest, '/');
		if (rules_find(check->rules, sample_key(check, target, rest, &span)) == row)
			rule = row;
	}
	return stays_at_sites(rule) ? rule : NULL;
}

static bool report_rules(const struct coverage_check *check)
{
	const struct rule *last = NULL;

	for (size_t i = 0; i < check->request->target_count; i++) {
		const struct get_resource *resource = &check->resources->list[i];
		const struct rule *rule = resource->stored[0] ? find_hiding_rule(check, i) : NULL;

		if (!rule || rule == last)
			continue;
		last = rule;
		plain_line(
			stderr,
			"kedge: cannot see all %s: the sync rule \"%.*s\" does not replicate them "
			"to the hub. Use kubectl at the site.",
			resource->plural, (int)rule->pattern.size,
			(const char *)rule->pattern.data);
	}
	return last;
}

/* --- sites ------------------------------------------------------------------------------------ */

static bool is_filtered(const struct coverage_check *check, const char *namespaces)
{
	struct key_span span;

	for (size_t i = 0; namespaces[0] && i < check->request->target_count; i++)
		if (check->resources->list[i].stored[0] &&
		    !rules_covers(check->rules, bytes_of_string(namespaces),
				  sample_key(check, i, BYTES_LITERAL(""), &span)))
			return true;
	return false;
}

static enum site_gap gap_of(const struct coverage_check *check, const struct get_site *site)
{
	const char *namespaces =
		json_string_value(json_object_get(check->sites->filters, site->name));

	if (site->state == CARD_INVITED && !site->has_key)
		return GAP_INVITED;
	if (namespaces && is_filtered(check, namespaces))
		return GAP_FILTER;
	if (site->has_held_changes)
		return site->has_key ? GAP_SOME_HELD : GAP_HELD;
	return site->has_data ? GAP_NONE : GAP_EMPTY;
}

/* Returns the number of sites with this gap. */
static size_t report_gap(const struct coverage_check *check, enum site_gap gap)
{
	char names[SITES_NAMED * (ENROL_NAME_BYTES_MAX + 3)] = "";
	size_t count = 0, used = 0;

	for (size_t i = 0; i < check->sites->count; i++)
		if (gap_of(check, &check->sites->list[i]) == gap && ++count <= SITES_NAMED)
			used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s",
						 used ? ", " : "", check->sites->list[i].name);
	if (count)
		plain_line(stderr, "kedge: cannot see all data of %s: %s%s. %s",
			   COUNTED(count, "site"), names, count > SITES_NAMED ? " and others" : "",
			   gap_texts[gap]);
	return count;
}

/* An open invitation must not fail the queries of a whole fleet. */
static enum get_coverage report_gaps(const struct coverage_check *check)
{
	bool is_hidden = report_rules(check);
	size_t counts[GAPS] = {0};

	for (enum site_gap gap = GAP_INVITED; gap < GAPS; gap++)
		counts[gap] = report_gap(check, gap);
	if (counts[GAP_INVITED] + counts[GAP_EMPTY] == check->sites->count)
		return COVERAGE_FAILED;
	if (is_hidden || counts[GAP_EMPTY] || counts[GAP_FILTER] || counts[GAP_HELD] ||
	    (counts[GAP_INVITED] && check->request->sites))
		return COVERAGE_PARTIAL;
	return COVERAGE_COMPLETE;
}

enum get_coverage get_coverage_report(struct hub_client *hub, const struct get_request *request,
				      const struct get_resources *resources,
				      struct get_sites *sites)
{
	struct coverage_check check = {.request = request, .resources = resources, .sites = sites};
	char problem[STORE_PROBLEM_BYTES] = "out of memory";
	enum get_coverage coverage = COVERAGE_FAILED;
	bool reads_twins = false;

	for (size_t i = 0; i < request->target_count; i++)
		reads_twins |= resources->list[i].stored[0] != 0;
	if (!reads_twins)
		return COVERAGE_COMPLETE;
	if (load_rules(&check, hub, problem) && !probe_twins(&check, hub, problem))
		coverage = report_gaps(&check);
	else
		verb_cannot(problem, "check whether the result is complete");
	rules_free(check.rules);
	return coverage;
}
