/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/register.h"

#include "shim/base/log.h"
#include "shim/pair/mistakes.h"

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

struct note {
	struct note *next;
	uint8_t pair[PAIR_ID_BYTES];
	uint64_t turn;
	uint8_t who;	/* of the last yes or lesson */
	uint64_t asker; /* of the last yes; 0: not known; LESSON */
	int64_t version;
	bool is_unused;	  /* registered, and not asked about since */
	int64_t asked_ns; /* the last question, or the start; only with a clock */
};

#define PATH_BYTES 4096
#define NAME_LETTERS (2 * PAIR_ID_BYTES)

/* The turn was taken before the witness heard of it: nobody gets a yes for it, for who took it asks
 * for later ones only.  Askers have odd numbers. */
#define LESSON 2

/* What was read or written once counts from memory: a file that is put back beneath a running
 * witness changes nothing.  On a shelf others write, too: see look_again(). */
struct register_book {
	char *folder;
	const struct register_shelf *shelf; /* NULL: notes are files */
	pthread_mutex_t lock;
	uint64_t run;
	struct note *notes;
	const struct clock *clock; /* NULL: no entry is evicted */
	size_t count_max;
	/* Entries removed so far, by the first byte of their id. See run_of(). */
	uint32_t removed[256];
	_Atomic uint64_t count, evictions, write_errors;
	atomic_bool last_write_failed;
};

enum err register_new(const char *folder, struct register_book **ret_book,
		      char problem[PAIR_PROBLEM_BYTES])
{
	struct register_book *book;

	if (strlen(folder) + 1 + NAME_LETTERS >= PATH_BYTES) {
		snprintf(
			problem, PAIR_PROBLEM_BYTES,
			"cannot use the directory %.100s...: its path is too long. Choose a shorter"
			" one",
			folder);
		return ERR_MALFORMED;
	}
	book = calloc(1, sizeof(*book));
	if (!book || !(book->folder = strdup(folder)) ||
	    RAND_bytes((uint8_t *)&book->run, sizeof(book->run)) != 1) {
		snprintf(problem, PAIR_PROBLEM_BYTES, "out of memory");
		register_free(book);
		return fault(ERR_NOMEM, "the register of a witness");
	}
	pthread_mutex_init(&book->lock, NULL);
	book->count_max = REGISTER_PAIRS_MAX;
	*ret_book = book;
	return ERR_OK;
}

void register_free(struct register_book *book)
{
	struct note *note, *next;

	if (!book)
		return;
	for (note = book->notes; note; note = next) {
		next = note->next;
		free(note);
	}
	free(book->folder);
	free(book);
}

void register_share(struct register_book *book, const struct register_shelf *shelf)
{
	book->shelf = shelf;
}

/* --- the files -------------------------------------------------------------------------------- */

#define NOTE_BYTES_OLD 9 /* turn, who; */
#define NOTE_BYTES 17	 /* ... and the asker */
/* A bit in `who`. It is set only in a lesson, whose `who` release 0.3.0 ignores. */
#define WHO_UNUSED 0x80

/* register_new() has checked that the path fits. */
static void path_of(const struct register_book *book, const uint8_t pair[PAIR_ID_BYTES],
		    char path[PATH_BYTES])
{
	char name[NAME_LETTERS + 1];

	for (size_t i = 0; i < PAIR_ID_BYTES; i++)
		snprintf(name + 2 * i, 3, "%02x", pair[i]);
	snprintf(path, PATH_BYTES, "%s/%s", book->folder, name);
}

