/* SPDX-License-Identifier: Apache-2.0 */
/* check.c - what a site says of itself (its vector, its cursors, what it sends)
 * against what it holds and what the oracle knows.
 *
 * The invariants, as failures name them:
 * I1   if a dot is in the vector, its effect is in the data; the vector never shrinks, and has
 *      all own writes
 * I2   equal knowledge gives equal state and equal visible bytes
 * I3   no update is lost; no acknowledged write is missing from the log
 * I4   no deleted object comes back
 * I5   what is shown is a whole object, and each column is one of the siblings
 * I6   a dot is given out once
 * I7   revisions grow, are durable before they are sent, and survive a crash
 * I8   one event for each visible change, in order; a watch resumes from any revision
 * I10  what a writer knew is known wherever the write is
 * I11  a cursor is true
 * I13  silence after a bounded number of messages; then no row and no message
 * I14  a merge makes no event without a change
 * I15  keys that never travel stay; no key comes from nowhere
 * I17  a client that waits with a token reads what that knows; it is answered once, and in time
 * I18  the meta of a key without siblings is small
 * I20  a restart changes nothing
 * I21  what is held is known, told on and not shown until a person approves it; a client's write
 *      meanwhile takes away nothing that it could not see
 * I22  a written value is in the state, was overwritten knowingly, or is in a journal (kept.h)
 * I23  a site that joins its hub again loses no object that the hub lacks (removal.h)
 * I24  a backlog shrinks even on slow links with short connections (slow_links.h)
 * I25  clients see a whole prefix of each peer's log, unless they wait or a twin is marked partial
 * I26  no site reports a mismatch, because no simulated disk loses or revives a single row
 * I27  an acknowledged edit is effective, was replaced by a client that saw it, or is listed
 *      (edits.h)
 * So also hold I9, transactions arrive whole; I12, messages that come again change nothing; I19,
 * pruning changes no result.  I13 and I18 are checked at the end of a run. */
#include "shim/base/crc32c.h"
#include "shim/store/client_wait.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/peer/twin_state.h"
#include "sync/core/ledger/clock.h"
#include "sync/core/ledger/reveal_record.h"
#include "sync/core/message/describe.h"
#include "tests/sim/losses.h"
#include "tests/sim/removal.h"
#include "tests/sim/undo.h"

#include <assert.h>
#include <stdlib.h>

#define CHECK_ARENA_BYTES (64 * MIB)
#define HISTORY_BATCHES 4096

/* --- which writes a vector means
 * -------------------------------------------------------------- */

static struct dot dot_of(const struct sim_write *write)
{
	return (struct dot){write->actor, write->revision};
}

/* A site that was set back without knowing it has dots that were given out
 * before: until it is told, its vector means what it wrote since, and nobody
 * else's means that. */
static bool is_meant(const struct oracle *oracle, const struct sim_site *site, unsigned number)
{
	const struct sim_write *write = &oracle->writes[number];

	if (write->provisional)
		return write->site == site->number;
	return !site->may_reuse || !known_has(&site->forgotten, number) ||
	       known_has(&site->claimed_then, number);
}

/* One that seemed lost was under way. */
static void add_write(struct world *world, unsigned number, struct known *known)
{
	world->oracle.writes[number].lost = false;
	known_add(known, number);
}

/* Adds those of one group. */
static void add_known(const struct sim_site *site, const struct vector *vector, bool events,
		      struct known *known)
{
	struct world *world = site->world;

	for (unsigned i = 0; i < world->oracle.count; i++) {
		const struct sim_write *write = &world->oracle.writes[i];
		struct dot dot = dot_of(write);

		if (write->dead || world->keys[write->key].is_event != events ||
		    !vector_has(vector, &dot) || !is_meant(&world->oracle, site, i))
			continue;
		add_write(world, i, known);
	}
}

/* Adds only the writes of one key. */
static void add_claimed(const struct sim_site *site, const struct vector *vector, unsigned key,
			struct known *known)
{
	const struct oracle *oracle = &site->world->oracle;

	for (unsigned i = 0; i < oracle->count; i++) {
		struct dot dot = dot_of(&oracle->writes[i]);

		if (!oracle->writes[i].dead && oracle->writes[i].key == key &&
		    vector_has(vector, &dot) && is_meant(oracle, site, i))
			add_write(site->world, i, known);
	}
}

