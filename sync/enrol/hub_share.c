/* SPDX-License-Identifier: Apache-2.0 */
/* hub_share.c - keeps one list of sites in sync between several hubs, through shared storage
 * (struct enrol_place). */
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/list_merge.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/recovery.h"
#include "sync/enrol/text.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define EPOCH_TEXT_BYTES 48 /* "EPOCH VERSION" */
#define TRIES_MAX 8 /* while other hubs keep changing the list first */
/* The revision of an agreement from before a restore.  No shared list counts as its successor. */
#define REVISION_LOST INT64_MAX

/* --- the last agreed list --------------------------------------------------------------------- */

/* A malformed file counts as no agreement.  Call with hub->change held. */
static enum err load_agreed(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer file = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	struct bytes rest, line, name, value;
	struct site_list list = {0};
	char number[24];
	bool found = false;
	enum err e;

	if (hub->agreed.is_loaded)
		return ERR_OK;
	hub->agreed.text.size = 0;
	hub->agreed.revision = 0;
	e = file_read(hub->folder, AGREED_FILE, &file, &found, problem);
	rest = buffer_bytes(&file);
	if (!e && line_next(&rest, &line) && line_split(line, &name, &value) &&
	    take_text(value, number, sizeof(number)) &&
	    !list_parse(rest, &list, (char[ENROL_PROBLEM_BYTES]){""})) {
		hub->agreed.revision = strtoll(number, NULL, 10);
		e = buffer_append(&hub->agreed.text, rest) ? ERR_OK : problem_no_memory(problem);
	}
	hub->agreed.is_loaded = !e;
	list_fini(&list);
	buffer_fini(&file);
	return e;
}

static bool is_agreed(const struct enrol_hub *hub, struct bytes text, int64_t revision)
{
	return revision == hub->agreed.revision &&
	       bytes_equal(text, buffer_bytes(&hub->agreed.text));
}

/* Call only after the local list contains all of `text`, because what it lacked would count as
 * removed by this hub.  Call with hub->change held. */
static enum err save_agreed(struct enrol_hub *hub, struct bytes text, int64_t revision,
			    char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer file = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	int lock;
	enum err e = folder_lock(hub->folder, &lock, problem);

	if (e)
		return e;
	e = buffer_append_format(&file, "revision: %lld\n", (long long)revision) &&
			    buffer_append(&file, text)
		    ? file_replace(hub->folder, AGREED_FILE, buffer_bytes(&file), problem)
		    : problem_no_memory(problem);
	folder_unlock(lock);
	buffer_fini(&file);
	hub->agreed.text.size = 0;
	hub->agreed.revision = revision;
	hub->agreed.is_loaded = !e && buffer_append(&hub->agreed.text, text);
	return e;
}

enum err enrol_hub_unshare(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = hub_is_shared(hub) ? file_remove(hub->folder, AGREED_FILE, problem) : ERR_OK;
	if (!e && file_exists(hub->folder, EPOCH_FILE))
		e = file_remove(hub->folder, EPOCH_FILE, problem);
	hub->agreed.is_loaded = false;
	pthread_mutex_unlock(&hub->change);
	return e;
}

/* --- epochs (recovery.h) ---------------------------------------------------------------------- */

enum err enrol_hub_memory(struct enrol_hub *hub, struct enrol_memory *ret_memory,
			  char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer file = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	char numbers[EPOCH_TEXT_BYTES] = "", *rest;
	bool found;
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = load_agreed(hub, problem);
	if (!e)
		e = file_read(hub->folder, EPOCH_FILE, &file, &found, problem);
	/* A malformed file counts as no epoch. */
	(void)take_text(buffer_bytes(&file), numbers, sizeof(numbers));
	ret_memory->epoch = strtoll(numbers, &rest, 10);
	ret_memory->version = strtoll(rest, NULL, 10);
	ret_memory->revision = hub->agreed.revision == REVISION_LOST ? 0 : hub->agreed.revision;
	pthread_mutex_unlock(&hub->change);
	buffer_fini(&file);
	return e;
}

/* Call with hub->change held. */
static enum err lose_agreement(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	enum err e = load_agreed(hub, problem);

	if (!e)
		e = buffer_append(&text, buffer_bytes(&hub->agreed.text))
			    ? save_agreed(hub, buffer_bytes(&text), REVISION_LOST, problem)
			    : problem_no_memory(problem);
	buffer_fini(&text);
	return e;
}