static enum err read_note(const struct register_book *book, struct note *note,
			  char problem[PAIR_PROBLEM_BYTES])
{
	struct buffer contents = BUFFER_INIT(SLOT_BYTES);
	struct slots slots;
	struct bytes noted;
	char path[PATH_BYTES];
	enum err e;

	path_of(book, note->pair, path);
	if (book->shelf)
		e = book->shelf->read(book->shelf->context, path, &contents, &note->version,
				      problem);
	else if (!(e = slots_open(path, false, &slots, &contents, problem)))
		slots_close(&slots);
	noted = buffer_bytes(&contents);
	if (e) {
		buffer_fini(&contents);
		return e;
	}
	if (noted.size == NOTE_BYTES || noted.size == NOTE_BYTES_OLD) {
		memcpy(&note->turn, noted.data, 8);
		note->who = noted.data[8] & ~WHO_UNUSED;
		note->is_unused = noted.data[8] & WHO_UNUSED;
		if (noted.size == NOTE_BYTES)
			memcpy(&note->asker, noted.data + 9, 8);
	} else {
		e = ERR_KEY_NOT_FOUND; /* made, and never written */
	}
	buffer_fini(&contents);
	return e;
}

static enum err write_note(const struct register_book *book, const struct note *note,
			   char problem[PAIR_PROBLEM_BYTES])
{
	struct buffer old = BUFFER_INIT(SLOT_BYTES);
	uint8_t contents[NOTE_BYTES];
	struct slots slots;
	char path[PATH_BYTES];
	enum err e;

	path_of(book, note->pair, path);
	memcpy(contents, &note->turn, 8);
	contents[8] = note->who | (note->is_unused ? WHO_UNUSED : 0);
	memcpy(contents + 9, &note->asker, 8);
	if (book->shelf)
		return book->shelf->write(book->shelf->context, path,
					  bytes_of(contents, NOTE_BYTES), note->version, problem);
	e = slots_open(path, true, &slots, &old, problem);
	if (e == ERR_DAMAGED && !unlink(path)) /* it counted as forgotten */
		e = slots_open(path, true, &slots, &old, problem);
	buffer_fini(&old);
	if (e)
		return e;
	e = slots_write(&slots, bytes_of(contents, NOTE_BYTES), problem);
	slots_close(&slots);
	return e;
}

static bool save_note(struct register_book *book, const struct note *note,
		      char problem[PAIR_PROBLEM_BYTES])
{
	bool failed = write_note(book, note, problem) != ERR_OK;

	book->last_write_failed = failed;
	book->write_errors += failed;
	if (failed)
		log_error("cannot write the entry of a pair", LOG_STRING("error", problem));
	return !failed;
}

/* --- answers ---------------------------------------------------------------------------------- */

static struct note *remembered(const struct register_book *book, const uint8_t pair[PAIR_ID_BYTES])
{
	struct note *note = book->notes;

	while (note && memcmp(note->pair, pair, PAIR_ID_BYTES) != 0)
		note = note->next;
	return note;
}

static void refuse(struct reply *reply, const char *why)
{
	reply->kind = REPLY_REFUSED;
	snprintf(reply->text, sizeof(reply->text), "%.190s", why);
}

static void forget(struct register_book *book, struct note *note)
{
	struct note **at = &book->notes;

	while (*at != note)
		at = &(*at)->next;
	*at = note->next;
	book->count--;
	free(note);
}

/* What is remembered of a shelf tells one thing: one that has an older turn was set back, and
 * nobody knows whom it said yes since then.  So it is emptied, and learns the pair anew. */
static struct note *look_again(struct register_book *book, struct note *note, struct reply *reply)
{
	char problem[PAIR_PROBLEM_BYTES], path[PATH_BYTES];
	struct note there = *note;
	enum err e = read_note(book, &there, problem);

	if (!e && there.turn >= note->turn) {
		*note = there;
		return note;
	}
	path_of(book, note->pair, path);
	if (!e)
		e = book->shelf->write(book->shelf->context, path, bytes_of(NULL, 0), there.version,
				       problem);
	if (e && e != ERR_KEY_NOT_FOUND)
		refuse(reply, problem);
	else
		forget(book, note);
	return NULL;
}

/* What changes when the pair may have been learnt since, and forgotten.  All that share a shelf
 * have the same: a box is not always answered by the one that it asked before.  Removing an
 * entry counts as forgetting, but only for 1/256 of the pairs, so that a flood of registrations
 * rarely makes another pair repeat its own. */
static uint64_t run_of(const struct register_book *book, const struct note *note)
{
	if (book->shelf)
		return (uint64_t)note->version + 1;
	return book->run + book->removed[note->pair[0]];
}

