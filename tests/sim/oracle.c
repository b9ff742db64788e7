/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/oracle.h"

#include <assert.h>
#include <stdlib.h>

/* --- sets of writes
 * ---------------------------------------------------------------------------
 */

#define WORDS (WRITES_MAX / 64)

void known_merge(struct known *into, const struct known *from)
{
	for (size_t i = 0; i < WORDS; i++)
		into->words[i] |= from->words[i];
}

unsigned known_lacks(const struct known *known, const struct known *other)
{
	for (unsigned i = 0; i < WORDS; i++)
		if (other->words[i] & ~known->words[i])
			return i * 64 +
			       (unsigned)__builtin_ctzll(other->words[i] & ~known->words[i]);
	return WRITES_MAX;
}

bool known_equal(const struct known *a, const struct known *b)
{
	return !memcmp(a, b, sizeof(*a));
}

/* --- facts
 * ------------------------------------------------------------------------------------
 */

static int compare_facts(const void *left, const void *right)
{
	const struct fact *a = left, *b = right;

	if (a->birth != b->birth)
		return a->birth < b->birth ? -1 : 1;
	if (a->write != b->write)
		return a->write < b->write ? -1 : 1;
	if (a->column != b->column)
		return a->column < b->column ? -1 : 1;
	return a->value < b->value ? -1 : a->value > b->value;
}

void facts_fini(struct fact_set *facts)
{
	free(facts->list);
	*facts = (struct fact_set){0};
}

void facts_put(struct fact_set *facts, const struct fact *fact)
{
	if (!(facts->count & (facts->count - 1))) { /* grows at each power of two */
		size_t capacity = facts->count ? 2 * facts->count : 1;

		facts->list = realloc(facts->list, capacity * sizeof(*fact));
		assert(facts->list);
	}
	facts->list[facts->count++] = *fact;
}

void facts_sort(struct fact_set *facts)
{
	size_t kept = 0;

	if (!facts->count)
		return;
	qsort(facts->list, facts->count, sizeof(*facts->list), compare_facts);
	for (size_t i = 1; i < facts->count; i++)
		if (compare_facts(&facts->list[kept], &facts->list[i]))
			facts->list[++kept] = facts->list[i];
	facts->count = kept + 1;
}

void facts_copy(const struct fact_set *facts, struct fact_set *ret_copy)
{
	*ret_copy = (struct fact_set){0};
	for (size_t i = 0; i < facts->count; i++)
		facts_put(ret_copy, &facts->list[i]);
}

bool facts_equal(const struct fact_set *a, const struct fact_set *b)
{
	return !facts_lack(a, b) && !facts_lack(b, a);
}

static bool facts_have(const struct fact_set *facts, const struct fact *fact)
{
	return facts->count &&
	       bsearch(fact, facts->list, facts->count, sizeof(*fact), compare_facts);
}

const struct fact *facts_lack(const struct fact_set *facts, const struct fact_set *other)
{
	for (size_t i = 0; i < facts->count; i++)
		if (!facts_have(other, &facts->list[i]))
			return &facts->list[i];
	return NULL;
}

bool facts_have_birth(const struct fact_set *facts, unsigned birth)
{
	for (size_t i = 0; i < facts->count; i++)
		if (facts->list[i].birth == birth)
			return true;
	return false;
}

/* --- writes
 * -----------------------------------------------------------------------------------
 */

void oracle_fini(struct oracle *oracle)
{
	for (unsigned i = 0; i < oracle->count; i++) {
		facts_fini(&oracle->writes[i].made);
		facts_fini(&oracle->writes[i].taken);
		free(oracle->writes[i].births_taken);
	}
	free(oracle->writes);
	*oracle = (struct oracle){0};
}

static bool took_birth(const struct sim_write *write, unsigned birth)
{
	for (size_t i = 0; i < write->birth_count; i++)
		if (write->births_taken[i] == birth)
			return true;
	return false;
}

static void take_birth(struct sim_write *write, unsigned birth)
{
	if (took_birth(write, birth))
		return;
	write->births_taken = realloc(write->births_taken,
				      (write->birth_count + 1) * sizeof(*write->births_taken));
	assert(write->births_taken);
	write->births_taken[write->birth_count++] = birth;
}

static void take_as(struct sim_write *write, const struct sim_write *earlier)
{
	for (size_t i = 0; i < earlier->taken.count; i++)
		facts_put(&write->taken, &earlier->taken.list[i]);
	for (size_t i = 0; i < earlier->birth_count; i++)
		take_birth(write, earlier->births_taken[i]);
}

