/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/bundle_merge.h"

#include "sync/enrol/hub_internal.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/list_merge.h"
#include "sync/enrol/markers.h"

struct bundle_choice {
	bool is_related; /* both bundles belong to the same hub or site */
	bool keeps_ca, keeps_certificate, has_conflicts;
	struct buffer list; /* empty: the leader's */
};

static struct bytes file_in(struct bytes bundle, const char *name)
{
	struct bytes contents;

	identity_bundle_find(bundle, name, &contents);
	return contents;
}

static void choose_certificate(const struct bundle_sides *sides, struct bundle_choice *choice)
{
	struct identity_file ours = {0}, leaders = {0};

	if (identity_parse(file_in(sides->ours, IDENTITY_FILE), &ours) &&
	    identity_parse(file_in(sides->leaders, IDENTITY_FILE), &leaders) &&
	    !strcmp(ours.about.name, leaders.about.name) &&
	    !memcmp(ours.about.cluster.bytes, leaders.about.cluster.bytes, SITE_BYTES)) {
		choice->is_related = true;
		choice->keeps_certificate =
			!identity_bundle_same_file(sides->base, sides->ours, IDENTITY_FILE) &&
			ours.about.issued_s > leaders.about.issued_s;
	}
	identity_fini(&ours);
	identity_fini(&leaders);
}

/* All CAs are valid for the same time, so the later expiry is that of the newer one.  0: none. */
static int64_t expiry_s(struct bytes bundle, const char *name)
{
	char ignored[ENROL_PROBLEM_BYTES];
	struct bytes pem = file_in(bundle, name);
	struct pair ca = {0};
	int64_t until_s = 0;

	if (pem.size && !pair_read(pem, "", name, &ca, ignored))
		until_s = certificate_until_s(ca.certificate);
	pair_fini(&ca);
	return until_s;
}

static bool is_our_rotation_further(const struct bundle_sides *sides)
{
	const char *name = identity_bundle_same_file(sides->ours, sides->leaders, CA_FILE)
				   ? NEXT_FILE
				   : CA_FILE;

	return !identity_bundle_same_file(sides->base, sides->ours, name) &&
	       expiry_s(sides->ours, name) > expiry_s(sides->leaders, name);
}

static bool has_ca(struct bytes bundle, struct bytes ca)
{
	return bytes_equal(file_in(bundle, CA_FILE), ca) ||
	       bytes_equal(file_in(bundle, NEXT_FILE), ca);
}

static struct bytes discarded_ca(struct bytes base, struct bytes winner, struct bytes loser)
{
	struct bytes newest;

	if (!identity_bundle_find(loser, NEXT_FILE, &newest))
		newest = file_in(loser, CA_FILE);
	return has_ca(base, newest) || has_ca(winner, newest) ? bytes_of(NULL, 0) : newest;
}

/* A missing or corrupt list counts as empty. */
static enum err read_list(struct bytes bundle, struct site_list *list)
{
	char ignored[ENROL_PROBLEM_BYTES];
	struct bytes text = file_in(bundle, LIST_FILE);
	enum err e = text.size ? list_parse(text, list, ignored) : ERR_DAMAGED;

	if (e) {
		list_fini(list);
		*list = (struct site_list){0};
	}
	return e;
}

/* Whether the list looks restored or truncated.  Only an invitation normally disappears. */
static bool is_rolled_back(const struct site_list *base, const struct site_list *list)
{
	for (size_t i = 0; i < base->count; i++) {
		const struct enrol_site *before = &base->sites[i];
		const struct enrol_site *now = list_find(list, bytes_of_string(before->name));

		if (now ? list_decided_s(now) < list_decided_s(before)
			: before->state != SITE_INVITED)
			return true;
		if (now && list_is_same_token(now, before) &&
		    (now->state < before->state || now->expires_s < before->expires_s))
			return true;
	}
	return false;
}

static bool is_set_differently(const struct enrol_site *a, const struct enrol_site *b)
{
	return !b || !list_is_same_token(a, b) || strcmp(a->namespaces, b->namespaces) != 0;
}

