/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/shadow.h"

#include "shim/base/list.h"
#include "shim/store/sync.h"

#include <stdio.h>
#include <stdlib.h>

static void must(bool holds, const char *what, int64_t where)
{
	if (holds)
		return;
	fprintf(stderr, "shadow: %s (%lld)\n", what, (long long)where);
	abort();
}

/* --- repeating -------------------------------------------------------------------------------- */

static void on_done(struct op *op)
{
	*(bool *)op->owner = true;
}

/* A group of which the first rows are there before the rest is. */
struct in_parts {
	struct store_group group;
	const struct store_group *whole;
};

static enum err go_on(const struct store_group *group)
{
	struct in_parts *parts = container_of(group, struct in_parts, group);

	parts->group = *parts->whole;
	return ERR_OK;
}

static void on_rows(void *context, const struct store_group *group)
{
	struct shadow *shadow = context;

	must(!group->lease_count, "is told of leases before they are there", group->head);
	shadow->beginnings += !group->told;
}

static enum err repeat(void *context, const struct store_group *group)
{
	struct shadow *shadow = context;
	struct in_parts parts = {
		.group = {.before = group->before,
			  .row_count = group->told,
			  .row = group->row,
			  .rows = group->rows,
			  .go_on = go_on},
		.whole = group,
	};
	bool is_done = false;
	struct op op = {.kind = OP_REPLAY,
			.owner = &is_done,
			.in.replay = &parts.group,
			.on_done = on_done};

	must(!store_submit(shadow->rig.store, &op), "takes no group", group->head);
	must(!store_turn(shadow->rig.store) && is_done, "stopped", group->head);
	must(!op.err, err_text(op.err), group->head);
	must(op.revision == group->head, "has another head", op.revision);
	shadow->groups++;
	return ERR_OK;
}

struct store_consent shadow_consent(struct shadow *shadow)
{
	return (struct store_consent){
		.before_commit = repeat, .context = shadow, .on_rows = on_rows, .rows_min = 1};
}

void shadow_open(struct shadow *shadow)
{
	char problem[STORE_PROBLEM_BYTES];

	*shadow = (struct shadow){0};
	rig_open(&shadow->rig);
	rig_down(&shadow->rig);
	must(!store_open(&shadow->rig.config, &shadow->rig.store, problem), problem, 0);
	must(!store_reader_new(shadow->rig.store, &shadow->rig.reader), "no reader", 0);
}

void shadow_close(struct shadow *shadow)
{
	rig_close(&shadow->rig);
}

/* --- comparing -------------------------------------------------------------------------------- */

/* A text of all that is compared, in the order of its reading. */
struct account {
	char *text;
	size_t size;
	FILE *out;
};

static void write_bytes(FILE *out, struct bytes bytes)
{
	fprintf(out, " %zu:", bytes.size);
	if (bytes.size)
		fwrite(bytes.data, 1, bytes.size, out);
}

static enum err write_row(void *context, const struct log_row *row)
{
	FILE *out = context;

	fprintf(out, "row %lld.%lld %lld %lld %lld %d%d%d", (long long)row->revision,
		(long long)row->sub, (long long)row->create_revision, (long long)row->version,
		(long long)row->lease, row->tombstone, row->invisible, row->merged);
	write_bytes(out, row->key);
	write_bytes(out, row->value);
	write_bytes(out, row->meta);
	fputc('\n', out);
	return ERR_OK;
}

static bool write_state(void *context, struct bytes name, struct bytes value)
{
	fputs("record", context);
	write_bytes(context, name);
	write_bytes(context, value);
	fputc('\n', context);
	return true;
}

static int id_order(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x > y) - (x < y);
}

static void write_leases(FILE *out, struct store *store)
{
	struct arena arena;
	struct lease_info info;
	int64_t *ids;
	size_t count;

	arena_init(&arena, SIZE_MAX);
	must(!store_lease_list(store, &arena, &ids, &count), "no leases", 0);
	if (count)
		qsort(ids, count, sizeof(*ids), id_order);
	for (size_t i = 0; i < count; i++) {
		must(!store_lease_info(store, ids[i], true, &arena, &info), "no lease", ids[i]);
		fprintf(out, "lease %lld %lld %zu\n", (long long)ids[i],
			(long long)info.granted_seconds, info.key_count);
	}
	arena_fini(&arena);
}

/* false: rows from there on were swept meanwhile. */
static bool account_of(struct store *store, struct store_reader *reader, int64_t from,
		       struct account *ret_account)
{
	struct log_op op = {.from = from, .to = INT64_MAX, .rows_max = 1000, .bytes_max = SIZE_MAX};
	struct account account = {0};
	struct store_hash hash;
	enum err e = ERR_OK;

	account.out = open_memstream(&account.text, &account.size);
	must(account.out, "no memory", 0);
	while (op.from < store_head(store) && !e)
		e = store_log(reader, &op, write_row, account.out, &op.from);
	must(!e || e == ERR_COMPACTED, "no log", op.from);
	must(!store_state_scan(reader, bytes_of(NULL, 0), bytes_of(NULL, 0), write_state,
			       account.out),
	     "no records", 0);
	write_leases(account.out, store);
	must(!store_hash_kv(reader, 0, &hash), "no hash", 0);
	fprintf(account.out, "head %lld, compacted %lld, alarms %u, hash %u\n",
		(long long)store_head(store), (long long)store_compacted(store),
		store_alarms(store), hash.hash);
	fclose(account.out);
	*ret_account = account;
	return !e;
}

static size_t first_difference(const struct account *a, const struct account *b)
{
	size_t i = 0;

	while (i < a->size && i < b->size && a->text[i] == b->text[i])
		i++;
	while (i && a->text[i - 1] != '\n')
		i--;
	return i;
}

void stores_compare(struct store *a, struct store_reader *a_reader, struct store *b,
		    struct store_reader *b_reader)
{
	struct account first = {0}, second = {0};
	int64_t from;
	bool is_whole;
	size_t at;

	do {
		free(first.text);
		free(second.text);
		from = store_swept(a) > store_swept(b) ? store_swept(a) : store_swept(b);
		is_whole = account_of(a, a_reader, from, &first);
		is_whole &= account_of(b, b_reader, from, &second);
	} while (!is_whole);
	at = first_difference(&first, &second);
	if (at < first.size || at < second.size) {
		fprintf(stderr, "store: %.200s\nother: %.200s\n", first.text + at,
			second.text + at);
		must(false, "two stores differ from revision", from);
	}
	free(first.text);
	free(second.text);
}

void shadow_compare(struct shadow *shadow, struct store *store, struct store_reader *reader)
{
	stores_compare(store, reader, shadow->rig.store, shadow->rig.reader);
}
