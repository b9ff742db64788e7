/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/secret_guard.h"

#include "shim/base/slice.h"
#include "sync/core/limits.h"
#include "sync/fleet/edit/stored.h"
#include "sync/fleet/layout.h"
#include "sync/kube/site_card.h"

#include <stdio.h>

/* The writes to all twins wait while the guard reads. */
#define SECRETS_READ_MAX 512
#define SECRET_BYTES_READ_MAX (8 * MIB)

struct secret_search {
	struct apply *apply;
	size_t count, bytes;
	bool may_be_readable;
	enum err e;
};

static bool is_encrypted(struct bytes value)
{
	return slice_skip(&value, "k8s:enc:");
}

static bool visit_secret(void *context, struct bytes key, int64_t revision)
{
	struct secret_search *search = context;
	struct apply_row row = {0};

	(void)revision;
	if (search->count++ < SECRETS_READ_MAX && search->bytes < SECRET_BYTES_READ_MAX)
		search->e = apply_get_or_lost(search->apply, key, &row);
	search->bytes += row.kv.value.size;
	search->may_be_readable = !is_encrypted(row.kv.value);
	return !search->may_be_readable;
}

static enum err check_annotation(struct apply *apply, struct bytes site)
{
	char key[SPACE_BYTES_MAX + sizeof(FLEET_OBJECTS SITE_CARDS)];
	struct apply_row row;
	json_t *object;
	const char *answer;
	enum err e;

	snprintf(key, sizeof(key), FLEET_OBJECTS SITE_CARDS "%.*s", BYTES_ARGS(site));
	e = apply_get_or_lost(apply, bytes_of_string(key), &row);
	if (e)
		return e;
	object = stored_json_parse(row.kv.value);
	answer = json_string_value(json_object_get(object_json_at(object, "metadata.annotations"),
						   UNENCRYPTED_ANNOTATION));
	e = answer && !strcmp(answer, "allow") ? ERR_OK : ERR_SITE_ENCRYPTS;
	json_decref(object);
	return e;
}

enum err secret_guard_check(struct apply *apply, struct bytes key, struct bytes value)
{
	struct secret_search search = {.apply = apply};
	char end[SPACE_BYTES_MAX + sizeof(FLEET_TWINS "/registry/secrets/")];
	struct bytes rest = key, site, prefix;

	if (!slice_skip(&rest, FLEET_TWINS))
		return ERR_OK;
	site = slice_cut(&rest, '/');
	if (site.size > SPACE_BYTES_MAX || !slice_skip(&rest, "registry/secrets/") ||
	    is_encrypted(value))
		return ERR_OK;
	prefix = bytes_of(key.data, key.size - rest.size);
	memcpy(end, prefix.data, prefix.size);
	end[prefix.size - 1]++;
	apply_visit_keys(apply, prefix, bytes_of(end, prefix.size), visit_secret, &search);
	return search.e || !search.count || search.may_be_readable ? search.e
								   : check_annotation(apply, site);
}