/* NULL: the pair is not known. */
static struct note *find(struct register_book *book, const uint8_t pair[PAIR_ID_BYTES],
			 struct reply *reply)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct note *note = remembered(book, pair);
	enum err e;

	if (note && book->shelf)
		note = look_again(book, note, reply);
	if (note || reply->kind == REPLY_REFUSED)
		return note;
	note = calloc(1, sizeof(*note));
	if (!note)
		return NULL;
	memcpy(note->pair, pair, PAIR_ID_BYTES);
	e = read_note(book, note, problem);
	reply->run = run_of(book, note);
	if (!e) {
		note->next = book->notes;
		book->notes = note;
		book->count++;
		return note;
	}
	if (e != ERR_KEY_NOT_FOUND && book->shelf) {
		refuse(reply, problem); /* it has it, and tells it later */
	} else if (e != ERR_KEY_NOT_FOUND) {
		log_error("cannot read the entry of a pair; the pair will register again",
			  LOG_STRING("error", problem));
		snprintf(reply->text, sizeof(reply->text), "%.190s", problem);
	}
	free(note);
	return NULL;
}

/* Memory follows the disk: after a failed write nobody knows what that has, and the pair's next
 * question reads it. */
static void note_down(struct register_book *book, struct note *note, uint64_t turn,
		      const struct question *question, struct reply *reply)
{
	struct note anew = *note;
	char problem[PAIR_PROBLEM_BYTES];

	anew.turn = turn;
	anew.who = question->box;
	anew.asker = question->kind == QUESTION_TEACH ? LESSON : question->asker;
	if (!save_note(book, &anew, problem)) {
		refuse(reply, problem);
		return;
	}
	*note = anew;
	reply->kind = REPLY_YES;
}

/* --- removing entries ------------------------------------------------------------------------- */

/* Afterwards the pair is unknown, and an unknown pair gets no vote. */
static bool remove_note(struct register_book *book, struct note *note)
{
	char problem[PAIR_PROBLEM_BYTES], path[PATH_BYTES];

	path_of(book, note->pair, path);
	if (book->shelf ? book->shelf->write(book->shelf->context, path, bytes_of(NULL, 0),
					     note->version, problem) != ERR_OK
			: unlink(path) && errno != ENOENT)
		return false;
	book->removed[note->pair[0]]++;
	forget(book, note);
	return true;
}

static bool may_evict(const struct note *note, int64_t now_ns)
{
	return note->asker == LESSON &&
	       (note->is_unused || now_ns - note->asked_ns >= REGISTER_IDLE_MS * NS_PER_MS);
}

/* Entries that were never used go first, and among equals the oldest. */
static bool make_room(struct register_book *book)
{
	struct note *victim = NULL;
	int64_t now_ns;

	if (book->count < book->count_max)
		return true;
	if (!book->clock)
		return false;
	now_ns = clock_now_ns(book->clock);
	for (struct note *note = book->notes; note; note = note->next) {
		if (!may_evict(note, now_ns))
			continue;
		if (!victim || note->is_unused > victim->is_unused ||
		    (note->is_unused == victim->is_unused && note->asked_ns <= victim->asked_ns))
			victim = note;
	}
	if (!victim || !remove_note(book, victim))
		return false;
	book->evictions++;
	return true;
}

/* The mark is written to the disk, so that it protects the entry after a restart too. */
static void mark_used(struct register_book *book, struct note *note)
{
	char problem[PAIR_PROBLEM_BYTES];

	if (book->clock)
		note->asked_ns = clock_now_ns(book->clock);
	if (!note->is_unused)
		return;
	note->is_unused = false;
	save_note(book, note, problem);
}

/* --- questions -------------------------------------------------------------------------------- */