static void engine_known(const struct sim_site *site, struct known *ret_known)
{
	*ret_known = (struct known){0};
	for (int group = 0; group < GROUPS; group++) {
		struct vector vector = {0};

		losses_vector(site, (enum group)group, &vector);
		add_known(site, &vector, group == GROUP_EVENTS, ret_known);
		vector_fini(&vector);
	}
}

bool site_has_taken_in(const struct sim_site *site, enum group group, const struct vector *token)
{
	struct known named = {0}, has = {0};
	struct vector vector = {0};

	losses_vector(site, group, &vector);
	add_known(site, token, group == GROUP_EVENTS, &named);
	add_known(site, &vector, group == GROUP_EVENTS, &has);
	vector_fini(&vector);
	return known_lacks(&has, &named) == WRITES_MAX;
}

struct known known_in(const struct world *world, const struct known *known, bool events)
{
	struct known left = {0};

	for (unsigned i = 0; i < world->oracle.count; i++)
		if (known_has(known, i) &&
		    world->keys[world->oracle.writes[i].key].is_event == events)
			known_add(&left, i);
	return left;
}

/* --- what it has taken in
 * --------------------------------------------------------------------- */

static const char *words_of(const struct world *world, unsigned write, char words[128])
{
	const struct sim_write *w = &world->oracle.writes[write];

	snprintf(words, 128, "%s of %s at %s:%lld", w->deleted ? "delete" : "put",
		 world->keys[w->key].text, site_name(world->sites[w->site]),
		 (long long)w->revision);
	return words;
}

static void note_known(struct sim_site *site, unsigned number)
{
	struct world *world = site->world;
	struct sim_write *write = &world->oracle.writes[number];
	unsigned missing = known_lacks(&site->now.known, &write->context);
	char words[2][128];

	site->now.held[write->key].due = true;
	if (site->restarted && write->site != site->number && !known_has(&site->revealing, number))
		world_fail(world, "I20", "%s: after a restart it knows more: %s", site_name(site),
			   words_of(world, number, words[0]));
	if (missing != WRITES_MAX && !world->oracle.writes[missing].lost &&
	    !site_changes_alone(site))
		world_fail(world, "I10", "%s knows the %s without the %s before it",
			   site_name(site), words_of(world, number, words[0]),
			   words_of(world, missing, words[1]));
}

/* What a comparison ends with can be known later than its rows: a cursor may be
 * older than that. */
static void note_moment(struct sim_site *site)
{
	struct history *now = &site->now;

	if (now->moment_count && now->moments[now->moment_count - 1].revision == now->head)
		return;
	now->moments = realloc(now->moments, (now->moment_count + 1) * sizeof(*now->moments));
	assert(now->moments);
	now->moments[now->moment_count++] = (struct moment){now->head, now->known};
}

static void check_known(struct sim_site *site)
{
	struct world *world = site->world;
	struct known before = site->now.known, known;
	unsigned number;
	char words[128];

	engine_known(site, &known);
	number = known_lacks(&known, &before);
	if (number != WRITES_MAX)
		world_fail(world, "I1", "%s no longer knows the %s", site_name(site),
			   words_of(world, number, words));
	site->now.known = known;
	while ((number = known_lacks(&before, &known)) != WRITES_MAX) {
		known_add(&before, number);
		note_known(site, number);
	}
	site->restarted = site->crashed = false;
	for (number = 0; number < world->oracle.count; number++)
		if (world->oracle.writes[number].site == site->number &&
		    !world->oracle.writes[number].lost && !known_has(&known, number) &&
		    !known_has(&site->forgotten, number))
			world_fail(world, "I1", "%s does not know its own %s", site_name(site),
				   words_of(world, number, words));
	note_moment(site);
}

/* --- states
 * -----------------------------------------------------------------------------------
 */

/* Who took it away, in words. */
static const char *taken_by(const struct sim_site *site, unsigned key, const struct fact *fact)
{
	static char text[200];
	const struct oracle *oracle = &site->world->oracle;
	const struct fact_set one = {(struct fact *)fact, 1};
	char words[128];

	for (unsigned i = 0; i < oracle->count; i++) {
		const struct sim_write *write = &oracle->writes[i];
		bool took = !facts_lack(&one, &write->taken);

		for (size_t j = 0; j < write->birth_count; j++)
			took |= write->births_taken[j] == fact->birth;
		if (write->key != key || !took || !known_has(&site->now.known, i))
			continue;
		snprintf(text, sizeof text, ", by the %s", words_of(site->world, i, words));
		return text;
	}
	return known_has(&site->now.known, fact->write) ? "" : ", and that it does not know";
}

