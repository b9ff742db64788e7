/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/get/get_coverage.h"

#include "shim/app/cli/verb.h"
#include "shim/base/plain.h"
#include "shim/base/plural.h"
#include "shim/base/slice.h"
#include "sync/core/rules/local_rules.h"
#include "sync/core/rules/site_secrets.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/ranges.h"
#include "sync/hub/etcd/published_rules.h"
#include "sync/mirror/key_layout.h"

#include <stdlib.h>

#define SITES_NAMED 5 /* in one message */

enum site_gap {
	GAP_NONE,
	GAP_INVITED,
	GAP_EMPTY,
	GAP_FILTER,
	GAP_SITE_RULES,
	GAP_HELD,
	GAP_SOME_HELD,
	GAP_PARTIAL_TWIN,
	GAP_UNKNOWN_RULES,
	GAPS
};

static const char *const gap_texts[GAPS] = {
	[GAP_INVITED] = "A site has no data at the hub until it has joined.",
	[GAP_EMPTY] = "This store has no Kubernetes objects from there. Run `kedge status` at the "
		      "site. If the hub uses --sync-etcd, specify the --endpoints of that etcd.",
	[GAP_FILTER] = "The hub replicates only the namespaces that `kedge site list` shows.",
	[GAP_SITE_RULES] = "The site's own rule file keeps such objects local. Use kubectl at the "
			   "site.",
	[GAP_UNKNOWN_RULES] = "The site has other sync rules than the hub, and may keep such "
			      "objects local.",
	[GAP_PARTIAL_TWIN] =
		"A transfer to the hub is unfinished. It continues while the site is connected.",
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
	struct buffer summary; /* of those rules */
	size_t *unseen;	       /* indexes of the sites that have shown no key yet */
	size_t range;	       /* in `site_ranges` */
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
	return true;
}

/* The key of the objects that the target selects, with LOCAL_RULES_ANY for each open part. */
static struct bytes query_key(const struct coverage_check *check, size_t target,
			      struct key_span *span)
{
	const struct get_resource *resource = &check->resources->list[target];
	const char *given[] = {check->request->namespace, check->request->targets[target].name};
	struct bytes registry = rules_registry(check->rules);

	key_span_format(span, "%.*s%s", (int)registry.size, (const char *)registry.data,
			resource->stored);
	for (size_t i = !resource->is_namespaced; i < 2; i++) {
		size_t used = strlen(span->key);

		snprintf(span->key + used, RANGE_KEY_BYTES - used, "/%s",
			 given[i] ? given[i] : LOCAL_RULES_ANY);
	}
	return bytes_of_string(span->key);
}

/* Built-in rules for single objects, such as kube-root-ca.crt, count only if the request names
 * the object.  Otherwise no list of ConfigMaps or Services would ever be complete. */
static bool find_hub_rule(const struct coverage_check *check, size_t target,
			  struct local_rule *ret_rule)
{
	struct key_span span;
	struct bytes query = query_key(check, target, &span);
	const struct rule *rule = rules_find(check->rules, query);

	if (!rule_stays_at_site(rule))
		return local_rules_find(check->rules, buffer_bytes(&check->summary), query,
					ret_rule);
	*ret_rule = (struct local_rule){.pattern = rule->pattern};
	return true;
}

static bool selects_credentials(const struct coverage_check *check, size_t target)
{
	const char *namespace = check->request->namespace;
	const char *name = check->request->targets[target].name;

	return !strcmp(check->resources->list[target].stored, "secrets") &&
	       (!namespace || !strcmp(namespace, "kube-system")) &&
	       (!name || site_secrets_is_credential(bytes_of_string(name)));
}