enum err enrol_hub_enter_epoch(struct enrol_hub *hub, int64_t epoch, bool was_restored,
			       char problem[ENROL_PROBLEM_BYTES])
{
	char text[24];
	enum err e;

	snprintf(text, sizeof(text), "%lld\n", (long long)epoch);
	pthread_mutex_lock(&hub->change);
	e = was_restored ? lose_agreement(hub, problem) : ERR_OK;
	if (!e)
		e = file_replace(hub->folder, EPOCH_FILE, bytes_of_string(text), problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}

/* The text never gets shorter, so one write replaces it. */
void enrol_hub_advance_epoch(struct enrol_hub *hub, int64_t epoch, int64_t version)
{
	char path[PATH_BYTES], text[EPOCH_TEXT_BYTES];
	int size =
		snprintf(text, sizeof(text), "%lld %lld\n", (long long)epoch, (long long)version);
	int fd = open(path_join(hub->folder, EPOCH_FILE, path), O_WRONLY | O_CLOEXEC | O_NOFOLLOW);

	if (fd < 0)
		return;
	(void)!write(fd, text, (size_t)size);
	close(fd);
}

/* --- merging the shared list into the local list ---------------------------------------------- */

/* Replaces the draft with the three-way merge of the agreed, the local and the shared list. */
static enum err merge(struct hub_change *change, struct bytes agreed_text, struct bytes theirs_text,
		      char problem[ENROL_PROBLEM_BYTES])
{
	struct bytes lost_text = buffer_bytes(&change->hub->agreed.text);
	struct site_list agreed = {0}, theirs = {0}, lost = {0}, merged = {0};
	const struct list_sides sides = {&agreed, &change->draft, &theirs, &lost};
	enum err e;

	if (!theirs_text.size)
		return ERR_OK; /* this is the first hub */
	e = list_parse(theirs_text, &theirs, problem);
	if (!e && agreed_text.size)
		e = list_parse(agreed_text, &agreed, problem);
	else if (!e && lost_text.size)
		e = list_parse(lost_text, &lost, problem);
	if (!e)
		e = list_merge(&sides, &merged, problem);
	if (!e) {
		list_fini(&change->draft);
		change->draft = merged;
		merged = (struct site_list){0};
	}
	list_fini(&merged);
	list_fini(&lost);
	list_fini(&theirs);
	list_fini(&agreed);
	return e;
}

/* One attempt to synchronize the local list with the shared list. */
struct share_round {
	struct enrol_hub *hub;
	const struct enrol_place *place;
	const struct hub_edit *edit; /* an edit to apply to the shared list, or NULL */
	int64_t now_s;
	char *problem;
	struct buffer theirs;
	int64_t revision;
	struct buffer wanted; /* what the shared list should become */
	struct buffer local;  /* the local list when `wanted` was computed; empty until then */
};

/* Returns the base of the merge.  A shared list that was rolled back has not removed the sites that
 * it lacks, so there is no base then. */
static struct bytes agreed_before(const struct share_round *round)
{
	const struct enrol_hub *hub = round->hub;

	if (round->local.size)
		return buffer_bytes(&round->local);
	return round->revision > hub->agreed.revision ||
			       is_agreed(hub, buffer_bytes(&round->theirs), round->revision)
		       ? buffer_bytes(&hub->agreed.text)
		       : bytes_of(NULL, 0);
}

static enum err apply_merge(struct share_round *round)
{
	struct buffer before = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	char *problem = round->problem;
	struct hub_change change;
	bool is_same;
	enum err failed, e = hub_change_begin(round->hub, &change, problem);

	if (!e && list_print(&change.draft, &before))
		e = problem_no_memory(problem);
	if (!e)
		e = merge(&change, agreed_before(round), buffer_bytes(&round->theirs), problem);
	if (!e && list_print(&change.draft, &round->wanted))
		e = problem_no_memory(problem);
	is_same = !e && bytes_equal(buffer_bytes(&before), buffer_bytes(&round->wanted));
	/* An unchanged list need not be written. */
	failed = hub_change_end(&change, is_same ? ERR_AGAIN : e, round->now_s, problem);
	buffer_fini(&before);
	return is_same ? ERR_OK : failed;
}

/* Afterwards the local list differs from the shared list only by local changes that are not shared
 * yet.  Call with hub->change held. */
static enum err merge_shared(struct share_round *round)
{
	struct enrol_hub *hub = round->hub;
	struct bytes theirs = buffer_bytes(&round->theirs);
	struct file_look look;
	enum err e = load_agreed(hub, round->problem);
	bool is_known = !e && is_agreed(hub, theirs, round->revision);

	round->wanted.size = 0;
	file_look(hub->folder, LIST_FILE, &look);
	if (is_known && file_is_same(&hub->shared, &look))
		return buffer_append(&round->wanted, theirs) ? ERR_OK
							     : problem_no_memory(round->problem);
	if (!e)
		e = apply_merge(round);
	if (!e && !is_known)
		e = save_agreed(hub, theirs, round->revision, round->problem);
	hub->shared = !e && bytes_equal(buffer_bytes(&round->wanted), theirs)
			      ? hub->look
			      : (struct file_look){.size = 0};
	return e;
}

/* --- writing local changes to the shared list ------------------------------------------------- */

/* Applies the edit to a copy.  It takes effect locally when it comes back in the shared list.  Call
 * with hub->change held. */
static enum err want_edit(struct share_round *round)
{
	struct site_list draft = {0};
	enum err e;

	e = list_copy(&round->hub->list, &draft) ? round->edit->fn(round->edit->context, &draft)
						 : problem_no_memory(round->problem);
	round->wanted.size = 0;
	if (!e && list_print(&draft, &round->wanted))
		e = problem_no_memory(round->problem);
	list_fini(&draft);
	return e;
}

/* No lock is held while the shared list is read, so another thread may have seen a newer list
 * meanwhile. */
static enum err fetch(struct share_round *round)
{
	const struct enrol_place *place = round->place;
	struct enrol_hub *hub = round->hub;
	int64_t before;
	enum err e;

	pthread_mutex_lock(&hub->change);
	before = hub->agreed.revision;
	pthread_mutex_unlock(&hub->change);
	round->theirs.size = round->local.size = 0;
	e = place->read(place->context, &round->theirs, &round->revision, round->problem);
	if (e)
		return e;
	pthread_mutex_lock(&hub->change);
	e = hub->agreed.revision != before && hub->agreed.revision > round->revision
		    ? ERR_AGAIN
		    : merge_shared(round);
	if (!e && !buffer_append(&round->local, buffer_bytes(&round->wanted)))
		e = problem_no_memory(round->problem);
	if (!e && round->edit)
		e = want_edit(round);
	pthread_mutex_unlock(&hub->change);
	return e;
}

static enum err deliver(struct share_round *round)
{
	const struct enrol_place *place = round->place;
	struct enrol_hub *hub = round->hub;
	struct buffer before = round->theirs;
	enum err e = place->write(place->context, buffer_bytes(&round->wanted), &round->revision,
				  round->problem);

	if (e)
		return e;
	round->theirs = round->wanted;
	round->wanted = before;
	pthread_mutex_lock(&hub->change);
	if (hub->agreed.revision < round->revision)
		e = merge_shared(round);
	pthread_mutex_unlock(&hub->change);
	return e;
}

static enum err share(struct share_round round)
{
	enum err e = ERR_AGAIN;

	round.theirs = round.wanted = round.local = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	for (int i = 0; e == ERR_AGAIN && i < TRIES_MAX; i++) {
		e = fetch(&round);
		if (!e && !bytes_equal(buffer_bytes(&round.wanted), buffer_bytes(&round.theirs)))
			e = deliver(&round);
	}
	buffer_fini(&round.theirs);
	buffer_fini(&round.wanted);
	buffer_fini(&round.local);
	return e != ERR_AGAIN ? e
			      : problem_say(round.problem, e,
					    "cannot update the list of sites: other hubs keep "
					    "changing it. Try again");
}

enum err enrol_hub_share(struct enrol_hub *hub, const struct enrol_place *place, int64_t now_s,
			 char problem[ENROL_PROBLEM_BYTES])
{
	return share((struct share_round){
		.hub = hub, .place = place, .now_s = now_s, .problem = problem});
}

enum err hub_edit_shared(struct enrol_hub *hub, const struct hub_edit *edit, int64_t now_s,
			 char problem[ENROL_PROBLEM_BYTES])
{
	return share((struct share_round){
		.hub = hub, .place = hub->place, .edit = edit, .now_s = now_s, .problem = problem});
}

enum err enrol_hub_keep_in(struct enrol_hub *hub, const struct enrol_place *place,
			   char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = ERR_OK;

	hub->place = place;
	pthread_mutex_lock(&hub->change);
	if (place && !hub_is_shared(hub))
		e = save_agreed(hub, bytes_of(NULL, 0), 0, problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}
