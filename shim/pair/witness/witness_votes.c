/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/witness/witness_votes.h"

#include "shim/base/log.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/witness/vote_entry.h"

#include <dirent.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* In place of a nonce: a leader took the epoch without a vote, and registered it.  No member gets
 * the vote for this epoch, and its leader only asks for later ones.  Real nonces are odd. */
#define REGISTERED 2

/* An entry stays in memory once it has been read or written, so restoring a file under a running
 * witness has no effect.  A shared backend also has other writers: see reload(). */
struct votes {
	struct vote_storage storage;
	pthread_mutex_t lock;
	uint64_t run;
	struct vote_entry *entries;
	const struct clock *clock; /* NULL: no entry is evicted */
	size_t count_max;
	/* Entries removed so far, by the first byte of their id. See run_of(). */
	uint32_t removed[256];
	_Atomic uint64_t count, evictions, write_errors;
	atomic_bool last_write_failed;
	atomic_bool cannot_store; /* by the latest check_storage() */
};

enum err votes_new(const char *directory, struct votes **ret_votes,
		   char problem[PAIR_PROBLEM_BYTES])
{
	struct votes *votes;

	if (strlen(directory) + 1 + VOTE_NAME_LETTERS >= VOTE_PATH_BYTES) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot use the directory %.100s...: its path is too long. Choose a"
			 " shorter one",
			 directory);
		return ERR_MALFORMED;
	}
	votes = calloc(1, sizeof(*votes));
	if (!votes || !(votes->storage.directory = strdup(directory)) ||
	    RAND_bytes((uint8_t *)&votes->run, sizeof(votes->run)) != 1) {
		snprintf(problem, PAIR_PROBLEM_BYTES, "out of memory");
		votes_free(votes);
		return fault(ERR_NOMEM, "the register of a witness");
	}
	pthread_mutex_init(&votes->lock, NULL);
	votes->count_max = VOTES_PAIRS_MAX;
	*ret_votes = votes;
	return ERR_OK;
}

static void forget(struct votes *votes, struct vote_entry *entry)
{
	struct vote_entry **at = &votes->entries;

	while (*at != entry)
		at = &(*at)->next;
	*at = entry->next;
	votes->count--;
	free(entry);
}

void votes_free(struct votes *votes)
{
	if (!votes)
		return;
	while (votes->entries)
		forget(votes, votes->entries);
	free(votes->storage.directory);
	free(votes);
}

void votes_share(struct votes *votes, const struct votes_backend *backend)
{
	votes->storage.backend = backend;
}

static bool save_entry(struct votes *votes, const struct vote_entry *entry,
		       char problem[PAIR_PROBLEM_BYTES])
{
	bool failed = vote_entry_write(&votes->storage, entry, problem) != ERR_OK;

	votes->last_write_failed = failed;
	votes->write_errors += failed;
	if (failed)
		log_error("cannot write the entry of a pair", LOG_STRING("error", problem));
	return !failed;
}

/* --- entries ---------------------------------------------------------------------------------- */

static struct vote_entry *remembered(const struct votes *votes, const uint8_t pair[PAIR_ID_BYTES])
{
	struct vote_entry *entry = votes->entries;

	while (entry && memcmp(entry->pair, pair, PAIR_ID_BYTES) != 0)
		entry = entry->next;
	return entry;
}

static void refuse(struct witness_reply *reply, const char *why)
{
	reply->kind = REPLY_REFUSED;
	snprintf(reply->text, sizeof(reply->text), "%.190s", why);
}

/* Reads an entry from a shared backend again.  The cached copy only detects a rollback: if the
 * backend has an older epoch, later votes are unknown.  The entry is then emptied, and the pair
 * must register again. */
static struct vote_entry *reload(struct votes *votes, struct vote_entry *entry,
				 struct witness_reply *reply)
{
	char problem[PAIR_PROBLEM_BYTES], path[VOTE_PATH_BYTES];
	struct vote_entry there = *entry;
	enum err e = vote_entry_read(&votes->storage, &there, problem);

	if (!e && there.epoch >= entry->epoch) {
		*entry = there;
		return entry;
	}
	vote_entry_path(&votes->storage, entry->pair, path);
	if (!e)
		e = votes->storage.backend->write(votes->storage.backend->context, path,
						  bytes_of(NULL, 0), there.version, problem);
	if (e && e != ERR_KEY_NOT_FOUND)
		refuse(reply, problem);
	else
		forget(votes, entry);
	return NULL;
}

/* Changes whenever the pair may have been registered and forgotten again.  It is equal at all
 * witnesses on one backend, because a member may reach any of them.  Removing an entry changes it
 * for only 1/256 of the pairs, so a flood of registrations rarely makes another pair retry. */
static uint64_t run_of(const struct votes *votes, const struct vote_entry *entry)
{
	if (votes->storage.backend)
		return (uint64_t)entry->version + 1;
	return votes->run + votes->removed[entry->pair[0]];
}

