/* SPDX-License-Identifier: Apache-2.0 */
/* The parsers that need a store or its files: transfers between the members of a pair, the WAL
 * index, and state records (see parsers.h).  Each function states its invariants. */
#include "tests/fuzz/parsers.h"

#include "api/proto/pair_lineage.pb-c.h"
#include "shim/app/pair/sync_position.h"
#include "shim/base/limits.h"
#include "shim/pair/divergence/change_record.h"
#include "shim/pair/divergence/divergence_stage.h"
#include "shim/pair/repair/donor.h"
#include "shim/store/client_wait.h"
#include "shim/store/db/wal_index.h"
#include "shim/store/db/wal_scan.h"
#include "shim/store/merge_span.h"

/* The internal headers of the pair and of the engine both declare this name. */
#define PHASE_RUNNING ENGINE_PHASE_RUNNING
#include "sync/core/engine/decision/site_holds.h"
#include "sync/core/engine/incarnation/proofs.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/recovery/encrypted_guard.h"
#include "sync/core/engine/resync/stage.h"
#include "sync/core/ledger/breaker.h"
#include "sync/core/ledger/divergence_write.h"
#include "sync/core/ledger/former_owners.h"
#include "sync/core/ledger/reveal_record.h"
#include "tests/fuzz/damage.h"
#include "tests/lib/store_rig.h"

#include <openssl/crypto.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define SESSION 1
#define BATCHES_MAX 4
#define FRAMES 4
#define FRAME_BYTES (FRAME_HEADER_BYTES + (size_t)DB_PAGE_BYTES)
#define NOW_MS 1000000
#define SECRET "/registry/secrets/a/b"
#define OWNER_BYTES ((size_t)8)
#define OWNERS_BYTES_MAX (FORMER_OWNERS_MAX * OWNER_BYTES)
#define OWN_ENTRY "journal/own"

static const struct space whole_store;
static struct rules *rules;
static struct rig rig; /* Each input replaces the record that it reads. */
static struct engine engine;

static const char *in_rig(const char *name)
{
	static char path[2 * FUZZ_PATH_BYTES];

	snprintf(path, sizeof(path), "%s/%s", rig.dir, name);
	return path;
}

static void close_rig(void)
{
	rig_close(&rig);
}

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_must(!rules_builtin(&rules));
	rig_open(&rig);
	/* The exit handler of OpenSSL must run after the writer thread has freed its state. */
	fuzz_must(OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CRYPTO_STRINGS, NULL));
	atexit(close_rig);
	rig_put(&rig, SECRET, "k8s:enc:");
	fuzz_must(!mkdir(in_rig("kedge.db.corrupt-1"), 0700));
	fuzz_file_write(in_rig("kedge.db.corrupt-1/kedge.db"), BYTES_LITERAL("for the peer"));
	engine.reader = (struct space_reader){.space = &whole_store, .store = rig.reader};
	return 0;
}

static enum err commit(struct rig *to, enum err (*fn)(struct apply *, void *), void *context)
{
	return rig_do(to,
		      &(struct op){.kind = OP_APPLY, .in.apply = {.fn = fn, .context = context}});
}

struct named_value {
	struct record_name name;
	struct bytes value;
};

static enum err write_record(struct apply *apply, void *context)
{
	const struct named_value *record = context;

	return space_set_state(&(struct space_apply){&whole_store, apply}, record->name,
			       record->value);
}

static void set_record(struct rig *to, struct record_name name, struct bytes value)
{
	fuzz_must(!commit(to, write_record, &(struct named_value){name, value}));
}

/* Messages have "@@" between them, so that a mutation can change the size of one. */
static struct bytes cut_message(struct bytes *input)
{
	const uint8_t *end = memmem(input->data, input->size, "@@", 2);
	const struct bytes message =
		bytes_of(input->data, end ? (size_t)(end - input->data) : input->size);

	*input = bytes_of(input->data + message.size, input->size - message.size);
	(void)slice_skip(input, "@@");
	return message;
}

/* --- PairDonor -------------------------------------------------------------------------------- */

static struct donor_link donor;

WRAP(loop_offload, enum err, struct loop *loop, struct loop_job *job)
{
	(void)loop, (void)job;
	return ERR_OK;
}

