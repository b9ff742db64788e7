/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/warnings.h"

#include "sync/core/rules/gates.h"
#include "sync/core/rules/internal.h"
#include "sync/core/rules/kind.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define NAME_EDITS_MAX 2

struct warning_sink {
	struct known_sites sites;
	rules_warning_fn *fn;
	void *context;
	size_t count;
};

static void report(struct warning_sink *sink, const char *text)
{
	if (++sink->count < RULES_DOUBTS_MAX)
		sink->fn(sink->context, text);
	else if (sink->count == RULES_DOUBTS_MAX)
		sink->fn(sink->context, "the file has more warnings; correct these to see them");
}

static int compare_names(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static bool needs_check(const struct warning_sink *sink, struct bytes name)
{
	const struct known_sites *sites = &sink->sites;

	return name.size && sink->count < RULES_DOUBTS_MAX &&
	       !(sites->count &&
		 bsearch(&name, sites->names, sites->count, sizeof(name), compare_names));
}

static bool may_be_site(struct bytes name)
{
	return may_be_namespace(name) && glob_is_plain(name) && !slice_is(name, "hub") &&
	       !slice_is(name, "kedge-hub");
}

/* The owner that a name probably stands for, or NULL. */
static const char *meant_owner(struct bytes name)
{
	static const struct {
		const char *word;
		size_t edits;
		const char *owner;
	} words[] = {
		{"cloud", 2, "cloud"}, {"hub", 0, "cloud"},	      {"kedge-hub", 0, "cloud"},
		{"twin", 0, "cloud"},  {"site", 1, "site"},	      {"stie", 0, "site"},
		{"edge", 0, "site"},   {"local", 0, "site"},	      {"home", 0, "site"},
		{"lww", 1, "lww"},     {"last-write-wins", 1, "lww"},
	};

	/* Names such as site1 and cloud-a are deliberate. */
	if (isdigit(name.data[name.size - 1]) || (name.size > 2 && name.data[name.size - 2] == '-'))
		return NULL;
	for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
		if (name_is_near(name, bytes_of_string(words[i].word), words[i].edits))
			return words[i].owner;
	return NULL;
}

/* Appends the name of a similar site to the text, and reports it. */
static void report_unknown(struct warning_sink *sink, struct bytes name,
			   char text[RULES_DOUBT_BYTES])
{
	size_t used = strlen(text), at = 0;

	while (at < sink->sites.count && !name_is_near(name, sink->sites.names[at], NAME_EDITS_MAX))
		at++;
	if (at < sink->sites.count)
		snprintf(text + used, RULES_DOUBT_BYTES - used, "; did you mean %.*s?",
			 TEXT_OF(sink->sites.names[at]));
	else
		snprintf(text + used, RULES_DOUBT_BYTES - used,
			 "; `kedge site list` on the hub shows the sites");
	report(sink, text);
}

static void check_owner(struct warning_sink *sink, unsigned line, const char *setting,
			struct bytes name)
{
	bool is_unknown = sink->sites.is_complete || !may_be_site(name);
	char text[RULES_DOUBT_BYTES];
	const char *owner;
	size_t used;

	if (!needs_check(sink, name))
		return;
	owner = meant_owner(name);
	snprintf(text, sizeof(text), "line %u: `%s: %.*s` has no effect%s site has this name", line,
		 setting, TEXT_OF(name), is_unknown ? ", because no" : " unless a");
	used = strlen(text);
	if (owner) {
		snprintf(text + used, sizeof(text) - used, "; write `owner: %s`", owner);
		report(sink, text);
	} else if (is_unknown || slice_is(name, "creator") || slice_is(name, "owner")) {
		report_unknown(sink, name, text);
	}
}

void rules_warn(const struct rules *rules, const struct known_sites *sites, rules_warning_fn *fn,
		void *context)
{
	struct warning_sink sink = {.fn = fn, .context = context};
	char text[RULES_DOUBT_BYTES];

	if (sites)
		sink.sites = *sites;
	for (size_t i = 0; i < rules->doubt_count; i++)
		report(&sink, rules->doubts[i]);
	for (size_t i = 0; i < rules->namespace_count; i++) {
		const struct rules_namespace *entry = &rules->namespaces[i];

		check_owner(&sink, entry->line, "owner", entry->owner_name);
		check_owner(&sink, entry->line, "home", entry->home_name);
	}
	for (size_t i = 1; i < rules->gate_count; i++) {
		struct bytes name = rules->gates[i].site;

		if (!needs_check(&sink, name) || (!sink.sites.is_complete && may_be_site(name)))
			continue;
		snprintf(text, sizeof(text), "the file has gates for an unknown site, %.*s",
			 TEXT_OF(name));
		report_unknown(&sink, name, text);
	}
}

bool rules_are_from_file(const struct rules *rules)
{
	return rules->is_from_file;
}

bool rules_are_for_shared(const struct rules *rules)
{
	return rules->is_for_shared;
}