unsigned oracle_add(struct oracle *oracle, const struct sim_write *write,
		    const struct fact_set *before, const struct fact_set *after)
{
	unsigned number = oracle->count;
	struct sim_write *added;

	assert(number < WRITES_MAX);
	if (!oracle->writes) {
		oracle->writes = calloc(WRITES_MAX, sizeof(*oracle->writes));
		assert(oracle->writes);
	}
	added = &oracle->writes[oracle->count++];
	*added = *write;
	for (size_t i = 0; i < after->count; i++)
		if (after->list[i].write == number)
			facts_put(&added->made, &after->list[i]);
	for (size_t i = 0; i < before->count; i++) {
		const struct fact *fact = &before->list[i];

		if (!facts_have(after, fact))
			facts_put(&added->taken, fact);
		if (!facts_have_birth(after, fact->birth))
			take_birth(added, fact->birth);
		if (!i || before->list[i - 1].write != fact->write)
			take_as(added, &oracle->writes[fact->write]);
		if (!i || before->list[i - 1].birth != fact->birth)
			take_as(added, &oracle->writes[fact->birth]);
	}
	facts_sort(&added->taken);
	return number;
}

void oracle_take_all(struct oracle *oracle, unsigned number, const struct known *known)
{
	struct sim_write *write = &oracle->writes[number];

	for (unsigned i = 0; i < number; i++) {
		const struct sim_write *earlier = &oracle->writes[i];

		if (earlier->key != write->key || !known_has(known, i))
			continue;
		for (size_t j = 0; j < earlier->made.count; j++) {
			facts_put(&write->taken, &earlier->made.list[j]);
			take_birth(write, earlier->made.list[j].birth);
		}
		take_as(write, earlier);
	}
	facts_sort(&write->taken);
}

/* A delete takes concurrent values away only through their object, which now returns. */
static void take_missing(const struct oracle *oracle, struct sim_write *write,
			 const struct fact_set *facts, const struct known *missing)
{
	for (unsigned i = 0; i < oracle->count; i++) {
		const struct fact_set *made = &oracle->writes[i].made;

		for (size_t j = 0; known_has(missing, i) && j < made->count; j++)
			if (took_birth(write, made->list[j].birth) &&
			    facts_have_birth(facts, made->list[j].birth))
				facts_put(&write->taken, &made->list[j]);
	}
	facts_sort(&write->taken);
}

bool oracle_give_back(struct oracle *oracle, unsigned number, const struct fact_set *facts,
		      const struct known *missing)
{
	struct sim_write *write = &oracle->writes[number];
	size_t before, values = 0, births = 0;

	take_missing(oracle, write, facts, missing);
	before = write->taken.count + write->birth_count;
	for (size_t i = 0; i < write->taken.count; i++)
		if (!facts_have(facts, &write->taken.list[i]))
			write->taken.list[values++] = write->taken.list[i];
	write->taken.count = values;
	for (size_t i = 0; i < write->birth_count; i++)
		if (!facts_have_birth(facts, write->births_taken[i]))
			write->births_taken[births++] = write->births_taken[i];
	write->birth_count = births;
	return values + births < before;
}

/* Of an actor: what it told again.  One that was set back to before that does not know it. */
static unsigned alias_of(const struct oracle *oracle, unsigned number, const struct actor *actor)
{
	unsigned alias = oracle->writes[number].alias;

	return alias && !actor_compare(&oracle->writes[alias - 1].actor, actor) ? alias - 1
										: number;
}

/* The same facts in terms of aliases.  What others wrote they have under the old ones. */
static void put_aliased(const struct oracle *oracle, const struct actor *actor,
			const struct fact_set *from, struct fact_set *into)
{
	for (size_t i = 0; i < from->count; i++) {
		struct fact fact = from->list[i];

		fact.write = alias_of(oracle, fact.write, actor);
		if (!actor_compare(&oracle->writes[fact.write].actor, actor))
			fact.birth = alias_of(oracle, fact.birth, actor);
		facts_put(into, &fact);
	}
	facts_sort(into);
}

/* What its site has told again it took away by that name: that it is what others may have under the
 * old one, nobody can know. */
static void take_aliases(const struct oracle *oracle, struct sim_write *write)
{
	struct fact_set before = write->taken;
	unsigned *births = write->births_taken;
	size_t count = write->birth_count;

	write->taken = (struct fact_set){0};
	put_aliased(oracle, &write->actor, &before, &write->taken);
	facts_fini(&before);
	write->births_taken = NULL;
	write->birth_count = 0;
	for (size_t i = 0; i < count; i++)
		take_birth(write, alias_of(oracle, births[i], &write->actor));
	free(births);
}

/* What the write's site had taken in is, where the site has told it again, known by that name. */
static void know_aliases(const struct oracle *oracle, struct sim_write *write)
{
	for (unsigned i = 0; i < oracle->count; i++) {
		unsigned alias = alias_of(oracle, i, &write->actor);

		if (alias == i || !known_has(&write->context, i))
			continue;
		known_remove(&write->context, i);
		known_add(&write->context, alias);
	}
}

/* A write of the new actor, in terms of what its site has told again. */
static void use_aliases(const struct oracle *oracle, struct sim_write *write)
{
	struct fact_set made = write->made;

	write->made = (struct fact_set){0};
	put_aliased(oracle, &write->actor, &made, &write->made);
	facts_fini(&made);
	take_aliases(oracle, write);
	know_aliases(oracle, write);
}