static bool report_rules(const struct coverage_check *check)
{
	bool is_hidden = false, has_credentials = false;
	struct local_rule rule, last = {0};

	for (size_t i = 0; i < check->request->target_count; i++) {
		const struct get_resource *resource = &check->resources->list[i];

		if (!resource->stored[0] || !find_hub_rule(check, i, &rule)) {
			has_credentials |= selects_credentials(check, i);
			continue;
		}
		if (!is_hidden || rule.pattern.data != last.pattern.data)
			plain_line(stderr,
				   "kedge: cannot see all %s: the sync rule %s\"%.*s\" does not "
				   "replicate them to the hub. Use kubectl at the site.",
				   resource->plural,
				   slice_is(rule.kind, "namespace") ? "for the namespace " : "",
				   (int)rule.pattern.size, (const char *)rule.pattern.data);
		last = rule;
		is_hidden = true;
	}
	if (has_credentials)
		plain_line(stderr, "kedge: warning: by default, sites do not replicate their own "
				   "credentials in kube-system, such as bootstrap tokens. Use "
				   "kubectl at the site to see them.");
	return is_hidden;
}

/* --- the rules of the sites ------------------------------------------------------------------- */

/* Each site has two keys (sync/core/engine/peer/site_rules.h).  The second takes precedence,
 * because a twin that was moved to an etcd may still have the first. */
static void describe_summary(void *context, size_t index, struct key_span *ret_span)
{
	const struct coverage_check *check = context;
	const char *name = check->sites->list[index / 2].name;

	if (index % 2)
		key_span_format(ret_span, LAYOUT_STATES "%s/r/" LOCAL_RULES_RECORD, name);
	else
		key_span_format(ret_span, TWINS_PREFIX "%s" LOCAL_RULES_KEY, name);
}

static bool take_summary(void *context, size_t index, const struct kv *kv)
{
	const struct coverage_check *check = context;
	struct get_site *site = &check->sites->list[index / 2];
	struct local_rule rule;
	struct key_span span;

	site->has_unknown_rules = slice_is(kv->value, LOCAL_RULES_UNKNOWN);
	site->keeps_objects = false;
	if (bytes_equal(kv->value, buffer_bytes(&check->summary)))
		return true; /* report_rules() covers it. */
	for (size_t i = 0; i < check->request->target_count; i++)
		if (check->resources->list[i].stored[0])
			site->keeps_objects |= local_rules_find(check->rules, kv->value,
								query_key(check, i, &span), &rule);
	return true;
}

static bool read_summaries(struct coverage_check *check, struct hub_client *hub, char *problem)
{
	const struct ranges_job job = {.count = 2 * check->sites->count,
				       .revision = hub->revision,
				       .describe = describe_summary,
				       .take = take_summary,
				       .context = check};

	check->summary = BUFFER_INIT(2 * RULES_FILE_BYTES_MAX);
	return local_rules_write(check->rules, &check->summary) &&
	       !ranges_read(hub->etcd, &job, problem);
}

/* --- sites ------------------------------------------------------------------------------------ */

static bool is_filtered(const struct coverage_check *check, const char *namespaces)
{
	struct key_span span;

	for (size_t i = 0; namespaces[0] && i < check->request->target_count; i++)
		if (check->resources->list[i].stored[0] &&
		    !rules_covers(check->rules, bytes_of_string(namespaces),
				  query_key(check, i, &span)))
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
	if (site->keeps_objects)
		return GAP_SITE_RULES;
	if (site->has_held_changes)
		return site->has_key ? GAP_SOME_HELD : GAP_HELD;
	if (!site->has_data)
		return GAP_EMPTY;
	if (site->has_partial_twin)
		return GAP_PARTIAL_TWIN;
	return site->has_unknown_rules ? GAP_UNKNOWN_RULES : GAP_NONE;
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
	    counts[GAP_SITE_RULES] || (counts[GAP_INVITED] && check->request->sites))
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
	if (load_rules(&check, hub, problem) && read_summaries(&check, hub, problem) &&
	    !probe_twins(&check, hub, problem))
		coverage = report_gaps(&check);
	else
		verb_cannot(problem, "check whether the result is complete");
	buffer_fini(&check.summary);
	rules_free(check.rules);
	return coverage;
}
