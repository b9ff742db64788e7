/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/twin_content.h"

#include "shim/base/problem.h"
#include "shim/base/slice.h"
#include "sync/core/limits.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/kube/site_card.h"
#include "sync/twin/client/hub_client.h"

#include <stdio.h>

#define KEY_BYTES (SPACE_BYTES_MAX + 128)

static const char *key_of(const char *site, const char *below, char ret_key[KEY_BYTES])
{
	snprintf(ret_key, KEY_BYTES, TWINS_PREFIX "%s/registry/%s", site, below);
	return ret_key;
}

enum err twin_content_check(struct etcd_client *etcd, const char *site,
			    char problem[STORE_PROBLEM_BYTES])
{
	int64_t revision, all, reports, definitions;
	char key[KEY_BYTES];

	if (keys_count(etcd, key_of(site, "", key), &revision, &all, problem) ||
	    keys_count(etcd, key_of(site, SITE_CARDS, key), &revision, &reports, problem) ||
	    keys_count(etcd, key_of(site, SITE_DEFINITION, key), &revision, &definitions, problem))
		return ERR_TIMEOUT;
	if (all > reports + definitions)
		return ERR_OK;
	return problem_say(problem, ERR_MALFORMED,
			   "%.100s has no Kubernetes objects of this site. %s",
			   etcd_client_name(etcd),
			   all ? "Wait until the site has joined, runs Kubernetes, and is in sync."
			       : "Check the name with `kedge site list`, and that the site is in "
				 "sync. For a hub that uses --sync-etcd, specify the endpoints of "
				 "that etcd.");
}

enum err twin_content_is_encrypted(struct etcd_client *etcd, const char *site,
				   bool *ret_is_encrypted, char problem[STORE_PROBLEM_BYTES])
{
	char from[KEY_BYTES], end[KEY_BYTES];
	const struct range_op op = {.key = bytes_of_string(key_of(site, "secrets/", from)),
				    .end = bytes_of_string(key_of(site, "secrets0", end)),
				    .limit = 1};
	struct etcd_page page = {0};
	bool ok = etcd_range(etcd, &op, &page, problem) == STATUS_OK;
	struct bytes value =
		ok && page.result.kv_count ? page.result.kvs[0].value : BYTES_LITERAL("");

	if (ok)
		*ret_is_encrypted = slice_skip(&value, "k8s:enc:");
	etcd_page_fini(&page);
	return ok ? ERR_OK : ERR_TIMEOUT;
}