static void fail_state(struct sim_site *site, unsigned key, const struct fact_set *expected)
{
	const struct fact_set *held = &site->now.held[key].facts;
	const struct fact *more = facts_lack(held, expected);
	const struct fact *less = facts_lack(expected, held);
	char words[2][128];
	const char *name = site->world->keys[key].text;

	if (less)
		world_fail(site->world, facts_have_birth(held, less->birth) ? "I3" : "I4",
			   "%s: of %s a value is lost that came with the %s, object of the %s",
			   site_name(site), name, words_of(site->world, less->write, words[0]),
			   words_of(site->world, less->birth, words[1]));
	world_fail(site->world, facts_have_birth(expected, more->birth) ? "I3" : "I4",
		   "%s: of %s a value is back that was superseded, of the %s, object of the "
		   "%s%s",
		   site_name(site), name, words_of(site->world, more->write, words[0]),
		   words_of(site->world, more->birth, words[1]), taken_by(site, key, more));
}

/* While a resync is merged in several commits, the peer's vector counts for the keys that are no
 * longer staged. */
static void add_revealed(const struct sim_site *site, unsigned key, struct known *known)
{
	struct space_reader reader = site_reader(site);
	const struct sim_key *about = &site->world->keys[key];
	struct reveal_record record = {0};
	bool found = false, is_staged = false;
	enum err e = reveal_record_load(&record, &reader, &found);
	struct arena arena;
	struct bytes value;

	found &= about->is_event == (record.group == GROUP_EVENTS);
	arena_init(&arena, KEY_ARENA_BYTES);
	if (!e && found)
		e = space_state_get(&reader,
				    record_staged(&record.peer.site, record.group,
						  bytes_of_string(about->text)),
				    &arena, &is_staged, &value);
	if (e)
		world_fail(site->world, "I20", "%s: reveal: %s", site_name(site), err_name(e));
	if (found && !is_staged) {
		add_claimed(site, &record.vector, key, known);
		world_count(site->world, SEEN_HALF_REVEALED);
	}
	arena_fini(&arena);
	reveal_record_fini(&record);
}

void site_add_stored(const struct sim_site *site, unsigned key, struct known *known)
{
	struct space_reader reader = site_reader(site);
	struct node_clock clock = {0};
	enum err e = clock_load(&clock, &reader);

	if (!e && losses_is_recovering(site))
		e = losses_drop_lost(site->world, &clock.groups[GROUP_CORE].now);
	if (e)
		world_fail(site->world, "I20", "%s: clock: %s", site_name(site), err_name(e));
	add_claimed(site, &clock.groups[GROUP_CORE].now, key, known);
	clock_fini(&clock);
	add_revealed(site, key, known);
}

bool site_has_heard(const struct sim_site *site, unsigned number)
{
	struct known known = site->now.known;

	if (!known_has(&known, number))
		add_revealed(site, site->world->oracle.writes[number].key, &known);
	return known_has(&known, number);
}

static bool may_be_partial(const struct sim_site *site)
{
	return client_wait_is_on(site->store) || twin_state_of(site->engine) == TWIN_PARTIAL;
}

/* By I10, the writes of the vector are a whole prefix.  No other write may affect the key. */
static void check_prefix(struct sim_site *site, unsigned key)
{
	struct fact_set expected;

	oracle_expect(&site->world->oracle, key, &site->now.known, &expected);
	if (!facts_equal(&expected, &site->now.held[key].facts))
		world_fail(site->world, "I25", "%s shows %s before the rest of its resync",
			   site_name(site), site->world->keys[key].text);
	facts_fini(&expected);
}

/* I10 does not hold between the parts of a window.  If the parts stop, the hub must notice the gap
 * in the writes of the site's current incarnation. */