static bool has_conflicts(const struct list_sides *lists)
{
	for (size_t i = 0; i < lists->ours->count; i++) {
		const struct enrol_site *ours = &lists->ours->sites[i];
		const struct bytes name = bytes_of_string(ours->name);
		const struct enrol_site *base = list_find(lists->agreed, name);
		const struct enrol_site *leaders = list_find(lists->theirs, name);

		if (leaders && is_set_differently(ours, leaders) &&
		    is_set_differently(ours, base) && is_set_differently(leaders, base))
			return true;
	}
	return false;
}

static enum err choose_hub_files(const struct bundle_sides *sides, struct bundle_choice *choice)
{
	struct site_list base = {0}, ours = {0}, leaders = {0}, merged = {0};
	const struct site_list none = {0};
	struct list_sides lists = {&base, &ours, &leaders, NULL};
	char ignored[ENROL_PROBLEM_BYTES];
	enum err e = read_list(sides->base, &base);

	if (e != ERR_NOMEM)
		e = read_list(sides->ours, &ours);
	if (!e)
		e = read_list(sides->leaders, &leaders);
	if (!e && !memcmp(ours.shared_cluster.bytes, leaders.shared_cluster.bytes, SITE_BYTES)) {
		choice->is_related = true;
		choice->keeps_ca = is_our_rotation_further(sides);
		choice->has_conflicts = has_conflicts(&lists);
		if (is_rolled_back(&base, &ours))
			lists.agreed = &none;
		e = list_merge(&lists, &merged, ignored);
		if (!e && !identity_bundle_same_file(sides->base, sides->ours, LIST_FILE))
			e = list_print(&merged, &choice->list);
	}
	list_fini(&base);
	list_fini(&ours);
	list_fini(&leaders);
	list_fini(&merged);
	return e == ERR_NOMEM ? e : ERR_OK;
}

static bool keeps_ours(const struct bundle_sides *sides, const struct bundle_choice *choice,
		       const char *name)
{
	if (!strcmp(name, CA_FILE) || !strcmp(name, NEXT_FILE) || !strcmp(name, OWN_FILE))
		return choice->keeps_ca;
	if (!strcmp(name, IDENTITY_FILE) || !strcmp(name, HUB_SEEN_FILE) ||
	    !strcmp(name, MARKER_REPLACING))
		return choice->keeps_certificate;
	return choice->is_related && !strncmp(name, "paused", strlen("paused")) &&
	       identity_bundle_same_file(sides->base, sides->leaders, name);
}

static bool put_files(const struct bundle_sides *sides, const struct bundle_choice *choice,
		      bool are_ours, struct buffer *merged)
{
	struct wire wire = wire_of(are_ours ? sides->ours : sides->leaders);
	char name[BUNDLE_NAME_BYTES_MAX + 1];
	struct bytes contents;

	while (identity_bundle_next(&wire, name, &contents)) {
		if (choice->list.size && !strcmp(name, LIST_FILE))
			contents = buffer_bytes(&choice->list);
		if (keeps_ours(sides, choice, name) == are_ours &&
		    !identity_bundle_put(merged, name, contents))
			return false;
	}
	return true;
}

enum err bundle_merge(const struct bundle_sides *sides, struct buffer *merged,
		      struct bundle_conflicts *ret_conflicts)
{
	struct bundle_choice choice = {.list = BUFFER_INIT(ENROL_FILE_BYTES_MAX)};
	enum err e = choose_hub_files(sides, &choice);

	choose_certificate(sides, &choice);
	if (!e &&
	    !(put_files(sides, &choice, false, merged) && put_files(sides, &choice, true, merged)))
		e = ERR_NOMEM;
	ret_conflicts->has_sites = choice.has_conflicts;
	ret_conflicts->ca = discarded_ca(sides->base, buffer_bytes(merged),
					 choice.keeps_ca ? sides->leaders : sides->ours);
	buffer_fini(&choice.list);
	return e;
}