/* A machine that is not the accepted peer gets no data. */
WRAP(transport_send, enum err, struct transport *transport, uint64_t session,
     enum transport_channel channel, struct bytes message)
{
	Kedge__Lineage__PairDonor *sent =
		kedge__lineage__pair_donor__unpack(NULL, message.size, message.data);

	(void)transport;
	fuzz_must(sent && session == SESSION && channel == TRANSPORT_DONOR);
	fuzz_must(!sent->data.len || donor.core->election.other.number);
	kedge__lineage__pair_donor__free_unpacked(sent, NULL);
	return ERR_OK;
}

static void run_job(struct donor_transfer *transfer)
{
	if (!transfer->is_busy)
		return;
	transfer->job.work(&transfer->job);
	transfer->job.done(&transfer->job);
}

static void check_file(const char *name, struct bytes expected)
{
	const struct bytes found = fuzz_file_read(in_rig(name));

	fuzz_must(bytes_equal(found, expected));
	free((void *)found.data);
}

/* A "+" if the peer is accepted, and then messages.  An empty one lets the jobs finish.
 * A complete transfer leaves exactly the announced files, and any other leaves none. */
static void check_donor(struct bytes input)
{
	struct pair_core core = {.data_dir = rig.dir};
	struct buffer received = BUFFER_INIT(MIB);
	size_t split = 0;

	core.election.other.number = slice_skip(&input, "+");
	donor = (struct donor_link){.source = DONOR_SET_ASIDE, .in.session = SESSION};
	donor_init(&donor, &core);
	while (input.size) {
		struct buffer message = BUFFER_INIT(MIB);
		const bool was_busy = donor.in.is_busy;

		fuzz_must(buffer_append(&message, cut_message(&input)));
		if (message.size) {
			donor_receive(&donor, SESSION, &message);
		} else {
			run_job(&donor.in);
			run_job(&donor.out);
		}
		if (!was_busy && donor.in.is_busy) {
			split = (size_t)donor.in.file.database_bytes;
			fuzz_must(buffer_append(&received, buffer_bytes(&donor.in.data)));
		}
		buffer_fini(&message);
	}
	donor_end_session(&donor);
	run_job(&donor.in);
	run_job(&donor.out);
	fuzz_must(!donor.in.file.is_open && !donor.out.file.is_open);
	fuzz_must(donor.is_complete == !access(in_rig(REPAIR_DONOR), F_OK));
	if (donor.is_complete) {
		const uint8_t *data = buffer_bytes(&received).data;

		fuzz_must(split <= received.size);
		check_file(REPAIR_DONOR, bytes_of(data, split));
		check_file(REPAIR_DONOR "-wal", bytes_of(data + split, received.size - split));
	}
	donor_file_remove(rig.dir);
	buffer_fini(&received);
}

/* --- PairMergeBatch --------------------------------------------------------------------------- */

struct merge_scene {
	struct rig rig;
	struct pair_core core;
	Kedge__Stream__PairMergeBatch *batch;
	bool has_more;
};

/* A follower would refuse a row without a key. */
static enum err merge_key(void *context, struct apply *apply, const struct pair_change *change)
{
	const struct divergence_write_change taken = {
		.key = change->key,
		.before = {.present = change->was, .value = change->before},
		.there = {.present = change->is, .value = change->after},
		.lease = change->lease,
	};

	fuzz_must(change->key.size);
	return divergence_write_merge(&(struct divergence_write){.rules = context}, apply, &taken);
}

static enum err stage_batch(struct apply *apply, void *context)
{
	struct merge_scene *scene = context;
	struct received_batch received = {
		.core = &scene->core, .batch = scene->batch, .diverged_from = 3};

	return divergence_stage_add(apply, &received, &scene->has_more);
}

static enum err reveal_batches(struct apply *apply, void *context)
{
	struct merge_scene *scene = context;

	return divergence_stage_reveal(apply, &scene->core, &scene->has_more);
}

static void open_scene(struct merge_scene *scene)
{
	struct op leased = {.kind = OP_PUT, .in.put = {.key = BYTES_LITERAL("b"), .lease = 7}};

	rig_open(&scene->rig);
	scene->core.store = scene->rig.store;
	rig_put(&scene->rig, "a", "1");
	fuzz_must(!rig_grant(&scene->rig, 7, 100) && !rig_do(&scene->rig, &leased));
	set_record(&scene->rig, record_named(OWN_ENTRY), BYTES_LITERAL("own"));
}