static void check_gaps(struct sim_site *twin)
{
	struct world *world = twin->world;
	unsigned missing = WRITES_MAX;
	char words[2][128];

	if (!site_changes_alone(twin) || engine_has_jobs(twin->engine) || may_be_partial(twin))
		return;
	for (unsigned i = 0; i < world->oracle.count; i++) {
		const struct sim_write *write = &world->oracle.writes[i];
		const struct sim_site *writer = world->sites[write->site];

		if (writer->is_hub || writer->circle != twin->circle || write->lost ||
		    world->keys[write->key].is_event || actor_compare(&write->actor, &writer->self))
			continue;
		if (!known_has(&twin->now.known, i) && missing == WRITES_MAX)
			missing = i;
		else if (known_has(&twin->now.known, i) && missing != WRITES_MAX &&
			 known_has(&write->context, missing))
			world_fail(world, "I25",
				   "%s is not marked partial, but has the %s without the %s",
				   site_name(twin), words_of(world, i, words[0]),
				   words_of(world, missing, words[1]));
	}
}

static void check_key(struct sim_site *site, unsigned key)
{
	struct held_key *held = &site->now.held[key];
	struct known known = site->now.known;
	struct fact_set expected;

	held->due = held->is_ahead = false;
	add_revealed(site, key, &known);
	world_count(site->world, SEEN_CHECKS);
	oracle_expect(&site->world->oracle, key, &known, &expected);
	if (!facts_equal(&expected, &held->facts))
		fail_state(site, key, &expected);
	facts_fini(&expected);
	if (known_equal(&known, &site->now.known))
		return;
	held->is_ahead = may_be_partial(site); /* The wait must not end before the resync does. */
	if (!held->is_ahead)
		check_prefix(site, key);
}

static void check_states(struct sim_site *site)
{
	for (unsigned key = 0; key < site->world->key_count; key++)
		if ((site->now.held[key].due ||
		     (site->now.held[key].is_ahead && !may_be_partial(site))) &&
		    site->world->keys[key].travels)
			check_key(site, key);
}

/* --- cursors
 * ----------------------------------------------------------------------------------
 */

static void check_group_cursor(struct sim_site *site, const struct sim_site *other,
			       enum group group, int64_t cursor)
{
	struct known there =
		known_in(site->world, history_at(&other->now, cursor), group == GROUP_EVENTS);
	unsigned missing = known_lacks(&site->now.known, &there);
	char words[128];

	if (missing != WRITES_MAX && !site->world->oracle.writes[missing].lost)
		world_fail(site->world, "I11", "%s has %s's log up to %lld without the %s",
			   site_name(site), site_name(other), (long long)cursor,
			   words_of(site->world, missing, words));
}

static void check_cursor(struct sim_site *site, const struct link *link, unsigned end)
{
	const struct sim_site *other = site->world->sites[link->ends[!end]];
	struct peer_status status;

	if (!link->up || !link->peers[end] || other->may_reuse || site->may_reuse)
		return;
	engine_peer_status(link->peers[end], &status);
	if (!status.ready || actor_compare(&status.actor, &other->self))
		return;
	for (int group = 0; group < GROUPS; group++)
		check_group_cursor(site, other, (enum group)group, status.cursor[group]);
}

static void check_cursors(struct sim_site *site)
{
	for (unsigned i = 0; i < site->world->link_count; i++)
		for (unsigned end = 0; end < 2; end++)
			if (site->world->links[i].ends[end] == site->number)
				check_cursor(site, &site->world->links[i], end);
}

/* --- identity
 * ---------------------------------------------------------------------------------
 */

static bool is_held_elsewhere(const struct world *world, const struct sim_site *site,
			      unsigned number)
{
	for (unsigned i = 0; i < world->site_count; i++)
		if (world->sites[i] != site && known_has(&world->sites[i]->now.known, number))
			return true;
	return false;
}

/* The site tells a write again under another dot.  What others have of it under
 * the old one may come back. */
static void tell_again(struct sim_site *site, unsigned number, const struct actor *actor)
{
	struct sim_write *write = &site->world->oracle.writes[number];

	if (write->provisional) {
		oracle_restamp(&site->world->oracle, number, actor);
		world_count(site->world, SEEN_RESTAMPED);
		return;
	}
	oracle_alias(&site->world->oracle, number, site->number, actor);
	known_remove(&site->now.known, number);
	for (size_t i = 0; i < site->now.moment_count; i++)
		known_remove(&site->now.moments[i].known, number);
	known_add(&site->forgotten, number);
	write->lost = !is_held_elsewhere(site->world, site, number);
	world_count(site->world, SEEN_TOLD_TWICE);
}

static bool is_by(const struct sim_write *write, const struct sim_site *site)
{
	return write->site == site->number && !write->lost &&
	       !actor_compare(&write->actor, &site->self);
}