/* All of the actor's: they may speak of each other, and of what was told again. */
static void use_all_aliases(const struct oracle *oracle, unsigned site, const struct actor *actor)
{
	for (unsigned i = 0; i < oracle->count; i++)
		if (oracle->writes[i].site == site &&
		    !actor_compare(&oracle->writes[i].actor, actor))
			use_aliases(oracle, &oracle->writes[i]);
}

void oracle_restamp(struct oracle *oracle, unsigned number, const struct actor *actor)
{
	struct sim_write *write = &oracle->writes[number];

	write->actor = *actor;
	write->provisional = false;
	use_all_aliases(oracle, write->site, actor);
}

unsigned oracle_alias(struct oracle *oracle, unsigned number, unsigned site,
		      const struct actor *actor)
{
	const struct sim_write *write = &oracle->writes[number];
	unsigned alias = oracle->count++;
	struct sim_write *added = &oracle->writes[alias];

	assert(alias < WRITES_MAX);
	*added = (struct sim_write){.key = write->key,
				    .site = site,
				    .actor = *actor,
				    .revision = write->revision,
				    .deleted = write->deleted,
				    .is_retold = true,
				    .context = write->context};
	oracle->writes[number].alias = alias + 1;
	put_aliased(oracle, actor, &write->made, &added->made);
	take_as(added, write);
	use_all_aliases(oracle, added->site, actor);
	return alias;
}

/* The value as it was held in the object before that had another name. */
static const struct fact *find_former(const struct oracle *oracle, const struct fact_set *before,
				      const struct fact *fact)
{
	const struct actor *actor = &oracle->writes[fact->birth].actor;

	for (size_t i = 0; i < before->count; i++) {
		const struct fact *former = &before->list[i];

		if (former->column == fact->column && former->value == fact->value &&
		    former->birth != fact->birth &&
		    alias_of(oracle, former->birth, actor) == fact->birth)
			return former;
	}
	return NULL;
}

static void adopt(struct oracle *oracle, const struct fact *fact, const struct fact *former)
{
	struct sim_write *write = &oracle->writes[fact->write];

	facts_put(&write->made, fact);
	facts_sort(&write->made);
	facts_put(&write->taken, former);
	facts_sort(&write->taken);
}

void oracle_adopt(struct oracle *oracle, unsigned site, const struct fact_set *before,
		  const struct fact_set *after)
{
	for (size_t i = 0; i < after->count; i++) {
		const struct fact *fact = &after->list[i];
		const struct fact *former = find_former(oracle, before, fact);
		struct sim_write *birth = &oracle->writes[fact->birth];

		if (!former)
			continue;
		if (!facts_have(&oracle->writes[fact->write].made, fact))
			adopt(oracle, fact, former);
		/* Only the rename itself shows which values the object had lost by then. */
		if (birth->site != site || facts_have_birth(before, fact->birth) ||
		    facts_have_birth(after, former->birth))
			continue;
		for (size_t j = 0; j < birth->made.count; j++)
			if (!facts_have(after, &birth->made.list[j]))
				facts_put(&birth->taken, &birth->made.list[j]);
		facts_sort(&birth->taken);
	}
}

unsigned oracle_find(const struct oracle *oracle, unsigned site, unsigned key,
		     const struct dot *dot)
{
	unsigned found = WRITES_MAX;

	for (unsigned i = 0; i < oracle->count; i++) {
		const struct sim_write *write = &oracle->writes[i];

		if (write->revision != dot->revision || write->key != key || write->dead ||
		    actor_compare(&write->actor, &dot->actor))
			continue;
		if (write->provisional && write->site == site)
			return i;
		if (found == WRITES_MAX || !write->provisional)
			found = i;
	}
	return found;
}

/* Of all writes of the key in the set: what they took away. */
static void all_taken(const struct oracle *oracle, unsigned key, const struct known *known,
		      struct sim_write *all)
{
	for (unsigned i = 0; i < oracle->count; i++)
		if (oracle->writes[i].key == key && known_has(known, i))
			take_as(all, &oracle->writes[i]);
	facts_sort(&all->taken);
}

void oracle_expect(const struct oracle *oracle, unsigned key, const struct known *known,
		   struct fact_set *ret_facts)
{
	struct sim_write all = {0};

	*ret_facts = (struct fact_set){0};
	all_taken(oracle, key, known, &all);
	for (unsigned i = 0; i < oracle->count; i++) {
		const struct fact_set *made = &oracle->writes[i].made;

		if (oracle->writes[i].key != key || !known_has(known, i))
			continue;
		for (size_t j = 0; j < made->count; j++)
			if (!facts_have(&all.taken, &made->list[j]) &&
			    !took_birth(&all, made->list[j].birth))
				facts_put(ret_facts, &made->list[j]);
	}
	facts_fini(&all.taken);
	free(all.births_taken);
	facts_sort(ret_facts);
}