static struct range_result read_keys(struct rig *from)
{
	const struct range_op all = {.key = bytes_of("", 1), .end = bytes_of("", 1)};
	struct range_result result;

	fuzz_must(!store_range(from->reader, &all, &from->arena, &result));
	result.revision = 0;
	return result;
}

/* Clients see no change before a reveal has succeeded, and that leaves nothing staged. */
static void merge_batch(struct merge_scene *scene)
{
	struct range_result before = read_keys(&scene->rig), after;
	enum err e = commit(&scene->rig, stage_batch, scene);
	int64_t staged_bytes;

	if (!e && scene->has_more)
		e = commit(&scene->rig, stage_batch, scene);
	/* The receiver adds to the head of a staged batch to find the target of its jump. */
	fuzz_must(e || (!scene->has_more && scene->batch->head <= REV_MAIN_MAX));
	(void)sync_position_is_reached(scene->rig.reader, bytes_in(scene->batch->sync_position),
				       &(bool){0});
	if (!e && scene->batch->head && !commit(&scene->rig, reveal_batches, scene)) {
		fuzz_must(!divergence_stage_bytes(scene->rig.reader, &staged_bytes));
		fuzz_must(!staged_bytes);
		return;
	}
	after = read_keys(&scene->rig);
	fuzz_must(rig_range_equal(&before, &after));
}

/* Batches for a new store.  One that is marked as an answer becomes the records of an earlier
 * merge.  In the end the store restarts, serves clients, and still has its own journal entry. */
static void check_merge(struct bytes input)
{
	struct merge_scene scene = {.core.hooks = {.merge = merge_key, .context = rules}};
	struct bytes entry = {0};

	for (int i = 0; i < BATCHES_MAX && input.size; i++) {
		const struct bytes message = cut_message(&input);

		scene.batch =
			kedge__stream__pair_merge_batch__unpack(NULL, message.size, message.data);
		if (!scene.batch)
			break;
		if (!i)
			open_scene(&scene);
		if (scene.batch->is_answer) {
			set_record(&scene.rig, record_named("pair/told"), message);
			set_record(&scene.rig, record_named("pair/terms"),
				   bytes_in(scene.batch->terms));
		} else {
			merge_batch(&scene);
		}
		kedge__stream__pair_merge_batch__free_unpacked(scene.batch, NULL);
	}
	if (!scene.rig.store)
		return;
	rig_put(&scene.rig, "a", "2");
	rig_reopen(&scene.rig);
	fuzz_must(!client_wait_is_on(scene.rig.store));
	fuzz_must(!store_state_get(scene.rig.reader, BYTES_LITERAL(OWN_ENTRY), &scene.rig.arena,
				   &(bool){0}, &entry));
	fuzz_must(slice_is(entry, "own"));
	rig_close(&scene.rig);
}

/* --- the WAL index ---------------------------------------------------------------------------- */

/* Every second frame is a commit. */
static void write_wal(struct fuzz_input damage)
{
	uint8_t data[WAL_HEADER_BYTES + FRAMES * FRAME_BYTES + DAMAGE_GROWTH] =
		"\x37\x7f\x06\x82\0\x2d\xe2\x18\0\0\0\0\0\0\0\0saltsalt";
	struct damage_file wal = {data, sizeof(data) - DAMAGE_GROWTH};

	data[10] = DB_PAGE_BYTES >> 8;
	for (uint8_t i = 0; i < FRAMES; i++) {
		data[WAL_HEADER_BYTES + i * FRAME_BYTES + 3] = i + 1;
		data[WAL_HEADER_BYTES + i * FRAME_BYTES + 7] = i % 2 * FRAMES;
	}
	damage_mend_wal(&wal);
	for (int i = 0; i < FRAMES && fuzz_more(&damage); i++)
		damage_bytes(&damage, &wal);
	fuzz_file_write(in_rig("other-wal"), bytes_of(data, wal.size));
}