/* NULL: the pair is not known. */
static struct vote_entry *find(struct votes *votes, const uint8_t pair[PAIR_ID_BYTES],
			       struct witness_reply *reply)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct vote_entry *entry = remembered(votes, pair);
	enum err e;

	if (entry && votes->storage.backend)
		entry = reload(votes, entry, reply);
	if (entry || reply->kind == REPLY_REFUSED)
		return entry;
	entry = calloc(1, sizeof(*entry));
	if (!entry)
		return NULL;
	memcpy(entry->pair, pair, PAIR_ID_BYTES);
	e = vote_entry_read(&votes->storage, entry, problem);
	reply->run = run_of(votes, entry);
	if (!e) {
		entry->next = votes->entries;
		votes->entries = entry;
		votes->count++;
		return entry;
	}
	if (e != ERR_KEY_NOT_FOUND && votes->storage.backend) {
		refuse(reply, problem); /* the entry may exist; the member retries */
	} else if (e != ERR_KEY_NOT_FOUND) {
		log_error("cannot read the entry of a pair; the pair will register again",
			  LOG_STRING("error", problem));
		snprintf(reply->text, sizeof(reply->text), "%.190s", problem);
	}
	free(entry);
	return NULL;
}

/* Memory is updated only after the write has succeeded.  After a failed write, the content of the
 * disk is unknown, and the request is refused. */
static void store_entry(struct votes *votes, struct vote_entry *entry, uint64_t epoch,
			const struct witness_request *request, struct witness_reply *reply)
{
	struct vote_entry updated = *entry;
	char problem[PAIR_PROBLEM_BYTES];

	pair_assert(epoch >= entry->epoch); /* the stored epoch never decreases */
	updated.epoch = epoch;
	updated.member = request->member;
	updated.nonce = request->kind == WITNESS_REGISTER ? REGISTERED : request->nonce;
	if (!save_entry(votes, &updated, problem)) {
		refuse(reply, problem);
		return;
	}
	*entry = updated;
	reply->kind = REPLY_YES;
}

/* --- removing entries ------------------------------------------------------------------------- */

/* Afterwards the pair is unknown, and an unknown pair gets no vote. */
static bool remove_entry(struct votes *votes, struct vote_entry *entry)
{
	char problem[PAIR_PROBLEM_BYTES], path[VOTE_PATH_BYTES];

	vote_entry_path(&votes->storage, entry->pair, path);
	if (votes->storage.backend ? votes->storage.backend->write(
					     votes->storage.backend->context, path,
					     bytes_of(NULL, 0), entry->version, problem) != ERR_OK
				   : unlink(path) && errno != ENOENT)
		return false;
	votes->removed[entry->pair[0]]++;
	forget(votes, entry);
	return true;
}

static bool may_evict(const struct vote_entry *entry, int64_t now_ns)
{
	return entry->nonce == REGISTERED &&
	       (entry->is_unused || now_ns - entry->asked_ns >= VOTES_IDLE_MS * NS_PER_MS);
}

/* Entries that were never used go first, and among equals the oldest. */
static bool make_room(struct votes *votes)
{
	struct vote_entry *victim = NULL;
	int64_t now_ns;

	if (votes->count < votes->count_max)
		return true;
	if (!votes->clock)
		return false;
	now_ns = clock_now_ns(votes->clock);
	for (struct vote_entry *entry = votes->entries; entry; entry = entry->next) {
		if (!may_evict(entry, now_ns))
			continue;
		if (!victim || entry->is_unused > victim->is_unused ||
		    (entry->is_unused == victim->is_unused && entry->asked_ns <= victim->asked_ns))
			victim = entry;
	}
	if (!victim || !remove_entry(votes, victim))
		return false;
	votes->evictions++;
	return true;
}

/* The mark is written to the disk, so that it protects the entry after a restart too. */
static void mark_used(struct votes *votes, struct vote_entry *entry)
{
	char problem[PAIR_PROBLEM_BYTES];

	if (votes->clock)
		entry->asked_ns = clock_now_ns(votes->clock);
	if (!entry->is_unused)
		return;
	entry->is_unused = false;
	save_entry(votes, entry, problem);
}

/* --- requests --------------------------------------------------------------------------------- */

static void register_pair(struct votes *votes, const struct witness_request *request,
			  struct witness_reply *reply)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct vote_entry *entry;

	if (request->registration_refusal) {
		refuse(reply, request->registration_refusal);
		return;
	}
	if (request->run != reply->run && !has_mistake(WITNESS_FORGETS)) {
		reply->kind = REPLY_UNKNOWN; /* a vote may have been forgotten since that run */
		return;
	}
	if (!make_room(votes)) {
		reply->kind = REPLY_REFUSED;
		snprintf(reply->text, sizeof(reply->text),
			 "the witness is full (%zu pairs). Use another witness%s", votes->count_max,
			 votes->count_max < VOTES_PAIRS_MAX
				 ? ", or restart this one with --token-file, which raises the limit"
				 : "");
		return;
	}
	entry = calloc(1, sizeof(*entry));
	if (!entry) {
		refuse(reply, "the witness is out of memory");
		return;
	}
	memcpy(entry->pair, request->pair, PAIR_ID_BYTES);
	if (votes->clock) {
		entry->is_unused = true;
		entry->asked_ns = clock_now_ns(votes->clock);
	}
	if (votes->storage.backend &&
	    vote_entry_read(&votes->storage, entry, problem) != ERR_KEY_NOT_FOUND)
		refuse(reply, "another hub registered the pair at the same time. Try again");
	else
		store_entry(votes, entry, request->epoch, request, reply);
	if (reply->kind != REPLY_YES) {
		free(entry);
		return;
	}
	entry->next = votes->entries;
	votes->entries = entry;
	votes->count++;
}