static void learn(struct register_book *book, const struct question *question, struct reply *reply)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct note *note;

	if (question->registration_refusal) {
		refuse(reply, question->registration_refusal);
		return;
	}
	if (question->run != reply->run && !errs(WITNESS_FORGETS)) {
		reply->kind = REPLY_UNKNOWN; /* it may have said yes since: ask again first */
		return;
	}
	if (!make_room(book)) {
		reply->kind = REPLY_REFUSED;
		snprintf(reply->text, sizeof(reply->text),
			 "the witness is full (%zu pairs). Use another witness%s", book->count_max,
			 book->count_max < REGISTER_PAIRS_MAX
				 ? ", or restart this one with --token-file, which raises the limit"
				 : "");
		return;
	}
	note = calloc(1, sizeof(*note));
	if (!note) {
		refuse(reply, "the witness is out of memory");
		return;
	}
	memcpy(note->pair, question->pair, PAIR_ID_BYTES);
	if (book->clock) {
		note->is_unused = true;
		note->asked_ns = clock_now_ns(book->clock);
	}
	if (book->shelf && read_note(book, note, problem) != ERR_KEY_NOT_FOUND)
		refuse(reply, "another hub registered the pair at the same time. Try again");
	else
		note_down(book, note, question->turn, question, reply);
	if (reply->kind != REPLY_YES) {
		free(note);
		return;
	}
	note->next = book->notes;
	book->notes = note;
	book->count++;
}

static bool is_same(const struct note *note, const struct question *question)
{
	return note->who == question->box && note->asker != LESSON &&
	       (note->asker == question->asker || !note->asker || !question->asker);
}

static void answer(struct register_book *book, const struct question *question, struct reply *reply)
{
	struct note *note = find(book, question->pair, reply);
	uint64_t wanted = question->turn + 1;

	if (!note) {
		if (reply->kind != REPLY_REFUSED &&
		    (question->kind == QUESTION_TEACH ||
		     (errs(WITNESS_FORGETS) && question->kind == QUESTION_ASK)))
			learn(book, question, reply);
		return;
	}
	if (question->kind == QUESTION_FORGET) {
		/* A delayed request must not remove a vote from after the pair came back. */
		bool is_removed = note->turn <= question->turn && remove_note(book, note);

		reply->kind = is_removed ? REPLY_YES : REPLY_NO;
		return;
	}
	mark_used(book, note);
	reply->kind = REPLY_YES;
	if (question->kind == QUESTION_TEACH && question->turn > note->turn) {
		note_down(book, note, question->turn, question, reply);
	} else if (question->kind == QUESTION_ASK) {
		if (note->turn <= question->turn)
			note_down(book, note, wanted, question, reply);
		else if (note->turn != wanted || !is_same(note, question))
			reply->kind = REPLY_NO;
	}
	reply->turn = note->turn;
}

void register_answer(struct register_book *book, const struct question *question,
		     struct reply *ret_reply)
{
	*ret_reply = (struct reply){.kind = REPLY_UNKNOWN, .run = book->run};
	pthread_mutex_lock(&book->lock);
	answer(book, question, ret_reply);
	pthread_mutex_unlock(&book->lock);
}

static void load(struct register_book *book, const char *name)
{
	struct reply reply = {0};
	uint8_t pair[PAIR_ID_BYTES];
	struct note *note;

	if (strlen(name) != NAME_LETTERS || strspn(name, "0123456789abcdef") != NAME_LETTERS ||
	    !OPENSSL_hexstr2buf_ex(pair, sizeof(pair), NULL, name, 0))
		return;
	note = find(book, pair, &reply);
	if (note)
		note->asked_ns = clock_now_ns(book->clock);
}

enum err register_manage(struct register_book *book, size_t pairs_max, const struct clock *clock,
			 char problem[PAIR_PROBLEM_BYTES])
{
	DIR *directory = opendir(book->folder);
	const struct dirent *entry;

	if (!directory) {
		snprintf(problem, PAIR_PROBLEM_BYTES,
			 "cannot read the directory %.300s: %s. Check its owner and mode",
			 book->folder, strerror(errno));
		return ERR_STORAGE;
	}
	book->count_max = pairs_max;
	book->clock = clock;
	while ((entry = readdir(directory)))
		load(book, entry->d_name);
	closedir(directory);
	return ERR_OK;
}

struct register_stats register_stats(const struct register_book *book)
{
	return (struct register_stats){book->count, book->count_max, book->evictions,
				       book->write_errors, book->last_write_failed};
}
