/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/etcd.h"

#include "sync/core/ledger/mistakes.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"
#include "sync/mirror/key_layout.h"
#include "sync/mirror/reference.h"
#include "tests/sim/clients.h"

#include <assert.h>
#include <stdlib.h>

#define MEANWHILE 12 /* one call in so many finds that an apiserver was faster */
#define REQUEST_BYTES 1100 /* of all values in a request, where there is a limit */
#define BESIDE_BYTES 500 /* the room beside an object that is near that limit */
#define LOST 40	     /* ... is lost, on its way there or back */

/* --- keys ------------------------------------------------------------------------------------- */

static size_t place_of(const struct sim_etcd *etcd, struct bytes name)
{
	size_t low = 0, high = etcd->key_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (bytes_compare(etcd->keys[middle]->name, name) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct stored *etcd_find(const struct sim_etcd *etcd, struct bytes name)
{
	size_t at = place_of(etcd, name);

	return at < etcd->key_count && bytes_equal(etcd->keys[at]->name, name) ? etcd->keys[at]
									       : NULL;
}

static struct bytes copy_of(struct bytes bytes)
{
	uint8_t *copy = malloc(bytes.size + 1);

	assert(copy);
	if (bytes.size)
		memcpy(copy, bytes.data, bytes.size);
	return bytes_of(copy, bytes.size);
}

static struct stored *find_or_add(struct sim_etcd *etcd, struct bytes name)
{
	size_t at = place_of(etcd, name);
	struct stored *stored = etcd_find(etcd, name);

	if (stored)
		return stored;
	stored = calloc(1, sizeof(*stored));
	etcd->keys = reallocarray(etcd->keys, etcd->key_count + 1, sizeof(struct stored *));
	assert(stored && etcd->keys);
	stored->name = copy_of(name);
	memmove(etcd->keys + at + 1, etcd->keys + at,
		(etcd->key_count - at) * sizeof(struct stored *));
	etcd->keys[at] = stored;
	etcd->key_count++;
	return stored;
}

/* The one that held at the revision; NULL: the key was not there. */
static const struct content *version_at(const struct stored *stored, int64_t revision)
{
	for (size_t i = stored->count; i-- > 0;)
		if (stored->versions[i].mod_revision <= revision)
			return stored->versions[i].is_deleted ? NULL : &stored->versions[i];
	return NULL;
}

const struct content *etcd_newest(const struct stored *stored)
{
	return stored ? version_at(stored, INT64_MAX) : NULL;
}

/* value: NULL deletes it.  At the revision that is being written. */
static void set(struct sim_etcd *etcd, struct bytes name, const struct bytes *value, bool outside)
{
	struct stored *stored = find_or_add(etcd, name);

	stored->versions =
		reallocarray(stored->versions, stored->count + 1, sizeof(*stored->versions));
	assert(stored->versions);
	stored->versions[stored->count++] =
		(struct content){.mod_revision = etcd->revision,
				 .value = value ? copy_of(*value) : bytes_of(NULL, 0),
				 .is_deleted = !value,
				 .is_outside = outside};
}

/* --- life ------------------------------------------------------------------------------------- */

struct sim_etcd *etcd_new(struct sim_site *site)
{
	struct sim_etcd *etcd = calloc(1, sizeof(*etcd));

	assert(etcd);
	etcd->world = site->world;
	etcd->site = site->number;
	etcd->revision = 1;
	etcd->chance = chance_of(site->world->plan->seed, 3000 + site->number);
	etcd->audit_chance = chance_of(site->world->plan->seed, 3500 + site->number);
	etcd->loses = chance_one_in(&etcd->chance, 4);
	etcd->has_limit = site->world->plan->seed % 2;
	return etcd;
}

static void drop_versions(struct stored *stored, int64_t after)
{
	while (stored->count && stored->versions[stored->count - 1].mod_revision > after)
		free((void *)stored->versions[--stored->count].value.data);
}

void etcd_free(struct sim_etcd *etcd)
{
	if (!etcd)
		return;
	for (size_t i = 0; i < etcd->key_count; i++) {
		drop_versions(etcd->keys[i], 0);
		free(etcd->keys[i]->versions);
		free((void *)etcd->keys[i]->name.data);
		free(etcd->keys[i]);
	}
	for (size_t i = 0; i < etcd->applied_count; i++)
		free(etcd->applied[i].bytes);
	free((void *)etcd->head_then.data);
	free(etcd->applied);
	free(etcd->keys);
	free(etcd);
}

/* --- apiservers ------------------------------------------------------------------------------- */

static void write_key(struct sim_etcd *etcd, unsigned key, struct chance *chance)
{
	const struct world *world = etcd->world;
	struct bytes name = bytes_of_string(world->keys[key].outside);
	const struct content *seen = etcd_newest(etcd_find(etcd, name));
	struct buffer value = BUFFER_INIT(THING_BYTES_MAX);
	bool deletes = client_think(world->sites[etcd->site], chance, key,
				    seen ? &seen->value : NULL, &value);
	struct bytes bytes = buffer_bytes(&value);

	etcd->revision++;
	set(etcd, name, deletes ? NULL : &bytes, true);
	buffer_fini(&value);
	world_tell(world, "    etcd:%lld an apiserver %s %s", (long long)etcd->revision,
		   deletes ? "deletes" : "puts", world->keys[key].text);
	etcd_tell_soon(etcd);
}

void etcd_write(struct sim_etcd *etcd, struct chance *chance)
{
	const struct sim_site *site = etcd->world->sites[etcd->site];
	unsigned key = client_some_key(site, chance);

	if (client_may_write(site, key) && !etcd->is_full &&
	    etcd->world->oracle.count + 200 < WRITES_MAX)
		write_key(etcd, key, chance);
}

void etcd_compact(struct sim_etcd *etcd, struct chance *chance)
{
	if (etcd->compacted == etcd->revision)
		return;
	etcd->compacted = chance_one_in(chance, 3)
				  ? etcd->revision
				  : chance_between(chance, etcd->compacted + 1, etcd->revision);
	world_count(etcd->world, SEEN_PRUNED);
	world_tell(etcd->world, "    the etcd is compacted at %lld", (long long)etcd->compacted);
}

/* What hubs have committed last. */
static struct bytes head_of(const struct sim_etcd *etcd)
{
	char name[64];
	const struct content *head;

	snprintf(name, sizeof name, LAYOUT_STATES "%s/head",
		 etcd->world->sites[etcd->site]->space_names[0] + sizeof(LAYOUT_VALUES) - 1);
	head = etcd_newest(etcd_find(etcd, bytes_of_string(name)));
	return head ? head->value : bytes_of(NULL, 0);
}

void etcd_save(struct sim_etcd *etcd)
{
	struct sim_site *site = etcd->world->sites[etcd->site];

	site->claimed_then = (struct known){0};
	for (unsigned i = 0; i < etcd->world->oracle.count; i++)
		if (known_has(&site->forgotten, i) && site_has_heard(site, i))
			known_add(&site->claimed_then, i);
	etcd->snapshot = etcd->revision;
	etcd->owner_then = etcd->owner;
	free((void *)etcd->head_then.data);
	etcd->head_then = copy_of(head_of(etcd));
	for (size_t i = 0; i < etcd->key_count; i++)
		etcd->keys[i]->named_then = etcd->keys[i]->named;
}

void etcd_set_back(struct sim_etcd *etcd)
{
	world_tell(etcd->world, "    the etcd is set back from %lld to %lld",
		   (long long)etcd->revision, (long long)etcd->snapshot);
	etcd->is_set_back |= !bytes_equal(etcd->head_then, head_of(etcd));
	etcd->revision = etcd->snapshot;
	etcd->pasts++;
	etcd->owner = etcd->owner_then;
	for (size_t i = 0; i < etcd->key_count; i++) {
		drop_versions(etcd->keys[i], etcd->snapshot);
		etcd->keys[i]->named = etcd->keys[i]->named_then;
	}
	if (etcd->compacted > etcd->snapshot)
		etcd->compacted = etcd->snapshot;
	for (size_t i = 0; i < etcd->applied_count; i++)
		free(etcd->applied[i].bytes);
	etcd->applied_count = 0;
	etcd_cut(etcd);
	etcd_tell_in(etcd, WATCH_AGAIN_MS);
}

/* --- calls of hubs ---------------------------------------------------------------------------- */

static bool errs(const struct sim_etcd *etcd, unsigned mistake)
{
	return etcd->world->plan->mistakes & mistake;
}

/* What happens between a question and its answer; true: it is lost. */
static bool meanwhile(struct sim_etcd *etcd)
{
	if (etcd->world->settling)
		return false;
	if (chance_one_in(&etcd->chance, MEANWHILE))
		etcd_write(etcd, &etcd->chance);
	return chance_one_in(&etcd->chance, LOST);
}

static enum status lost(char *problem)
{
	snprintf(problem, STORE_PROBLEM_BYTES, "nobody answers");
	return STATUS_UNAVAILABLE;
}

void etcd_page_fini(struct etcd_page *page)
{
	free(page->result.kvs);
	*page = (struct etcd_page){.capacity = 0};
}

static bool is_in(const struct range_op *op, struct bytes name)
{
	if (!op->end.size)
		return bytes_equal(name, op->key);
	return bytes_compare(name, op->key) >= 0 &&
	       (bytes_equal(op->end, BYTES_LITERAL("\0")) || bytes_compare(name, op->end) < 0);
}

static void add_found(struct etcd_page *page, const struct range_op *op,
		      const struct stored *stored, const struct content *version)
{
	struct range_result *result = &page->result;

	result->count++;
	if (op->count_only || (op->limit && result->kv_count == (size_t)op->limit)) {
		result->more = !op->count_only;
		return;
	}
	if (version->mod_revision < op->min_mod_revision)
		return;
	if (result->kv_count == page->capacity) {
		page->capacity = 2 * page->capacity + 16;
		result->kvs = reallocarray(result->kvs, page->capacity, sizeof(*result->kvs));
		assert(result->kvs);
	}
	result->kvs[result->kv_count++] =
		(struct kv){.key = stored->name,
			    .value = op->keys_only ? bytes_of(NULL, 0) : version->value,
			    .mod_revision = version->mod_revision};
}

/* What is known of a key that an apiserver has written since; only where hubs know nothing then. */
static bool is_forgotten(const struct hold *hold, struct bytes record, int64_t mod_revision)
{
	const struct sim_etcd *etcd = hold->etcd;
	const char *site =
		etcd->world->sites[etcd->site]->space_names[0] + sizeof(LAYOUT_VALUES) - 1;
	const struct content *newest;
	enum layout_part part;
	struct bytes tail;
	char name[256];

	if (!hold->is_reading || !errs(etcd, MISTAKE_ANEW) ||
	    !layout_part_of(site, record, &part, &tail) || part != LAYOUT_KEYS)
		return false;
	snprintf(name, sizeof name, LAYOUT_VALUES "%s%.*s", site, (int)tail.size,
		 (const char *)tail.data);
	newest = etcd_newest(etcd_find(etcd, bytes_of_string(name)));
	return newest && newest->is_outside && newest->mod_revision > mod_revision;
}

enum status etcd_range(struct etcd_client *client, const struct range_op *op,
		       struct etcd_page *page, char problem[STORE_PROBLEM_BYTES])
{
	struct hold *hold = (struct hold *)client;
	struct sim_etcd *etcd = hold->etcd;
	int64_t revision;

	etcd_check_read(hold, op);
	page->result = (struct range_result){.kvs = page->result.kvs};
	if (meanwhile(etcd))
		return lost(problem);
	if (op->keys_only)
		etcd_disturb_audit(hold);
	revision = op->revision ? op->revision : etcd->revision;
	if (hold->is_reading && errs(etcd, MISTAKE_NO_RELOAD) && etcd->read_then)
		revision = etcd->read_then;
	if (revision < etcd->compacted) {
		snprintf(problem, STORE_PROBLEM_BYTES, "required revision has been compacted");
		return STATUS_OUT_OF_RANGE;
	}
	page->result.revision = etcd->revision;
	for (size_t i = 0; i < etcd->key_count; i++) {
		const struct content *version = version_at(etcd->keys[i], revision);

		if (version && is_in(op, etcd->keys[i]->name) &&
		    !is_forgotten(hold, etcd->keys[i]->name, version->mod_revision))
			add_found(page, op, etcd->keys[i], version);
	}
	return STATUS_OK;
}

static bool is_value(struct bytes name)
{
	return !memcmp(name.data, LAYOUT_VALUES, sizeof(LAYOUT_VALUES) - 1);
}

/* Up to the first space. */
static size_t number_size(struct bytes head)
{
	const uint8_t *end = head.size ? memchr(head.data, ' ', head.size) : NULL;

	return end ? (size_t)(end - head.data) : 0;
}

/* Of two heads, or of other values. */
static bool is_same(const struct sim_etcd *etcd, struct bytes a, struct bytes b)
{
	if (!errs(etcd, MISTAKE_COUNTED))
		return bytes_equal(a, b);
	return number_size(a) == number_size(b) && !memcmp(a.data, b.data, number_size(a));
}

static bool holds(const struct sim_etcd *etcd, const struct etcd_condition *condition)
{
	const struct content *version = etcd_newest(etcd_find(etcd, condition->key));

	if (is_value(condition->key) ? errs(etcd, MISTAKE_NO_CAS)
				     : condition->has_value && errs(etcd, MISTAKE_NO_FENCE))
		return true;
	if (condition->has_value)
		return version && is_same(etcd, version->value, condition->value);

	return (version ? version->mod_revision : 0) == condition->mod_revision;
}

static void answer_found(const struct sim_etcd *etcd, const struct etcd_txn *txn, struct kv *found)
{
	for (size_t i = 0; found && i < txn->condition_count; i++) {
		struct bytes name = txn->conditions[i].key;
		const struct content *version = etcd_newest(etcd_find(etcd, name));

		found[i] = (struct kv){.mod_revision = 0};
		if (version)
			found[i] = (struct kv){.key = name,
					       .value = version->value,
					       .mod_revision = version->mod_revision};
	}
}

static void tell(const struct hold *hold, const struct etcd_txn *txn)
{
	const struct world *world = hold->etcd->world;
	size_t count = txn->put_count + txn->delete_count;

	for (size_t i = 0; i < count && world->trace; i++) {
		bool puts = i < txn->put_count;
		struct bytes key = puts ? txn->puts[i].key : txn->deletes[i - txn->put_count];

		world_tell(world, "      etcd:%lld %s %s %.*s", (long long)hold->etcd->revision,
			   hold->leader, puts ? "puts" : "deletes", (int)key.size,
			   (const char *)key.data);
	}
}

static void apply(struct hold *hold, const struct etcd_txn *txn)
{
	struct sim_etcd *etcd = hold->etcd;
	bool changes = txn->put_count > 0;

	for (size_t i = 0; i < txn->delete_count; i++)
		changes |= etcd_newest(etcd_find(etcd, txn->deletes[i])) != NULL;
	etcd_check_txn(hold, txn);
	etcd->revision += changes;
	for (size_t i = 0; i < txn->delete_count; i++)
		if (etcd_newest(etcd_find(etcd, txn->deletes[i])))
			set(etcd, txn->deletes[i], NULL, false);
	for (size_t i = 0; i < txn->put_count; i++)
		set(etcd, txn->puts[i].key, &txn->puts[i].value, false);
	tell(hold, txn);
	etcd_check_applied(hold, txn);
	etcd_tell_soon(etcd);
}

/* The hub ends before it has sent the rest. */
static void apply_values(struct hold *hold, const struct etcd_txn *txn)
{
	struct kv *puts = calloc(txn->put_count + 1, sizeof(*puts));
	struct etcd_txn values = {.puts = puts};

	assert(puts);
	for (size_t i = 0; i < txn->put_count; i++)
		if (is_value(txn->puts[i].key))
			puts[values.put_count++] = txn->puts[i];
	if (values.put_count)
		apply(hold, &values);
	free(puts);
}

/* The limit grows with the largest object of the request, or its copy, because the checks expect
 * every object to replicate.  tests/sync/hub/oversize.sh covers objects that do not fit at all.
 *
 * References to pieces do not count.  The simulator scales the other sizes down by a factor of
 * several hundred, but a reference keeps its real size, so a few would fill a request. */
static bool is_too_large(const struct sim_etcd *etcd, const struct etcd_txn *txn)
{
	const char *site =
		etcd->world->sites[etcd->site]->space_names[0] + sizeof(LAYOUT_VALUES) - 1;
	size_t bytes = 0, limit = REQUEST_BYTES;

	for (size_t i = 0; i < txn->put_count; i++) {
		const struct kv *put = &txn->puts[i];
		enum layout_part part;
		struct reference reference;
		struct bytes tail;

		if (reference_decode(put->value, &reference))
			continue;
		bytes += put->value.size;
		if (put->value.size + BESIDE_BYTES > limit &&
		    (!layout_part_of(site, put->key, &part, &tail) || part == LAYOUT_COPIES ||
		     part == LAYOUT_OTHER_COPIES))
			limit = put->value.size + BESIDE_BYTES;
	}
	return etcd->has_limit && bytes > limit;
}

enum status etcd_txn(struct etcd_client *client, const struct etcd_txn *txn, struct kv *found,
		     struct etcd_txn_answer *ret_answer, char problem[STORE_PROBLEM_BYTES])
{
	struct hold *hold = (struct hold *)client;
	struct sim_etcd *etcd = hold->etcd;
	bool is_lost = meanwhile(etcd), is_done = true;

	if (is_lost && chance_one_in(&etcd->chance, 2))
		return lost(problem);
	if (is_too_large(etcd, txn)) {
		world_tell(etcd->world, "    the etcd refuses a request as too large");
		snprintf(problem, STORE_PROBLEM_BYTES, "etcdserver: request is too large");
		return STATUS_INVALID_ARGUMENT;
	}
	if (etcd->is_full && txn->put_count && !etcd->world->settling) {
		snprintf(problem, STORE_PROBLEM_BYTES, "etcdserver: mvcc: database space exceeded");
		return STATUS_RESOURCE_EXHAUSTED;
	}
	for (size_t i = 0; i < txn->condition_count; i++)
		is_done &= holds(etcd, &txn->conditions[i]);
	if (is_done && hold->group && errs(etcd, MISTAKE_TOLD_EARLY) &&
	    chance_one_in(&etcd->chance, LOST))
		is_lost = false; /* it never arrives */
	else if (is_done && errs(etcd, MISTAKE_TWO_TXNS) && is_lost)
		apply_values(hold, txn);
	else if (is_done)
		apply(hold, txn);
	else
		answer_found(etcd, txn, found);
	hold->is_in_doubt = is_lost;
	if (is_lost) {
		world_tell(etcd->world, "    an answer of the etcd is lost");
		return lost(problem);
	}
	*ret_answer = (struct etcd_txn_answer){
		.is_done = is_done, .revision = etcd->revision, .cluster = 1, .found = found};
	return STATUS_OK;
}

/* One that is under way with others: its answer, and what was found. */
struct sent {
	enum status status;
	struct etcd_txn_answer answer;
	struct kv *found;
};

void etcd_txns(struct etcd_client *client, const struct etcd_txn *txns, size_t count,
	       struct etcd_txns_handler handler, char problem[STORE_PROBLEM_BYTES])
{
	struct chance *chance = &((struct hold *)client)->etcd->chance;
	struct sent *sent = calloc(count + 1, sizeof(*sent));
	size_t first = count ? chance_below(chance, (unsigned)count) : 0;

	assert(sent);
	for (size_t i = 0; i < count; i++) {
		size_t at = (first + i) % count;

		sent[at].found = calloc(txns[at].condition_count + 1, sizeof(struct kv));
		sent[at].status =
			etcd_txn(client, &txns[at], sent[at].found, &sent[at].answer, problem);
	}
	for (size_t i = 0; i < count; i++) {
		handler.on_answer(handler.context, i, sent[i].status, &sent[i].answer);
		free(sent[i].found);
	}
	free(sent);
}