/* An index, whose checksum is corrected after a "+", and damage to the WAL.  No index hides a
 * commit of an intact WAL, and the loss of frames that it counts is reported. */
static void check_wal_index(struct bytes input)
{
	const bool is_forged = slice_skip(&input, "+");
	const struct bytes given = cut_message(&input);
	char db_path[2 * FUZZ_PATH_BYTES];
	uint32_t words[32] = {0};
	const size_t size = MIN(given.size, sizeof(words));
	struct wal_index index;
	struct wal_scan scan;

	memcpy(words, given.data, size);
	for (int i = 0; is_forged && i < 10; i += 2) {
		words[10] += words[i] + words[11];
		words[11] += words[i + 1] + words[10];
	}
	fuzz_file_write(in_rig("other-shm"), bytes_of(words, size));
	write_wal(fuzz_input_of(input.data, input.size));
	snprintf(db_path, sizeof(db_path), "%s", in_rig("other"));
	index = wal_index_read(db_path);
	fuzz_must(index.checkpointed <= index.frames);
	fuzz_must(!wal_scan_open(&scan, in_rig("other-wal"), db_path));
	fuzz_must(scan.recovered <= scan.committed && scan.committed <= scan.count);
	fuzz_must(input.size || scan.recovered == FRAMES);
	fuzz_must(!scan.is_checkpointed || index.checkpointed >= scan.committed);
	if (scan.valid && !memcmp(index.salt, "saltsalt", WAL_SALT_BYTES))
		fuzz_must(scan.has_lost_tail || index.frames <= scan.committed);
	wal_scan_close(&scan);
}

/* --- state records ---------------------------------------------------------------------------- */

static enum err put_reveal(struct apply *apply, void *record)
{
	return reveal_record_put(&(struct space_apply){&whole_store, apply}, record);
}

static void check_reveal(struct bytes value)
{
	struct reveal_record record = {0}, again = {0};
	bool found;

	set_record(&rig, record_reveal(), value);
	if (!reveal_record_load(&record, &engine.reader, &found)) {
		fuzz_must(record.group < GROUPS && !commit(&rig, put_reveal, &record));
		fuzz_must(!reveal_record_load(&again, &engine.reader, &found));
		fuzz_must(record.cursor == again.cursor && record.rolls_back == again.rolls_back);
		fuzz_must(!strcmp(record.namespaces, again.namespaces));
		fuzz_must(vector_equal(&record.vector, &again.vector));
	}
	reveal_record_fini(&record);
	reveal_record_fini(&again);
}

/* A record that cannot be used is reported as damage, and not as the fault of a peer. */
static void check_staged(struct bytes value)
{
	const struct stage stage = {.engine = &engine};
	struct staged_key staged;
	enum err e;

	set_record(&rig, stage_record(&stage, BYTES_LITERAL("a")), value);
	e = stage_get(&stage, BYTES_LITERAL("a"), &rig.arena, &staged);
	fuzz_must(e ? e == ERR_DAMAGED : staged.entry.key.size && staged.fetched_ms >= 0);
}

/* The hub can send every decision that it has loaded. */
static void check_site_holds(struct bytes value)
{
	engine.config.ledger = (struct ledger_config){.is_hub = true, .twin = BYTES_LITERAL("a")};
	engine.config.host.hub_decided = (__typeof__(engine.config.host.hub_decided))abort;
	set_record(&rig, record_named("site-holds"), value);
	if (!site_holds_load(&engine)) {
		const struct site_holds_view *view = site_holds_view(&engine);

		fuzz_must(held_report_is_sound(&view->report));
		fuzz_must(view->decision_count <= SITE_DECISIONS_MAX);
		for (size_t i = 0; i < view->decision_count; i++)
			fuzz_must(held_decision_is_sound(&view->decisions[i]));
	}
	site_holds_free(&engine);
}

/* No record stops sync, allows more deletes, or begins a period in the future. */
static void check_breaker(struct bytes value)
{
	struct breaker breaker = {0};

	set_record(&rig, record_named("breaker"), value);
	fuzz_must(!breaker_load(&breaker, &engine.reader, NOW_MS, NOW_MS));
	for (size_t i = 0; i < breaker.count; i++)
		fuzz_must(breaker.folders[i].deletes >= 0 && breaker.folders[i].begin_ms <= NOW_MS);
	breaker_fini(&breaker);
}

