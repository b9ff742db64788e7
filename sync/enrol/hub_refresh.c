/* SPDX-License-Identifier: Apache-2.0 */
/* hub_refresh.c - what changed since the daemon looked last. */
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/problem.h"

#include <stdlib.h>

struct news {
	enum enrol_change change;
	struct enrol_site site;
};

struct newspaper {
	struct news *news; /* room for two of each name */
	size_t count;
};

static void tell(struct newspaper *paper, enum enrol_change change, const struct enrol_site *site)
{
	paper->news[paper->count++] = (struct news){change, *site};
}

static bool is_there(const struct enrol_site *site)
{
	return site && site->state != SITE_REMOVED;
}

/* Of one name, both there: is it the same site? */
static bool is_same(const struct enrol_site *before, const struct enrol_site *now)
{
	if (memcmp(&before->cluster, &now->cluster, sizeof(now->cluster)) != 0)
		return false;
	if (before->state == SITE_INVITED)
		return true;
	return now->state == SITE_JOINED && !memcmp(before->key, now->key, ENROL_KEY_BYTES);
}

static void compare(struct newspaper *paper, const struct enrol_site *before,
		    const struct enrol_site *now)
{
	bool was_there = is_there(before);

	if (was_there && (!is_there(now) || !is_same(before, now))) {
		tell(paper, ENROL_REMOVED, before);
		was_there = false;
	}
	if (is_there(now) && (!was_there || before->state != now->state ||
			      strcmp(before->namespaces, now->namespaces) != 0))
		tell(paper, now->state == SITE_JOINED ? ENROL_JOINED : ENROL_INVITED, now);
}

/* Both lists are in the order of names. */
static void compare_lists(struct newspaper *paper, const struct site_list *before,
			  const struct site_list *now)
{
	size_t b = 0, n = 0;

	while (b < before->count || n < now->count) {
		int order = b == before->count ? 1
			    : n == now->count  ? -1
					       : strcmp(before->sites[b].name, now->sites[n].name);

		compare(paper, order <= 0 ? &before->sites[b] : NULL,
			order >= 0 ? &now->sites[n] : NULL);
		b += order <= 0;
		n += order >= 0;
	}
}

static bool waits_for_purge(struct enrol_hub *hub)
{
	bool waits;

	pthread_mutex_lock(&hub->lock);
	waits = is_there(list_find(&hub->list, bytes_of_string(hub->purging)));
	pthread_mutex_unlock(&hub->lock);
	return waits;
}

/* Under change. */
static enum err write_paper(struct enrol_hub *hub, struct newspaper *paper,
			    char problem[ENROL_PROBLEM_BYTES])
{
	size_t names = hub->told.count + hub->list.count;

	if (hub->is_told || waits_for_purge(hub))
		return ERR_OK;
	paper->news = calloc(names ? 2 * names : 1, sizeof(*paper->news));
	if (!paper->news)
		return problem_no_memory(problem);
	compare_lists(paper, &hub->told, &hub->list);
	/* What is not noted as told is told again. */
	if (paper->count && !list_copy(&hub->list, &hub->told)) {
		paper->count = 0;
		return problem_no_memory(problem);
	}
	hub->is_told = true;
	return ERR_OK;
}

static enum err renew_own(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	int lock;
	enum err e = folder_lock(hub->folder, &lock, problem);

	if (e)
		return e;
	e = hub_load_own(hub, now_s, problem);
	folder_unlock(lock);
	return e;
}

enum err enrol_hub_refresh(struct enrol_hub *hub, int64_t now_s, enrol_changed_fn *changed,
			   void *context, char problem[ENROL_PROBLEM_BYTES])
{
	struct newspaper paper = {0};
	enum err e, failed;
	bool has_changed;

	if (pthread_mutex_trylock(&hub->change))
		return ERR_OK; /* an answer is under way: the next time, then */
	e = hub_reload(hub, problem);
	has_changed = !hub->is_told || hub->is_turning;
	failed = write_paper(hub, &paper, problem);
	e = e ? e : failed;
	if (!e)
		e = hub_turn(hub, now_s, problem);
	if (!e && has_changed)
		e = hub_note_revocations(hub, problem);
	if (!e && hub_own_is_due(hub, now_s))
		e = renew_own(hub, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	for (size_t i = 0; i < paper.count; i++)
		changed(context, paper.news[i].change, &paper.news[i].site);
	free(paper.news);
	return e;
}
