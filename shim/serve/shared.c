/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/shared.h"

#include "shim/base/log.h"
#include "sync/enrol/papers.h"

#include <stdlib.h>

/* The first byte of a message. */
#define SAYS_GIVE 1
#define SAYS_PAPERS 2

struct shared {
	const char *data_dir;
	struct line *line;
	enum pair_role role;
	uint64_t session; /* in which that was agreed; 0: in none */
	struct buffer agreed;
	bool must_begin_anew; /* this box is another site than the server that runs knows */
};

static bool leads(enum pair_role role)
{
	return role == PAIR_ALONE || role == PAIR_LEADS || role == PAIR_RESTS;
}

static enum err say(struct shared *shared, uint8_t word, struct bytes papers)
{
	struct buffer message = BUFFER_INIT(PAPERS_BYTES_MAX + 1);
	bool ok = buffer_append(&message, bytes_of(&word, 1)) && buffer_append(&message, papers);
	enum err e = ok ? line_send(shared->line, 0, LINE_PAPERS, buffer_bytes(&message))
			: fault(ERR_NOMEM, "the sync identity for the other member");

	papers_fini(&message);
	return e;
}

/* --- telling ---------------------------------------------------------------------------------- */

static bool gather(const struct shared *shared, struct buffer *papers)
{
	char problem[ENROL_PROBLEM_BYTES] = "";

	*papers = BUFFER_INIT(PAPERS_BYTES_MAX);
	if (!papers_gather(shared->data_dir, papers, problem))
		return true;
	log_error("pair: cannot read the sync identity to send it to the other member",
		  LOG_STRING("error", problem));
	papers_fini(papers);
	return false;
}

/* What both have, as far as this box knows; takes the memory. */
static void agree(struct shared *shared, uint64_t session, struct buffer *papers)
{
	papers_fini(&shared->agreed);
	shared->agreed = *papers;
	shared->session = session;
}

static bool is_agreed(const struct shared *shared, struct bytes papers)
{
	struct bytes agreed = buffer_bytes(&shared->agreed);

	return leads(shared->role) ? bytes_equal(papers, agreed)
				   : papers_are_of_one_site(papers, agreed);
}

/* Who leads tells all; who follows, that a person made this box a site here. */
static void tell(struct shared *shared)
{
	uint64_t session = shared->line ? line_session(shared->line) : 0;
	bool is_known = session && session == shared->session, is_leader = leads(shared->role);
	struct buffer papers;

	if (!session || (!is_known && !is_leader) || !gather(shared, &papers))
		return;
	if ((is_known && is_agreed(shared, buffer_bytes(&papers))) ||
	    say(shared, SAYS_PAPERS, buffer_bytes(&papers))) {
		papers_fini(&papers);
		return;
	}
	shared->must_begin_anew |= !is_leader;
	agree(shared, session, &papers);
}

/* --- hearing ---------------------------------------------------------------------------------- */

static void take(struct shared *shared, uint64_t session, struct bytes theirs)
{
	char problem[ENROL_PROBLEM_BYTES] = "";
	bool changed = false, is_another = false;
	struct buffer ours;

	if (!gather(shared, &ours))
		return;
	/* It joined a hub before they met: so has the pair. */
	if (ours.size && !theirs.size) {
		say(shared, SAYS_PAPERS, buffer_bytes(&ours));
		agree(shared, session, &ours);
		return;
	}
	papers_fini(&ours);
	if (papers_take(shared->data_dir, theirs, &changed, &is_another, problem))
		log_error("pair: cannot store the sync identity received from the other member",
			  LOG_STRING("error", problem));
	if (!leads(shared->role)) /* there may have been no folder before */
		papers_follow(shared->data_dir, true);
	if (is_another)
		log_info("pair: the pair's sync identity has changed; this member will restart to "
			 "use it");
	shared->must_begin_anew |= is_another;
	if (gather(shared, &ours))
		agree(shared, session, &ours);
}

static void on_message(void *context, uint64_t session, struct buffer *message)
{
	struct shared *shared = context;
	struct bytes words = buffer_bytes(message);

	if (words.size == 1 && words.data[0] == SAYS_GIVE && leads(shared->role)) {
		shared->session = 0;
		tell(shared);
	} else if (words.size && words.data[0] == SAYS_PAPERS) {
		take(shared, session, bytes_of(words.data + 1, words.size - 1));
	}
	papers_fini(message);
	*message = BUFFER_INIT(0);
}

/* --- both ------------------------------------------------------------------------------------- */

struct line_receiver shared_receiver(struct shared *shared)
{
	return (struct line_receiver){on_message, shared};
}

void shared_role(struct shared *shared, enum pair_role role)
{
	shared->role = role;
	if (leads(role) || role == PAIR_JOINS)
		papers_follow(shared->data_dir, !leads(role));
	if (leads(role))
		tell(shared);
	else if (role == PAIR_JOINS && shared->line)
		say(shared, SAYS_GIVE, bytes_of(NULL, 0));
}

/* Not while nobody could take over from this box, or it from the other. */
bool shared_tick(struct shared *shared)
{
	tell(shared);
	return shared->must_begin_anew &&
	       (shared->role == PAIR_LEADS || shared->role == PAIR_FOLLOWS);
}

enum err shared_new(const char *data_dir, struct shared **ret_shared)
{
	struct shared *shared = calloc(1, sizeof(*shared));

	if (!shared)
		return fault(ERR_NOMEM, "the pair's sync identity");
	shared->data_dir = data_dir;
	*ret_shared = shared;
	return ERR_OK;
}

void shared_open(struct shared *shared, struct line *line)
{
	shared->line = line;
}

void shared_free(struct shared *shared)
{
	if (!shared)
		return;
	papers_fini(&shared->agreed);
	free(shared);
}