/* A copy can rename a write of its original. */
bool site_restamp(struct sim_site *site, unsigned key, const struct dot *dot)
{
	struct oracle *oracle = &site->world->oracle;

	for (unsigned i = oracle->count; i-- > 0;) {
		const struct sim_write *write = &oracle->writes[i];

		if (!write->lost && !actor_compare(&write->actor, &site->self) &&
		    write->key == key && write->revision == dot->revision) {
			tell_again(site, i, &dot->actor);
			return true;
		}
	}
	return false;
}

static bool is_told(const struct sim_site *site)
{
	struct peer_status status;

	for (unsigned i = 0; i < site->world->link_count; i++)
		for (unsigned end = 0; end < 2; end++) {
			const struct link *link = &site->world->links[i];

			if (!link->up || link->ends[end] != site->number)
				continue;
			engine_peer_status(link->peers[end], &status);
			if (status.ready)
				return true;
		}
	return false;
}

/* Above which revision the present incarnation has all writes.  It may have written in one group
 * alone. */
static int64_t own_begin(const struct sim_site *site, const struct actor *self)
{
	int64_t begin = INT64_MAX;

	for (int group = 0; group < GROUPS; group++) {
		struct vector vector = {0};

		if (engine_vector(site->engine, (enum group)group, &vector))
			world_fail(site->world, "host", "engine_vector fails");
		for (size_t i = 0; i < vector.count; i++)
			if (!actor_compare(&vector.entries[i].actor, self))
				begin = vector.entries[i].revisions.intervals[0].first - 1;
		vector_fini(&vector);
	}
	return begin;
}

/* Whether a write by another site, which this site knows, has removed the value or its object. */
static bool was_removed_by_peer(const struct sim_site *site, struct fact fact)
{
	const struct oracle *oracle = &site->world->oracle;
	const struct fact_set one = {&fact, 1};

	for (unsigned i = 0; i < oracle->count; i++) {
		const struct sim_write *other = &oracle->writes[i];

		if (other->site == site->number || !known_has(&site->now.known, i))
			continue;
		if (!facts_lack(&one, &other->taken))
			return true;
		for (size_t j = 0; j < other->birth_count; j++)
			if (other->births_taken[j] == fact.birth)
				return true;
	}
	return false;
}

/* A new dot does not bring back a value that is gone. */
static void drop_removed(const struct sim_site *site, const struct fact_set *original,
			 struct fact_set *retold)
{
	size_t kept = 0;

	for (size_t i = 0; i < retold->count; i++) {
		bool is_gone = true;

		for (size_t j = 0; j < original->count; j++)
			if (original->list[j].column == retold->list[i].column)
				is_gone &= was_removed_by_peer(site, original->list[j]);
		if (!is_gone)
			retold->list[kept++] = retold->list[i];
	}
	retold->count = kept;
}

/* What it wrote above the begin and was not seen in rows that were told again:
 * deletes. */
static void tell_rest_again(struct sim_site *site, const struct actor *self)
{
	const struct oracle *oracle = &site->world->oracle;
	int64_t begin = own_begin(site, self);
	unsigned count = oracle->count;

	for (unsigned i = 0; i < count; i++) {
		const struct sim_write *write = &oracle->writes[i];
		bool own = is_by(write, site) &&
			   (write->provisional || !known_has(&site->forgotten, i));
		/* A clone does the same with the compacted deletes of its original. */
		bool is_inherited = write->site != site->number && known_has(&site->now.known, i) &&
				    !actor_compare(&write->actor, &site->self);

		if ((!own && !is_inherited) || write->revision <= begin)
			continue;
		tell_again(site, i, self);
		if (write->alias > count)
			drop_removed(site, &write->made, &oracle->writes[write->alias - 1].made);
	}
}

/* Nobody had heard of them, and the site goes on with their dots (all of them), or has ended the
 * incarnation that gave them out, and holds those in its vector for its own. */
static void bury_lost(struct sim_site *site, bool all)
{
	struct oracle *oracle = &site->world->oracle;

	for (int group = 0; group < GROUPS; group++) {
		struct vector vector = {0};

		if (engine_vector(site->engine, (enum group)group, &vector))
			world_fail(site->world, "host", "engine_vector fails");
		for (unsigned i = 0; i < oracle->count; i++) {
			struct sim_write *write = &oracle->writes[i];
			struct dot dot = dot_of(write);

			if (write->lost && write->site == site->number &&
			    site->world->keys[write->key].is_event == (group == GROUP_EVENTS))
				write->dead |= (all && !memcmp(&dot.actor.site, &site->self.site,
							       SITE_BYTES)) ||
					       vector_has(&vector, &dot);
		}
		vector_fini(&vector);
	}
}