/* Tells a polling member if a vote could not be stored.  It writes only after a write has failed,
 * to find out whether the cause is gone. */
static void check_storage(struct votes *votes, struct vote_entry *entry,
			  struct witness_reply *reply)
{
	char problem[PAIR_PROBLEM_BYTES], path[VOTE_PATH_BYTES];
	bool can_store;

	vote_entry_path(&votes->storage, entry->pair, path);
	if (votes->storage.backend)
		can_store = !votes->storage.backend->check ||
			    votes->storage.backend->check(votes->storage.backend->context, problem);
	else
		can_store = slot_file_can_write(path, problem) &&
			    (!votes->last_write_failed || save_entry(votes, entry, problem));
	votes->cannot_store = !can_store;
	if (!can_store)
		snprintf(reply->text, sizeof(reply->text), "it cannot store a vote: %.170s",
			 problem);
}

static bool is_same(const struct vote_entry *entry, const struct witness_request *request)
{
	return entry->member == request->member && entry->nonce != REGISTERED &&
	       (entry->nonce == request->nonce || !entry->nonce || !request->nonce);
}

static void answer(struct votes *votes, const struct witness_request *request,
		   struct witness_reply *reply)
{
	struct vote_entry *entry = find(votes, request->pair, reply);
	uint64_t wanted = request->epoch + 1;

	if (!entry) {
		if (reply->kind != REPLY_REFUSED &&
		    (request->kind == WITNESS_REGISTER ||
		     (has_mistake(WITNESS_FORGETS) && request->kind == WITNESS_VOTE)))
			register_pair(votes, request, reply);
		return;
	}
	if (request->kind == WITNESS_FORGET) {
		/* A delayed request must not remove a vote from after the pair came back. */
		bool is_removed = entry->epoch <= request->epoch && remove_entry(votes, entry);

		reply->kind = is_removed ? REPLY_YES : REPLY_NO;
		return;
	}
	mark_used(votes, entry);
	reply->kind = REPLY_YES;
	if (request->kind == WITNESS_POLL)
		check_storage(votes, entry, reply);
	if (request->kind == WITNESS_REGISTER && request->epoch > entry->epoch) {
		store_entry(votes, entry, request->epoch, request, reply);
	} else if (request->kind == WITNESS_VOTE) {
		if (entry->epoch <= request->epoch)
			store_entry(votes, entry, wanted, request, reply);
		else if (entry->epoch != wanted || !is_same(entry, request))
			reply->kind = REPLY_NO;
	}
	reply->epoch = entry->epoch;
}

void votes_answer(struct votes *votes, const struct witness_request *request,
		  struct witness_reply *ret_reply)
{
	*ret_reply = (struct witness_reply){.kind = REPLY_UNKNOWN, .run = votes->run};
	pthread_mutex_lock(&votes->lock);
	answer(votes, request, ret_reply);
	/* A vote is always for the next epoch, and the entry of the pair has that epoch. */
	pair_assert(request->kind != WITNESS_VOTE || ret_reply->kind != REPLY_YES ||
		    ret_reply->epoch == request->epoch + 1);
	pthread_mutex_unlock(&votes->lock);
}

static void load(struct votes *votes, const char *name)
{
	struct witness_reply reply = {0};
	uint8_t pair[PAIR_ID_BYTES];
	struct vote_entry *entry;

	if (strlen(name) != VOTE_NAME_LETTERS ||
	    strspn(name, "0123456789abcdef") != VOTE_NAME_LETTERS ||
	    !OPENSSL_hexstr2buf_ex(pair, sizeof(pair), NULL, name, 0))
		return;
	entry = find(votes, pair, &reply);
	if (entry)
		entry->asked_ns = clock_now_ns(votes->clock);
}

enum err votes_manage(struct votes *votes, size_t pairs_max, const struct clock *clock,
		      char problem[PAIR_PROBLEM_BYTES])
{
	DIR *directory = opendir(votes->storage.directory);
	const struct dirent *entry;

	if (!directory) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot read the directory %.300s: %s. Check its owner and mode",
			 votes->storage.directory, strerror(errno));
		return ERR_STORAGE;
	}
	votes->count_max = pairs_max;
	votes->clock = clock;
	while ((entry = readdir(directory)))
		load(votes, entry->d_name);
	closedir(directory);
	return ERR_OK;
}

struct votes_stats votes_stats(const struct votes *votes)
{
	return (struct votes_stats){votes->count, votes->count_max, votes->evictions,
				    votes->write_errors,
				    votes->last_write_failed || votes->cannot_store};
}
