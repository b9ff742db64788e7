/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/find.h"

#include "shim/base/log.h"
#include "shim/store/schema.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"

#include <stdio.h>
#include <stdlib.h>

/* --- what apiservers wrote, and nobody took in ------------------------------------------------ */

struct finding {
	struct mirror *mirror;
	struct list found; /* struct outside */
};

static enum err on_value(void *context, const struct kv *kv, char *problem)
{
	struct finding *finding = context;
	struct mirror *mirror = finding->mirror;
	struct known *known = known_find(mirror, kv->key);
	struct outside *outside;

	if (known)
		known->is_there = true;
	if (known && known->mod_revision == kv->mod_revision)
		return ERR_OK;
	outside = outside_new(kv->key, &kv->value, kv->mod_revision);
	if (!outside)
		return schema_problem(problem, fault(ERR_NOMEM, "a value"), "out of memory");
	list_append(&finding->found, &outside->node);
	return ERR_OK;
}

static void forget_there(const struct mirror *mirror)
{
	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i]; node; node = node->next)
			container_of(node, struct known, node)->is_there = false;
}

static enum err note_deleted(struct finding *finding, int64_t revision)
{
	const struct mirror *mirror = finding->mirror;

	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i]; node; node = node->next) {
			struct known *known = container_of(node, struct known, node);
			struct outside *outside;

			if (known->is_there || !known->mod_revision)
				continue;
			outside = outside_new(bytes_of(known->key, known->size), NULL, revision);
			if (!outside)
				return fault(ERR_NOMEM, "a deleted key");
			list_append(&finding->found, &outside->node);
		}
	return ERR_OK;
}

static int compare_outside(const void *a, const void *b)
{
	const struct outside *x = *(struct outside *const *)a, *y = *(struct outside *const *)b;

	return (x->mod_revision > y->mod_revision) - (x->mod_revision < y->mod_revision);
}

/* They are named in the order in which they were written, and before what came meanwhile.
 *
 * If the watch broke during the search, later events of these keys may have been dropped.  The next
 * audit would not notice that a key found here was deleted since, because neither the mirror nor
 * etcd has it.  So the findings are dropped as well, and that audit repeats the search. */
static enum err give_found(struct finding *finding)
{
	struct mirror *mirror = finding->mirror;
	struct outside **all;
	size_t count = 0;

	list_for_each (node, &finding->found)
		count++;
	all = calloc(count + 1, sizeof(struct outside *));
	if (!all)
		return fault(ERR_NOMEM, "%zu writes", count);
	count = 0;
	list_for_each (node, &finding->found)
		all[count++] = container_of(node, struct outside, node);
	qsort(all, count, sizeof(struct outside *), compare_outside);
	pthread_mutex_lock(&mirror->lock);
	if (count && mirror->doubt_count != mirror->doubts_at_audit) {
		mirror->doubt = DOUBT_FORGOTTEN;
		count = 0;
	}
	while (count--) {
		list_remove(&all[count]->node);
		list_append(mirror->outside.next, &all[count]->node);
	}
	pthread_mutex_unlock(&mirror->lock);
	free(all);
	return ERR_OK;
}

enum err find_missed(struct mirror *mirror, struct etcd_client *client, int64_t revision,
		     char problem[STORE_PROBLEM_BYTES])
{
	struct finding finding = {.mirror = mirror};
	const struct keys_taker taker = {.key = on_value, .context = &finding};
	char prefix[sizeof(mirror->space) + 1];
	enum err e;

	list_init(&finding.found);
	forget_there(mirror);
	snprintf(prefix, sizeof(prefix), "%s/", mirror->space);
	e = keys_read(client, prefix, revision, &taker, problem);
	if (!e)
		e = note_deleted(&finding, revision);
	if (!e)
		e = give_found(&finding);
	outside_drop(&finding.found);
	return e;
}

/* --- now and then ----------------------------------------------------------------------------- */

struct looking {
	struct mirror *mirror;
	size_t different;
	size_t there; /* of keys that are known */
};

static enum err on_name(void *context, const struct kv *kv, char *problem)
{
	struct looking *looking = context;
	const struct mirror *mirror = looking->mirror;
	const struct known *known = known_find(mirror, kv->key);

	(void)problem;
	looking->there += known && known->mod_revision;
	looking->different +=
		outside_travels(mirror, kv->key) && (!known || known->as_of < kv->mod_revision);
	return ERR_OK;
}

static size_t count_known(const struct mirror *mirror)
{
	size_t count = 0;

	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i]; node; node = node->next)
			count += container_of(node, struct known, node)->mod_revision != 0;
	return count;
}

/* Whether the newest commit is still this hub's; the revision is the etcd's. */
static enum err check_head(struct mirror *mirror, struct etcd_client *client, int64_t *ret_revision)
{
	char text[PLACE_HEAD_BYTES + 1];
	const struct range_op op = {.key = bytes_of_string(mirror->head_name), .limit = 1};
	struct etcd_page page = {.capacity = 0};
	enum err e = ERR_OK;

	if (etcd_range(client, &op, &page, mirror->problem) != STATUS_OK)
		e = ERR_AGAIN;
	else if (!page.result.kv_count ||
		 !bytes_equal(page.result.kvs[0].value, head_encode(&mirror->head, text)))
		e = mirror_lose(
			mirror,
			"the latest commit of the site in etcd is not from this hub. Another hub "
			"has taken over the site, or etcd was restored from a snapshot");
	*ret_revision = page.result.revision;
	etcd_page_fini(&page);
	return e;
}

enum err mirror_audit(struct mirror *mirror, struct etcd_client *client)
{
	struct looking looking = {.mirror = mirror};
	const struct keys_taker taker = {.key = on_name, .context = &looking};
	char prefix[sizeof(mirror->space) + 1], problem[STORE_PROBLEM_BYTES];
	int64_t revision;
	enum err e;

	if (mirror->is_lost || mirror->is_asked)
		return ERR_AGAIN;
	pthread_mutex_lock(&mirror->lock);
	mirror->doubts_at_audit = mirror->doubt_count;
	pthread_mutex_unlock(&mirror->lock);
	snprintf(prefix, sizeof(prefix), "%s/", mirror->space);
	e = check_head(mirror, client, &revision);
	if (!e)
		e = keys_list(client, prefix, revision, &taker, problem);
	if (e || (!looking.different && looking.there == count_known(mirror)))
		return e;
	return find_missed(mirror, client, revision, problem);
}