static enum err protect_secret(struct apply *apply, void *context)
{
	(void)context;
	if (!encrypted_guard_add(apply, apply_revision(apply)))
		fuzz_must(!encrypted_guard_settle(apply, 0));
	fuzz_must(encrypted_guard_check(apply, BYTES_LITERAL(SECRET)));
	return ERR_OK;
}

/* Whatever the record said before a loss, an encrypted object cannot be deleted after it. */
static void check_encrypted(struct bytes value)
{
	set_record(&rig, record_named("kept-encrypted"), value);
	fuzz_must(!commit(&rig, protect_secret, NULL));
}

/* A span never moves a cursor back. */
static void check_span(struct bytes value)
{
	int64_t end;

	set_record(&rig, record_named("merge-span"), value);
	fuzz_must(!merge_span_end(rig.reader, 5, &end) && end >= 5);
}

static void check_proofs(struct bytes value)
{
	struct wire wire = wire_of(value);
	struct chain_point proof;

	while (proofs_next(&wire, &proof))
		fuzz_must(proof.revision >= 0 && proof.revision <= REV_MAIN_MAX);
}

#define OWNED(references) \
	((struct shown){.present = true, \
			.value = BYTES_LITERAL("{\"kind\":\"A\",\"apiVersion\":\"v1\"," \
					       "\"metadata\":{\"uid\":\"u\"" references "}}")})

static enum err lose_owner(struct apply *store, void *context)
{
	static const struct stamper stamper;
	const struct bytes *before = context;
	struct space_apply apply = {&whole_store, store};
	bool was_known, is_known, found;
	struct bytes after;
	size_t dropped;
	enum err e = former_owners_has(&apply, BYTES_LITERAL("o"), &was_known);

	fuzz_must(e == former_owners_note(&stamper, &apply,
					  OWNED(",\"ownerReferences\":[{\"uid\":\"o\"}]"),
					  OWNED(""), &rig.arena));
	fuzz_must(!space_get_state(&apply, record_named("former-owners"), &found, &after));
	if (before->size % OWNER_BYTES || before->size > OWNERS_BYTES_MAX) {
		fuzz_must(e == ERR_DAMAGED && bytes_equal(*before, after));
		return ERR_OK;
	}
	dropped = !was_known && before->size == OWNERS_BYTES_MAX ? OWNER_BYTES : 0;
	fuzz_must(!e && after.size == before->size + (was_known ? 0 : OWNER_BYTES) - dropped);
	for (size_t at = dropped; at < before->size; at += OWNER_BYTES)
		fuzz_must(memmem(after.data, after.size, before->data + at, OWNER_BYTES));
	fuzz_must(!former_owners_has(&apply, BYTES_LITERAL("o"), &is_known) && is_known);
	return ERR_OK;
}

/* The former owners.  After a "+", zeros are appended for all but two entries of a full list.
 * A new owner is remembered, and displaces only the oldest entry of a full list. */
static void check_owners(struct bytes input)
{
	const size_t padding = slice_skip(&input, "+") ? OWNERS_BYTES_MAX - 2 * OWNER_BYTES : 0;
	uint8_t *list = arena_calloc(&rig.arena, input.size + padding + 1, 1);
	struct bytes value = bytes_of(list, input.size + padding);

	fuzz_must(list);
	memcpy(list, input.data, input.size);
	set_record(&rig, record_named("former-owners"), value);
	fuzz_must(!commit(&rig, lose_owner, &value));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct fuzz_parser parsers[] = {
		{"donor", .of_bytes = check_donor},	{"merge", .of_bytes = check_merge},
		{"shm", .of_bytes = check_wal_index},	{"reveal", .of_bytes = check_reveal},
		{"staged", .of_bytes = check_staged},	{"holds", .of_bytes = check_site_holds},
		{"breaker", .of_bytes = check_breaker}, {"encrypted", .of_bytes = check_encrypted},
		{"span", .of_bytes = check_span},	{"proofs", .of_bytes = check_proofs},
		{"owners", .of_bytes = check_owners},	{0},
	};

	fuzz_parsers_run(parsers, bytes_of(data, size));
	rig_forget(&rig);
	return 0;
}
