/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/spelling.h"

#include "sync/core/rules/api_carrier.h"
#include "sync/core/rules/internal.h"
#include "sync/core/rules/kind.h"

#include <ctype.h>
#include <stdio.h>

#define WITHOUT_GROUP "a built-in resource is named without its API group and version"
#define NOT_BUILT_IN "it names no built-in Kubernetes resource"
#define CUSTOM_FORM "a custom resource is named GROUP/PLURAL, in lower case and without a version"

static bool has_dot(struct bytes text)
{
	return slice_until(text, '.').size < text.size;
}

static bool is_like(struct bytes text, const char *pattern)
{
	return glob_match(bytes_of_string(pattern), text);
}

static bool looks_plural(struct bytes name)
{
	return !glob_is_plain(name) || (is_like(name, "*s") && !is_like(name, "*ss"));
}

static const char *plural_ending(struct bytes *name)
{
	if (looks_plural(*name))
		return "";
	if (name->size > 1 && is_like(*name, "*y") && !strchr("aeou", name->data[name->size - 2])) {
		name->size--;
		return "ies";
	}
	return is_like(*name, "*s") || is_like(*name, "*x") || is_like(*name, "*h") ? "es" : "s";
}

static struct bytes first_word(const char *words)
{
	return slice_until(bytes_of_string(words), ' ');
}

static void suggest_kind(struct spelling *spelling, const struct kind *kind, const char *cause)
{
	spelling->cause = cause;
	if (!kind || !kind->names[0] || spelling->count == SPELLING_RESOURCES_MAX)
		return;
	/* The key `services` would include Endpoints. */
	spelling->resources[spelling->count++] = strcmp(kind->stored, "services/specs") != 0
							 ? first_word(kind->names)
							 : BYTES_LITERAL("svc");
}

static void guess_kind(struct spelling *spelling, const struct kind *kind, const char *cause)
{
	suggest_kind(spelling, kind, cause);
	spelling->is_guess = true;
}

/* Either the group or the name may be empty. */
static void suggest_custom(struct spelling *spelling, struct bytes group, struct bytes name)
{
	const char *ending = name.size ? plural_ending(&name) : "";

	snprintf(spelling->custom, sizeof(spelling->custom), "%.*s%s%.*s%s", TEXT_OF(group),
		 group.size && name.size ? "/" : "", TEXT_OF(name), ending);
	for (char *at = spelling->custom; *at; at++)
		*at = (char)tolower((unsigned char)*at);
	spelling->cause = CUSTOM_FORM;
	spelling->is_guess = ending[0];
	spelling->resources[spelling->count++] = bytes_of_string(spelling->custom);
}

static bool is_built_in_group(struct bytes group)
{
	for (size_t i = 0; i < rules_kind_count; i++)
		if (kind_has_group(&rules_kinds[i], group))
			return true;
	return false;
}

/* Checks GROUP/NAME, where the name may be empty or a pattern. */
static void check_built_in_group(struct spelling *spelling, struct bytes group, struct bytes name,
				 bool has_version)
{
	const struct kind *kind = kind_find(name);

	if (name.size && glob_is_plain(name)) {
		if (kind && kind_has_group(kind, group))
			suggest_kind(spelling, kind, WITHOUT_GROUP);
		else
			guess_kind(spelling, kind ? kind : kind_near(name), WITHOUT_GROUP);
		return;
	}
	for (kind = rules_kinds; kind < rules_kinds + rules_kind_count; kind++) {
		if (!bytes_equal(first_word(kind->groups), group) ||
		    (name.size && !glob_match(name, first_word(kind->names))))
			continue;
		if (strchr(kind->stored, '.') && !has_version)
			return; /* Definitions and APIServices are stored below their groups. */
		suggest_kind(spelling, kind, WITHOUT_GROUP);
	}
	spelling->cause = WITHOUT_GROUP;
}

/* Checks kubectl's form RESOURCE.GROUP for a built-in resource with a wrong group. */
static bool check_dotted_built_in(struct spelling *spelling, struct bytes name)
{
	struct bytes group = name, label = slice_cut(&group, '.');
	const struct kind *kind = kind_find(label);

	if (kind_is_version(slice_until(group, '.')))
		slice_cut(&group, '.');
	if (kind && kind_has_group(kind, group))
		suggest_kind(spelling, kind, WITHOUT_GROUP);
	else if (kind &&
		 (is_built_in_group(group) || name_is_near(group, first_word(kind->groups), 1) ||
		  bytes_equal(slice_until(group, '.'),
			      slice_until(first_word(kind->groups), '.'))) &&
		 (!has_dot(group) || is_like(group, "*.k8s.io")))
		guess_kind(spelling, kind, WITHOUT_GROUP);
	else if (!kind && is_built_in_group(group) && kind_near(label))
		guess_kind(spelling, kind_near(label), NOT_BUILT_IN);
	return spelling->cause;
}

static bool has_capitals(struct bytes text)
{
	for (size_t i = 0; i < text.size; i++)
		if (isupper(text.data[i]))
			return true;
	return false;
}

/* A pattern is compared with stored names, some of which differ from the names in the API. */
static void check_pattern(struct spelling *spelling, struct bytes pattern)
{
	for (size_t i = 0; i < rules_kind_count; i++)
		if (glob_match(pattern, slice_until(bytes_of_string(rules_kinds[i].stored), '/')))
			return;
	for (size_t i = 0; i < rules_kind_count; i++)
		if (glob_match(pattern, first_word(rules_kinds[i].names)))
			guess_kind(spelling, &rules_kinds[i],
				   "a pattern is compared with the names under which resources are "
				   "stored");
}