/* A site that was set back meets its peer.  Either it begins a new incarnation:
 * then what it wrote without knowing is the new one's, and what it had written
 * before may come back from others.  Or nobody had heard of what it forgot, and
 * its dots are as good as any. */
static void check_identity(struct sim_site *site)
{
	struct actor self = engine_self(site->engine);
	bool changed = actor_compare(&self, &site->self) != 0;
	struct oracle *oracle = &site->world->oracle;

	if (!changed && (!site->may_reuse || !is_told(site)))
		return;
	if (changed && site->self.incarnation)
		tell_rest_again(site, &self);
	if (site->may_reuse)
		bury_lost(site, !changed);
	site->self = self;
	site->may_reuse = false;
	for (unsigned i = 0; i < oracle->count; i++)
		if (oracle->writes[i].site == site->number)
			oracle->writes[i].provisional = false;
}

void site_check(struct sim_site *site)
{
	if (!site->running || !engine_is_ready(site->engine))
		return;
	check_identity(site);
	undo_look(site);
	removal_look(site);
	check_known(site);
	check_states(site);
	check_gaps(site);
	check_cursors(site);
}

/* --- after a start
 * ----------------------------------------------------------------------------
 */

static void check_keys_row(struct sim_site *site, const struct keys_row *row)
{
	unsigned key = site_key_of(site, row->key);
	const struct held_key *held = key == KEYS_MAX ? NULL : &site->now.held[key];

	if (!held || !held->seen || held->live != row->live ||
	    (row->live && !bytes_equal(row->value, held->value)) ||
	    held->meta_bytes != row->meta.size)
		world_fail(site->world, "I20", "%s: after a start %.*s is not what it was",
			   site_name(site), (int)row->key.size, (const char *)row->key.data);
	site->world->keys[key].mark = true;
}

