/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/audit.h"

#include "shim/base/log.h"
#include "shim/base/problem.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"

#include <stdio.h>
#include <stdlib.h>

/* --- writes of apiservers that no hub has imported -------------------------------------------- */

struct missed_writes {
	struct mirror *mirror;
	struct list found; /* struct external_write */
};

static enum err on_value(void *context, const struct kv *kv, char *problem)
{
	struct missed_writes *finding = context;
	struct mirror *mirror = finding->mirror;
	struct known_key *known = known_find(mirror, kv->key);
	struct external_write *external;

	if (known)
		known->is_there = true;
	if (known && known->mod_revision == kv->mod_revision)
		return ERR_OK;
	external = external_write_new(kv->key, &kv->value, kv->mod_revision);
	if (!external)
		return problem_say(problem, fault(ERR_NOMEM, "a value"), "out of memory");
	list_append(&finding->found, &external->node);
	return ERR_OK;
}

static void clear_seen_marks(const struct mirror *mirror)
{
	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i]; node; node = node->next)
			container_of(node, struct known_key, node)->is_there = false;
}

/* A broken watch drops the queued delete that would have closed a gap. */
static bool is_in_store(const struct known_key *known)
{
	return known->mod_revision || known->is_gap;
}

static enum err note_deleted(struct missed_writes *finding, int64_t revision)
{
	const struct mirror *mirror = finding->mirror;

	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i]; node; node = node->next) {
			struct known_key *known = container_of(node, struct known_key, node);
			struct external_write *external;

			if (known->is_there || !is_in_store(known))
				continue;
			external = external_write_new(bytes_of(known->key, known->size), NULL,
						      revision);
			if (!external)
				return fault(ERR_NOMEM, "a deleted key");
			list_append(&finding->found, &external->node);
		}
	return ERR_OK;
}

static int compare_external(const void *a, const void *b)
{
	const struct external_write *x = *(struct external_write *const *)a,
				    *y = *(struct external_write *const *)b;

	return (x->mod_revision > y->mod_revision) - (x->mod_revision < y->mod_revision);
}

/* Queues the writes in revision order, before the events that arrived during the search.
 *
 * If the watch broke during the search, later events of these keys may have been dropped.  The next
 * audit would not notice that a key found here was deleted since, because neither the mirror nor
 * etcd has it.  So the findings are dropped as well, and that audit repeats the search. */
static enum err queue_found(struct missed_writes *finding)
{
	struct mirror *mirror = finding->mirror;
	struct external_write **all;
	size_t count = 0;

	list_for_each (node, &finding->found)
		count++;
	all = calloc(count + 1, sizeof(struct external_write *));
	if (!all)
		return fault(ERR_NOMEM, "%zu writes", count);
	count = 0;
	list_for_each (node, &finding->found)
		all[count++] = container_of(node, struct external_write, node);
	qsort(all, count, sizeof(struct external_write *), compare_external);
	pthread_mutex_lock(&mirror->lock);
	if (count && mirror->break_count != mirror->breaks_at_audit) {
		mirror->watch_break = WATCH_EVENTS_DROPPED;
		count = 0;
	}
	while (count--) {
		list_remove(&all[count]->node);
		list_append(mirror->external.next, &all[count]->node);
	}
	pthread_mutex_unlock(&mirror->lock);
	free(all);
	return ERR_OK;
}

enum err audit_find_missed(struct mirror *mirror, struct etcd_client *client, int64_t revision,
			   char problem[STORE_PROBLEM_BYTES])
{
	struct missed_writes finding = {.mirror = mirror};
	const struct keys_taker taker = {.key = on_value, .context = &finding};
	char prefix[sizeof(mirror->space) + 1];
	enum err e;

	list_init(&finding.found);
	clear_seen_marks(mirror);
	snprintf(prefix, sizeof(prefix), "%s/", mirror->space);
	e = keys_read(client, prefix, revision, &taker, problem);
	if (!e)
		e = note_deleted(&finding, revision);
	if (!e)
		e = queue_found(&finding);
	external_drop(&finding.found);
	return e;
}

/* --- the periodic audit ----------------------------------------------------------------------- */

struct audit_counts {
	struct mirror *mirror;
	size_t different;
	size_t there; /* known keys that exist in etcd */
};

static enum err on_name(void *context, const struct kv *kv, char *problem)
{
	struct audit_counts *counts = context;
	const struct mirror *mirror = counts->mirror;
	const struct known_key *known = known_find(mirror, kv->key);

	(void)problem;
	counts->there += known && is_in_store(known);
	counts->different +=
		external_is_tracked(mirror, kv->key) && (!known || known->as_of < kv->mod_revision);
	return ERR_OK;
}

static size_t count_known(const struct mirror *mirror)
{
	size_t count = 0;

	for (size_t i = 0; i < mirror->known.bucket_count; i++)
		for (struct table_node *node = mirror->known.buckets[i]; node; node = node->next)
			count += is_in_store(container_of(node, struct known_key, node));
	return count;
}

/* Checks that the newest commit is still this hub's, and returns the current revision of etcd. */
static enum err check_head(struct mirror *mirror, struct etcd_client *client, int64_t *ret_revision)
{
	char text[LAYOUT_HEAD_BYTES + 1];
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
	struct audit_counts counts = {.mirror = mirror};
	const struct keys_taker taker = {.key = on_name, .context = &counts};
	char prefix[sizeof(mirror->space) + 1], problem[STORE_PROBLEM_BYTES];
	int64_t revision;
	enum err e;

	if (mirror->is_lost || mirror->is_in_doubt)
		return ERR_AGAIN;
	known_forget_deleted(mirror);
	pthread_mutex_lock(&mirror->lock);
	mirror->breaks_at_audit = mirror->break_count;
	pthread_mutex_unlock(&mirror->lock);
	snprintf(prefix, sizeof(prefix), "%s/", mirror->space);
	e = check_head(mirror, client, &revision);
	if (!e)
		e = keys_list(client, prefix, revision, &taker, problem);
	if (e || (!counts.different && counts.there == count_known(mirror)))
		return e;
	return audit_find_missed(mirror, client, revision, problem);
}
