/* SPDX-License-Identifier: Apache-2.0 */
/* Leases: a program of grants, ends, attachments, renewals and a clock, beside a plain table.
 *
 * What must hold: a key hangs on the lease of its last attachment and on no other; leases are due
 * in the order of their expiry and never early; what is due no longer renews; what is taken back
 * was never there. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/clock.h"
#include "shim/store/lease/lease_group.h"

#include <stdlib.h>

#define LEASES 8
#define KEYS 16

struct model {
	struct lessor *lessor;
	pthread_mutex_t lock;
	struct lease_group group;
	int64_t now_ns;
	struct {
		bool lives;
		int64_t ttl;
		int64_t expiry_ns;
	} leases[LEASES + 1]; /* by id */
	int64_t key_lease[KEYS];
	uint8_t key_bytes[KEYS][2];
};

static struct bytes key_of(const struct model *model, unsigned i)
{
	return bytes_of(model->key_bytes[i], 2);
}

static size_t keys_on(const struct model *model, int64_t id)
{
	size_t count = 0;

	for (unsigned i = 0; i < KEYS; i++)
		count += model->key_lease[i] == id;
	return count;
}

static void do_grant(struct model *model, struct fuzz_input *input, int64_t id)
{
	int64_t ttl = 1 + fuzz_byte(input);
	enum err e = lease_group_grant(&model->group, id, ttl);

	fuzz_must(e == (model->leases[id].lives ? ERR_LEASE_EXISTS : ERR_OK));
	if (e)
		return;
	model->leases[id].lives = true;
	model->leases[id].ttl = ttl;
	model->leases[id].expiry_ns = model->now_ns + ttl * NS_PER_SECOND;
}

static void do_end(struct model *model, int64_t id)
{
	fuzz_must(lease_group_end(&model->group, id) ==
		  (model->leases[id].lives ? ERR_OK : ERR_LEASE_NOT_FOUND));
	model->leases[id].lives = false;
	for (unsigned i = 0; i < KEYS; i++)
		if (model->key_lease[i] == id)
			model->key_lease[i] = 0;
}

static void do_attach(struct model *model, struct fuzz_input *input, int64_t id)
{
	unsigned key = fuzz_below(input, KEYS);

	fuzz_must(!lease_group_hang(&model->group, key_of(model, key), id));
	model->key_lease[key] = model->leases[id].lives ? id : 0;
}

static void do_renew(struct model *model, int64_t id)
{
	int64_t ttl = 0;
	bool lives = model->leases[id].lives;
	bool may = lives && model->leases[id].expiry_ns > model->now_ns;

	fuzz_must(lessor_renew(model->lessor, id, model->now_ns, &ttl) ==
		  (may	   ? ERR_OK
		   : lives ? ERR_AGAIN
			   : ERR_LEASE_NOT_FOUND));
	if (!may)
		return;
	fuzz_must(ttl == model->leases[id].ttl);
	model->leases[id].expiry_ns = model->now_ns + ttl * NS_PER_SECOND;
}

struct visited {
	const struct model *model;
	int64_t id;
	bool was_seen[KEYS];
	size_t count;
};

static bool visit_key(void *context, struct bytes key)
{
	struct visited *visited = context;
	unsigned i = key.data[1];

	fuzz_must(key.size == 2 && i < KEYS && visited->model->key_lease[i] == visited->id);
	fuzz_must(!visited->was_seen[i]);
	visited->was_seen[i] = true;
	visited->count++;
	return true;
}

static void check(const struct model *model)
{
	int64_t ids[LEASES + 1], next_ns = INT64_MAX, last_ns = 0;
	size_t due = 0, count = 0;

	for (int64_t id = 1; id <= LEASES; id++) {
		struct visited visited = {.model = model, .id = id};

		fuzz_must(lease_group_has(&model->group, id) == model->leases[id].lives);
		if (!model->leases[id].lives)
			continue;
		count++;
		due += model->leases[id].expiry_ns <= model->now_ns;
		if (model->leases[id].expiry_ns < next_ns)
			next_ns = model->leases[id].expiry_ns;
		fuzz_must(!lessor_keys(model->lessor, id, visit_key, &visited));
		fuzz_must(visited.count == keys_on(model, id));
		fuzz_must(lessor_key_count(model->lessor, id) == visited.count);
	}
	fuzz_must(lessor_count(model->lessor) == count);
	fuzz_must(lessor_next_due_ns(model->lessor) == next_ns);
	fuzz_must(lessor_list(model->lessor, ids, LEASES + 1) == count);
	for (size_t i = 0; i < count; i++) {
		fuzz_must(ids[i] >= 1 && ids[i] <= LEASES);
		fuzz_must(model->leases[ids[i]].expiry_ns >= last_ns);
		last_ns = model->leases[ids[i]].expiry_ns;
	}
	fuzz_must(lessor_due(model->lessor, model->now_ns, ids, LEASES + 1) == due);
	for (size_t i = 0; i < due; i++)
		fuzz_must(model->leases[ids[i]].expiry_ns <= model->now_ns);
}

/* Whatever it was, in a group that is taken back; then for good. */
static void do_twice(struct model *model, struct fuzz_input *input, unsigned choice)
{
	struct fuzz_input again = *input;
	struct model before = *model;
	int64_t id = 1 + choice / 16 % LEASES;

	for (int round = 0; round < 2; round++) {
		if (choice % 16 < 3)
			do_grant(model, &again, id);
		else if (choice % 16 < 5)
			do_end(model, id);
		else
			do_attach(model, &again, choice & 0x80 ? id : 0);
		if (round)
			break;
		lease_group_undo(&model->group, 0);
		before.group = model->group;
		*model = before;
		again = *input;
	}
	*input = again;
	lease_group_publish(&model->group, model->now_ns);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	struct model *model = calloc(1, sizeof(*model));

	fuzz_must(model && !lessor_new(&model->lessor));
	pthread_mutex_init(&model->lock, NULL);
	lessor_lead(model->lessor, 0);
	lease_group_init(&model->group, model->lessor, &model->lock);
	for (unsigned i = 0; i < KEYS; i++) {
		model->key_bytes[i][0] = 'k';
		model->key_bytes[i][1] = (uint8_t)i;
	}
	while (fuzz_more(&input)) {
		unsigned choice = fuzz_byte(&input);

		if (choice % 16 < 10)
			do_twice(model, &input, choice);
		else if (choice % 16 < 13)
			do_renew(model, 1 + choice / 16 % LEASES);
		else
			model->now_ns += fuzz_byte(&input) * NS_PER_SECOND / 4;
		check(model);
	}
	lease_group_fini(&model->group);
	lessor_free(model->lessor);
	free(model);
	return 0;
}
