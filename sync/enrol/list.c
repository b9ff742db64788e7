/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/list.h"

#include "shim/base/slice.h"
#include "sync/enrol/certificate.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define LIST_VERSION "1"
/* This line is a comment, because releases up to 0.5.0 refuse unknown fields. */
#define PREDECESSOR_LINE "# replaces an earlier entry"

/* --- a list in memory ------------------------------------------------------------------------- */

void list_fini(struct site_list *list)
{
	free(list->sites);
	*list = (struct site_list){0};
}

bool list_copy(const struct site_list *from, struct site_list *to)
{
	struct enrol_site *sites = NULL;

	if (from->count) {
		sites = calloc(from->count, sizeof(*sites));
		if (!sites)
			return false;
		memcpy(sites, from->sites, from->count * sizeof(*sites));
	}
	list_fini(to);
	*to = *from;
	to->sites = sites;
	to->capacity = from->count;
	return true;
}

/* Where the name is, or would be. */
static size_t place_of(const struct site_list *list, struct bytes name)
{
	size_t low = 0, high = list->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (bytes_compare(bytes_of_string(list->sites[middle].name), name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct enrol_site *list_find(const struct site_list *list, struct bytes name)
{
	size_t place = place_of(list, name);

	return place < list->count && bytes_equal(bytes_of_string(list->sites[place].name), name)
		       ? &list->sites[place]
		       : NULL;
}

static bool list_grow(struct site_list *list)
{
	size_t capacity = list->capacity ? 2 * list->capacity : 16;
	struct enrol_site *sites;

	if (list->count < list->capacity)
		return true;
	sites = reallocarray(list->sites, capacity, sizeof(*sites));
	if (!sites)
		return false;
	list->sites = sites;
	list->capacity = capacity;
	return true;
}

struct enrol_site *list_insert(struct site_list *list, const char *name)
{
	size_t place = place_of(list, bytes_of_string(name));
	struct enrol_site *site;

	assert(list->count < ENROL_SITES_MAX);
	if (!list_grow(list))
		return NULL;
	site = &list->sites[place];
	memmove(site + 1, site, (list->count - place) * sizeof(*site));
	list->count++;
	*site = (struct enrol_site){0};
	snprintf(site->name, sizeof(site->name), "%s", name);
	return site;
}

bool list_is_in_batch(const struct site_list *list, const struct enrol_site *site)
{
	for (size_t i = 0; i < list->count; i++)
		if (&list->sites[i] != site && list_is_same_token(&list->sites[i], site))
			return true;
	return false;
}

void list_remove(struct site_list *list, struct enrol_site *site)
{
	size_t place = (size_t)(site - list->sites);

	list->count--;
	memmove(site, site + 1, (list->count - place) * sizeof(*site));
}

void list_mark_removed(struct enrol_site *site, int64_t removed_s)
{
	if (site->state == SITE_INVITED) {
		site->joined_s = site->added_s;
		snprintf(site->serial, sizeof(site->serial), "00");
	}
	if (!site->expires_s)
		site->expires_s = site->token_expires_s;
	site->state = SITE_REMOVED;
	site->removed_s = removed_s > 0 ? removed_s : 1;
}

bool list_may_forget(const struct enrol_site *site, int64_t now_s)
{
	return site->state == SITE_REMOVED &&
	       now_s > site->expires_s + ENROL_READMIT_DAYS * INT64_C(86400);
}

/* --- printing --------------------------------------------------------------------------------- */

static const char head[] =
	"# The sites of this hub.  `kedge site add`, `list` and `remove` are for changing it; a\n"
	"# running kedge reads it again when it changed.  Holds no secrets.\n"
	"version: " LIST_VERSION "\n";

const char *const list_state_words[] = {"invited", "joined", "removed"};

#define MEMBER(name) offsetof(struct enrol_site, name), sizeof(((struct enrol_site *)NULL)->name)

/* What stands of a site behind its name, in this order. */
static const struct line {
	const char *name;
	enum enrol_state from; /* a site has it in this state, and in later ones */
	enum { LINE_STATE, LINE_PROFILE, LINE_HEX, LINE_TIME, LINE_SERIAL, LINE_NAMESPACES } form;
	size_t at, size;
} lines[] = {
	{"state", SITE_INVITED, LINE_STATE, MEMBER(state)},
	{"profile", SITE_INVITED, LINE_PROFILE, MEMBER(is_shared)},
	{"cluster", SITE_INVITED, LINE_HEX, MEMBER(cluster)},
	{"namespaces", SITE_INVITED, LINE_NAMESPACES, MEMBER(namespaces)}, /* missing: all */
	{"added", SITE_INVITED, LINE_TIME, MEMBER(added_s)},
	{"token-expires", SITE_INVITED, LINE_TIME, MEMBER(token_expires_s)},
	{"token-key", SITE_INVITED, LINE_HEX, MEMBER(verifier)},
	{"joined", SITE_JOINED, LINE_TIME, MEMBER(joined_s)},
	{"key", SITE_JOINED, LINE_HEX, MEMBER(key)},
	{"serial", SITE_JOINED, LINE_SERIAL, MEMBER(serial)},
	{"expires", SITE_JOINED, LINE_TIME, MEMBER(expires_s)},
	{"removed", SITE_REMOVED, LINE_TIME, MEMBER(removed_s)},
};

#define LINES (sizeof(lines) / sizeof(*lines))

static bool print_line(const struct enrol_site *site, const struct line *line, struct buffer *text)
{
	const void *value = (const char *)site + line->at;

	if (line->from > site->state || (line->form == LINE_NAMESPACES && !site->namespaces[0]))
		return true;
	if (line->form == LINE_HEX)
		return put_hex(text, line->name, bytes_of(value, line->size));
	if (line->form == LINE_TIME)
		return put_time(text, line->name, *(const int64_t *)value);
	if (line->form == LINE_STATE)
		value = list_state_words[site->state];
	if (line->form == LINE_PROFILE)
		value = enrol_profile_name(site->is_shared);
	return buffer_append_format(text, "%s: %s\n", line->name, (const char *)value);
}

enum err list_print(const struct site_list *list, struct buffer *text)
{
	bool ok = buffer_append(text, bytes_of_string(head)) &&
		  put_hex(text, "shared-cluster", bytes_of(list->shared_cluster.bytes, SITE_BYTES));

	for (size_t i = 0; ok && i < list->address_count; i++)
		ok = buffer_append_format(text, "address: %s\n", list->addresses[i]);
	for (size_t i = 0; ok && i < list->count; i++) {
		ok = buffer_append_format(text, "\nsite: %s\n", list->sites[i].name);
		for (size_t j = 0; ok && j < LINES; j++)
			ok = print_line(&list->sites[i], &lines[j], text);
		if (ok && list->sites[i].state == SITE_INVITED && list->sites[i].has_predecessor)
			ok = buffer_append(text, BYTES_LITERAL(PREDECESSOR_LINE "\n"));
	}
	return ok ? ERR_OK : fault(ERR_NOMEM, "a list of %zu sites", list->count);
}

/* --- parsing ---------------------------------------------------------------------------------- */

struct parsing {
	struct site_list *list;
	struct enrol_site *site; /* the last that began */
	unsigned seen;		 /* its lines, a bit each */
	bool has_version;
	bool has_cluster;
	size_t line;
	char *problem;
};

static enum err fail_line(struct parsing *parsing, const char *what)
{
	return problem_say(parsing->problem, ERR_DAMAGED,
			   "line %zu: %s. Correct the line, or restore the file from a backup",
			   parsing->line, what);
}

/* A site has all names of its state, and no others. */
static enum err end_site(struct parsing *parsing)
{
	unsigned needed = 0;

	for (size_t i = 0; parsing->site && i < LINES; i++)
		if (lines[i].from <= parsing->site->state && lines[i].form != LINE_NAMESPACES)
			needed |= 1U << i;
	if (!parsing->site || parsing->seen == needed)
		return ERR_OK;
	return problem_say(parsing->problem, ERR_DAMAGED,
			   "line %zu: the preceding site, %s, has too few or too many fields for "
			   "state %s. Correct the entry, or restore the file from a backup",
			   parsing->line, parsing->site->name,
			   list_state_words[parsing->site->state]);
}

static enum err begin_site(struct parsing *parsing, struct bytes name)
{
	struct site_list *list = parsing->list;
	char copy[ENROL_NAME_BYTES_MAX + 1], why[ENROL_PROBLEM_BYTES];
	enum err e = end_site(parsing);

	if (e)
		return e;
	if (!site_name_is_valid(name, why))
		return fail_line(parsing, "invalid site name");
	if (list->count == ENROL_SITES_MAX)
		return fail_line(parsing, "the number of sites exceeds the hub's limit");
	if (list->count &&
	    bytes_compare(bytes_of_string(list->sites[list->count - 1].name), name) >= 0)
		return fail_line(parsing, "site names must be sorted and unique");
	take_text(name, copy, sizeof(copy));
	parsing->site = list_insert(list, copy);
	parsing->seen = 0;
	return parsing->site ? ERR_OK : problem_no_memory(parsing->problem);
}

static bool take_state(struct bytes text, enum enrol_state *ret_state)
{
	for (int i = 0; i < 3; i++) {
		if (bytes_equal(text, bytes_of_string(list_state_words[i]))) {
			*ret_state = (enum enrol_state)i;
			return true;
		}
	}
	return false;
}

static bool take_serial(struct bytes text, char serial[2 * ENROL_SERIAL_BYTES + 1])
{
	uint8_t number[ENROL_SERIAL_BYTES];

	return text.size <= 2 * sizeof(number) && take_hex(text, number, text.size / 2) &&
	       take_text(text, serial, 2 * ENROL_SERIAL_BYTES + 1);
}

static bool take_site_value(struct enrol_site *site, const struct line *line, struct bytes value)
{
	void *into = (char *)site + line->at;

	if (line->form == LINE_HEX)
		return take_hex(value, into, line->size);
	if (line->form == LINE_TIME)
		return take_time(value, into);
	if (line->form == LINE_STATE)
		return take_state(value, into);
	return line->form == LINE_PROFILE ? take_profile(value, into) : take_serial(value, into);
}

static enum err take_site_line(struct parsing *parsing, struct bytes name, struct bytes value)
{
	/* It may be missing: then the hub has all of them. */
	if (bytes_equal(name, BYTES_LITERAL("namespaces")))
		return rules_is_cover(value) && take_text(value, parsing->site->namespaces,
							  sizeof(parsing->site->namespaces))
			       ? ERR_OK
			       : fail_line(parsing, "invalid namespace list");
	for (size_t i = 0; i < LINES; i++) {
		if (!slice_is(name, lines[i].name))
			continue;
		if (parsing->seen & 1U << i)
			return fail_line(parsing, "duplicate field for this site");
		parsing->seen |= 1U << i;
		return take_site_value(parsing->site, &lines[i], value)
			       ? ERR_OK
			       : fail_line(parsing, "invalid value");
	}
	return fail_line(parsing, "unknown site field");
}

/* Before the first site. */
static enum err take_head_line(struct parsing *parsing, struct bytes name, struct bytes value)
{
	struct site_list *list = parsing->list;
	char why[ENROL_PROBLEM_BYTES];

	if (bytes_equal(name, BYTES_LITERAL("version"))) {
		parsing->has_version = bytes_equal(value, BYTES_LITERAL(LIST_VERSION));
		return parsing->has_version
			       ? ERR_OK
			       : fail_line(
					 parsing,
					 "unsupported file version; a newer kedge wrote this file");
	}
	if (bytes_equal(name, BYTES_LITERAL("shared-cluster"))) {
		parsing->has_cluster = take_hex(value, list->shared_cluster.bytes, SITE_BYTES);
		return parsing->has_cluster
			       ? ERR_OK
			       : fail_line(parsing, "the cluster ID must be 32 hexadecimal digits");
	}
	if (!bytes_equal(name, BYTES_LITERAL("address")))
		return fail_line(parsing, "unknown field before the first site");
	if (list->address_count == ENROL_ADDRESSES_MAX || !hub_address_is_valid(value, why))
		return fail_line(parsing, "invalid hub address, or more than 8 addresses");
	take_text(value, list->addresses[list->address_count++], ENROL_ADDRESS_BYTES_MAX + 1);
	return ERR_OK;
}

static enum err take_line(struct parsing *parsing, struct bytes line)
{
	struct bytes name, value;

	if (parsing->site && slice_is(line, PREDECESSOR_LINE))
		parsing->site->has_predecessor = true;
	if (!line.size || line.data[0] == '#')
		return ERR_OK;
	if (!line_split(line, &name, &value))
		return fail_line(parsing, "expected `name: value`");
	if (bytes_equal(name, BYTES_LITERAL("site")))
		return begin_site(parsing, value);
	return parsing->site ? take_site_line(parsing, name, value)
			     : take_head_line(parsing, name, value);
}

enum err list_parse(struct bytes text, struct site_list *list, char problem[ENROL_PROBLEM_BYTES])
{
	struct parsing parsing = {.list = list, .problem = problem};
	struct bytes line;
	enum err e = ERR_OK;

	while (!e && line_next(&text, &line)) {
		parsing.line++;
		e = take_line(&parsing, line);
	}
	if (!e)
		e = end_site(&parsing);
	if (!e && (!parsing.has_version || !parsing.has_cluster))
		e = problem_say(problem, ERR_DAMAGED,
				"the fields \"version\" and \"shared-cluster\" are missing at the "
				"top. Restore the file from a backup");
	return e;
}