/* Checks a key whose first part may be an API group.  `after` is the rest of the key. */
static void check_group(struct spelling *spelling, struct bytes group, struct bytes after)
{
	struct bytes rest = after, name = slice_cut(&rest, '/');
	struct bytes domain = group, label = slice_cut(&domain, '.');
	bool has_version = kind_is_version(name);

	if (has_version)
		name = slice_cut(&rest, '/');
	spelling->rest = rest;
	if (is_built_in_group(group)) {
		check_built_in_group(spelling, group, name, has_version);
	} else if (kind_find(name) &&
		   (has_dot(group) ? is_like(group, "*.k8s.io") : !kind_near(group))) {
		guess_kind(spelling, kind_find(name), WITHOUT_GROUP);
	} else if (!has_dot(group)) {
		spelling->rest = after;
		guess_kind(spelling, kind_near(group),
			   kind_near(group) ? NOT_BUILT_IN
					    : NOT_BUILT_IN
				   "; write a custom resource as example.com/widgets");
	} else if (check_dotted_built_in(spelling, group)) {
		spelling->rest = after;
	} else if (!has_version && has_dot(domain) && is_like(label, "*s") &&
		   may_be_namespace(name) && !looks_plural(name)) {
		spelling->rest = after; /* widgets.example.com/shop */
		suggest_custom(spelling, domain, label);
	} else if (has_version || has_capitals(group) || has_capitals(name) ||
		   (name.size && !looks_plural(name))) {
		suggest_custom(spelling, group, name);
	}
}

static void check_key(struct spelling *spelling, struct bytes key)
{
	struct bytes rest = key, first = slice_cut(&rest, '/'), second = slice_until(rest, '/');

	spelling->rest = rest;
	if (kind_of_path(key) || slice_is(first, API_CARRIER_RESOURCE))
		return;
	if (slice_is(first, "services")) {
		if (second.size && !glob_match(second, BYTES_LITERAL("specs")) &&
		    !glob_match(second, BYTES_LITERAL("endpoints")))
			suggest_kind(spelling, kind_find(first),
				     "a pattern after `services` selects specs or endpoints, and "
				     "not a namespace");
	} else if (!glob_is_plain(first) && !has_dot(first)) {
		check_pattern(spelling, first);
	} else {
		check_group(spelling, kind_is_version(first) ? BYTES_LITERAL("core") : first, rest);
	}
}

void spelling_of_key(struct bytes key, struct spelling *spelling)
{
	bool has_prefix = slice_skip(&key, "registry/");

	*spelling = (struct spelling){0};
	if (!has_prefix || !kind_find(slice_until(key, '/')))
		check_key(spelling, key);
	if (has_prefix && !spelling->cause)
		*spelling = (struct spelling){.cause = "a key is relative to the registry prefix",
					      .resources = {key},
					      .count = 1};
}

/* Unlike a rule, a gate accepts the plural of a custom resource alone, but not a group alone. */
void spelling_of_kind(struct bytes name, struct spelling *spelling)
{
	struct bytes rest = name, first = slice_cut(&rest, '/');
	struct bytes group = first, label = slice_cut(&group, '.');

	*spelling = (struct spelling){0};
	if (kind_find(name) || !glob_is_plain(first) || slice_is(name, "services/*"))
		return;
	if (kind_find(first)) {
		guess_kind(spelling, kind_find(first),
			   "a kind cannot include a namespace or a name");
	} else if (rest.size) {
		check_key(spelling, name);
		if (!spelling->cause && spelling->rest.size)
			suggest_custom(spelling, first, slice_until(rest, '/'));
	} else if (is_built_in_group(name)) {
		check_built_in_group(spelling, name, rest, true);
	} else if (!group.size && kind_near(name)) {
		guess_kind(spelling, kind_near(name), NOT_BUILT_IN);
	} else if (group.size && check_dotted_built_in(spelling, name)) {
		return;
	} else if (group.size && !has_dot(group)) {
		suggest_custom(spelling, name, BYTES_LITERAL("*"));
	} else if (!looks_plural(label)) {
		suggest_custom(spelling, group, label);
		spelling->cause =
			"name a custom resource by its plural, or a whole group as GROUP/*";
	}
	spelling->rest = bytes_of(NULL, 0);
}

const char *spelling_advise(const struct spelling *spelling, char advice[SPELLING_ADVICE_BYTES])
{
	const char *lead = spelling->is_guess	 ? "; did you mean "
			   : spelling->count > 1 ? "; write one entry for each of "
						 : "; write ";

	snprintf(advice, SPELLING_ADVICE_BYTES, "%s", spelling->cause);
	for (size_t i = 0; i < spelling->count; i++) {
		size_t used = strlen(advice);

		snprintf(advice + used, SPELLING_ADVICE_BYTES - used, "%s%.*s%s%.*s%s",
			 i ? ", " : lead, TEXT_OF(spelling->resources[i]),
			 spelling->rest.size ? "/" : "", TEXT_OF(spelling->rest),
			 spelling->is_guess && i + 1 == spelling->count ? "?" : "");
	}
	return advice;
}