static void check_all_keys(struct sim_site *site)
{
	struct keys_op op = {
		.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0"), .values = true};
	struct world *world = site->world;
	struct store_keys *keys;
	struct keys_row row;
	int64_t revision;
	bool found = true;
	struct space_reader reader = site_reader(site);
	enum err e = space_keys_open(&reader, &op, &keys, &revision);

	for (unsigned i = 0; i < world->key_count; i++)
		world->keys[i].mark = false;
	while (!e && found) {
		e = space_keys_next(&reader, keys, &row, &found);
		if (!e && found)
			check_keys_row(site, &row);
	}
	if (e)
		world_fail(world, "I20", "%s: keys: %s", site_name(site), err_name(e));
	store_keys_close(keys);
	for (unsigned i = 0; i < world->key_count; i++)
		if (!world->keys[i].mark && site->now.held[i].live)
			world_fail(world, "I20", "%s: after a start %s is gone", site_name(site),
				   world->keys[i].text);
}

static size_t first_event(const struct history *now, int64_t from)
{
	size_t i = 0;

	while (i < now->event_count && now->events[i].revision < from)
		i++;
	return i;
}

static void check_batch(struct sim_site *site, const struct event_batch *batch, size_t *at)
{
	for (size_t i = 0; i < event_batch_count(batch); i++, (*at)++) {
		const struct event *event = event_batch_at(batch, i);
		const struct seen_event *seen = &site->now.events[*at];

		if (*at == site->now.event_count || event->kv.mod_revision != seen->revision ||
		    (event->type == EVENT_DELETE) != seen->deleted ||
		    (!seen->deleted && seen->sum != crc32c(0, event->kv.value)))
			world_fail(site->world, "I8",
				   "%s: resumed, the watch stream differs at %lld", site_name(site),
				   (long long)event->kv.mod_revision);
	}
}

/* A watcher that comes back sees what the one before it saw. */
static void check_resumed(struct sim_site *site)
{
	struct event_batch **batches = calloc(HISTORY_BATCHES, sizeof(struct event_batch *));
	int64_t head = store_head(site->store), compacted = store_compacted(site->store);
	int64_t from = compacted < 1 ? 1 : compacted + 1;
	struct history_op op = {
		BYTES_LITERAL("\0"), BYTES_LITERAL("\0"), from, head, SIZE_MAX, SIZE_MAX};
	size_t at, count = 0;
	char low[32], high[32];
	enum err e;

	assert(batches);
	if (site->space.keys.size) {
		snprintf(low, sizeof low, "%s/", site->space_names[0]);
		snprintf(high, sizeof high, "%s0", site->space_names[0]);
		op.key = bytes_of_string(low);
		op.end = bytes_of_string(high);
	}
	op.from += (int64_t)(chance_next(&site->world->chance) % (uint64_t)(head - from + 2));
	at = first_event(&site->now, op.from);
	while (op.from <= head) {
		e = store_history(site->reader, &op, batches, HISTORY_BATCHES, &count, &op.from);
		if (e)
			world_fail(site->world, "I8", "%s: no history from %lld: %s",
				   site_name(site), (long long)op.from, err_name(e));
		for (size_t i = 0; i < count; i++) {
			check_batch(site, batches[i], &at);
			event_batch_unref(batches[i]);
		}
	}
	if (at != site->now.event_count)
		world_fail(site->world, "I8", "%s: resumed, the watch stream ends early",
			   site_name(site));
	free(batches);
}

static void note_unfinished_reveal(struct sim_site *site)
{
	struct space_reader reader = site_reader(site);
	struct reveal_record record = {0};
	bool found = false;

	site->revealing = (struct known){0};
	if (!reveal_record_load(&record, &reader, &found) && found)
		add_known(site, &record.vector, record.group == GROUP_EVENTS, &site->revealing);
	reveal_record_fini(&record);
}

void site_check_started(struct sim_site *site)
{
	if (store_head(site->store) < site->now.head)
		world_fail(site->world, "I7", "%s: acknowledged up to %lld, after a start at %lld",
			   site_name(site), (long long)site->now.head,
			   (long long)store_head(site->store));
	site->starting = site->jumps = true;
	site_observe(site);
	site->starting = site->jumps = false;
	/* A merge that was under way when it crashed may be on the disk. */
	site->restarted = !site->crashed;
	note_unfinished_reveal(site);
	check_all_keys(site);
	check_resumed(site);
}

/* --- messages
 * ---------------------------------------------------------------------------------
 */

static void check_entries(struct sim_site *site, const struct entry *entries, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		unsigned key = site_key_of(site, entries[i].key);

		if (entries[i].is_deferred)
			world_count(site->world, SEEN_DEFERRED);
		if (key == KEYS_MAX || !site->world->keys[key].travels)
			world_fail(site->world, "I15", "%s sends %.*s", site_name(site),
				   (int)entries[i].key.size, (const char *)entries[i].key.data);
	}
}

static void tell_sent(const struct sim_site *site, const struct message *message, size_t size)
{
	char text[DESCRIPTION_BYTES];

	describe_message(message, size, text);
	world_tell(site->world, "      %s says %s", site_name(site), text);
}

void site_check_sent(struct sim_site *site, struct bytes bytes)
{
	struct message message;
	struct arena arena;
	enum err e;

	arena_init(&arena, CHECK_ARENA_BYTES);
	e = message_decode(bytes, &arena, &message);
	if (e)
		world_fail(site->world, "I13", "%s sends what cannot be read: %s", site_name(site),
			   err_name(e));
	tell_sent(site, &message, bytes.size);
	if (message.kind == MESSAGE_WINDOW) {
		const struct window *window = &message.as.window;

		check_entries(site, window->entries, window->entry_count);
		if (window->to > site->now.head)
			world_fail(site->world, "I7", "%s ships up to %lld, durable is %lld",
				   site_name(site), (long long)window->to,
				   (long long)site->now.head);
	}
	if (message.kind == MESSAGE_SEGMENT) {
		world_count(site->world, SEEN_SEGMENTS);
		if (message.as.segment.reused.size)
			world_count(site->world, SEEN_RESUMED);
	}
	if (message.kind == MESSAGE_SESSION_PAGE)
		check_entries(site, message.as.session_page.entries,
			      message.as.session_page.entry_count);
	message_fini(&message);
	arena_fini(&arena);
}

void site_check_received(struct sim_site *site, struct bytes bytes)
{
	(void)bytes;
	world_count(site->world, SEEN_EVENTS);
}
