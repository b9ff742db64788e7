/* SPDX-License-Identifier: Apache-2.0 */
/* The readers of stored objects, and of kedge's own records in JSON and binary (see parsers.h).
 *
 * Invariants: a record that was read is unchanged after it has been written and read again, and no
 * input fails the workspace, which would stop deliveries.  Each function states the rest. */
#include "tests/fuzz/parsers.h"

#include "deploy/machine/doctor/promotion_relay.h"
#include "deploy/machine/upgrade/records.h"
#include "shim/app/runtime/control.h"
#include "shim/base/audit.h"
#include "shim/base/base64.h"
#include "shim/base/plain.h"
#include "shim/base/utf8.h"
#include "shim/pair/membership/reconfigure_internal.h"
#include "shim/pair/record.h"
#include "shim/store/wait_mark.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/loss_record.h"
#include "sync/core/ledger/recovery_record.h"
#include "sync/core/ledger/row_meta.h"
#include "sync/core/ledger/withdrawn.h"
#include "sync/core/object/document.h"
#include "sync/core/rules/api_carrier.h"
#include "sync/core/rules/hub_limit.h"
#include "sync/core/rules/internal.h"
#include "sync/fleet/edit/address_pool.h"
#include "sync/fleet/helm/helm_release.h"
#include "sync/fleet/helm/hook_log.h"
#include "sync/fleet/images/image_groups.h"
#include "sync/fleet/images/image_holder.h"
#include "sync/fleet/images/image_nodes.h"
#include "sync/fleet/objects/automatic_addresses.h"
#include "sync/fleet/objects/class_uses.h"
#include "sync/fleet/objects/member.h"
#include "sync/fleet/records/lineage.h"
#include "sync/fleet/records/placement.h"
#include "sync/fleet/records/removals.h"
#include "sync/fleet/records/revision.h"
#include "sync/fleet/records/trail.h"
#include "sync/host/held_summary.h"
#include "sync/hub/promotion_record.h"
#include "sync/hub/report_list.h"
#include "sync/twin/query/object_health.h"

/* The public function around this parser needs a running pair. */
#include "shim/app/pair/hub_promotion.c" /* NOLINT(bugprone-suspicious-include) */

#define NOW_MS 1000000
#define UPTIME_S 100

static struct rules *rules;
static struct workspace work;

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_must(!rules_builtin(&rules));
	return 0;
}

static void check_equal_and_release(json_t *first, json_t *second)
{
	fuzz_must(json_equal(first, second));
	json_decref(first);
	json_decref(second);
}

/* --- stored objects --------------------------------------------------------------------------- */

/* Go prints a whole number without a fraction, so the types of numbers are not compared. */
static json_t *load_with_reals(struct bytes text)
{
	return json_loadb((const char *)text.data, text.size,
			  JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
}

/* What is printed of JSON or CBOR means the same as what Jansson prints, and kedge can read it. */
static void check_document(struct bytes value)
{
	json_t *object = document_parse(value), *expected, *again;
	char *text = json_dumps(object, 0);

	expected = text ? load_with_reals(bytes_of_string(text)) : NULL;
	if (expected) {
		fuzz_must(document_print(object, JSON_SORT_KEYS, &work.arena, &value));
		check_equal_and_release(expected, load_with_reals(value));
		again = document_parse(value);
		fuzz_must(again);
		json_decref(again);
	}
	free(text);
	json_decref(object);
}

/* A limited hub gets no permanent token, and no object into another namespace. */
static void check_hub_limit(struct bytes key, struct bytes value, const json_t *object)
{
	const struct rules_key parts =
		rules_key_of(rules, WORKSPACE_JOIN(&work, BYTES_LITERAL("/registry/"), key));
	const struct hub_limit_kind *kind = hub_limit_find(BYTES_LITERAL("a"), &parts);

	if (hub_limit_is_enforced(value))
		fuzz_must(json_object_size(object_json_at(object, "metadata.labels")));
	if (!kind || hub_limit_check_value(kind, &parts, value, bytes_of(NULL, 0)))
		return;
	fuzz_must(slice_is(parts.namespace, object_json_text(object, "metadata.namespace")));
	fuzz_must(!object_json_is(object, "kind", "Secret") ||
		  !object_json_is(object, "type", "kubernetes.io/service-account-token"));
}

/* A line with an object key, and then the value. */
static void check_object(struct bytes value)
{
	const struct bytes key = slice_cut(&value, '\n');
	json_t *object = stored_json(value), *carried = api_carrier_content(value);
	const struct class_uses classes = class_uses_of(&work, key, value);
	struct fleet_member member;
	struct object_facts facts;

	revision_classify(&work, rules, key, value, &member);
	fuzz_must(object_facts_read(key, value, &facts));
	for (size_t i = 0; i < classes.count; i++)
		fuzz_must(classes.list[i].name[0]);
	fuzz_must(!value.size || automatic_addresses_hide(&work, value).size);
	if (api_carrier_accepts(helm_object_name(key), carried))
		fuzz_must(!object_json_is(carried, "spec.group", "apps"));
	check_hub_limit(key, value, object);
	json_decref(carried);
	json_decref(object);
}

/* A line with a Placement, and then an object for its health rules. */
static void check_placement(struct bytes text)
{
	struct placement placement;
	struct object_health health;
	json_t *object;

	placement_read(slice_cut(&text, '\n'), &placement);
	fuzz_must(!placement.object || !placement.stage_count != !placement.problem[0]);
	fuzz_must(utf8_is_valid(bytes_of_string(placement.problem)));
	object = placement.stage_count ? stored_json(text) : NULL;
	if (object) {
		fuzz_must(!placement.stages[placement.stage_count - 1].selector);
		fuzz_must(!placement.images.helper || !strpbrk(placement.images.helper, " \n"));
		health = object_health_by(&(struct health_sources){.rules = placement.health},
					  object);
		fuzz_must(utf8_is_valid(bytes_of_string(health.reason)));
	}
	json_decref(object);
	placement_fini(&placement);
}

/* The spec of a Pod, and what a site reports about the holder of its images. */
static void check_images(const json_t *json)
{
	struct holder_request request = {.placement = "shop",
					 .helper = "busybox",
					 .set = 1,
					 .limit_ranges = json_object_get(json, "limits")};
	struct holder_facts facts = {.stored = json_object_get(json, "stored"),
				     .pods = json_object_get(json, "pods"),
				     .nodes = json_object_get(json, "nodes")};
	json_t *groups = json_object(), *copies = json_object(), *holder = NULL;
	struct image_verdict verdict = {0};

	image_groups_add(&work, groups, BYTES_LITERAL("a"), json_object_get(json, "spec"), NULL);
	request.group = json_object_iter_value(json_object_iter(groups));
	if (request.group) {
		facts.wanted = holder = image_holder_build(&work, &request, copies);
		fuzz_must(image_holder_is_in("shop", 1,
					     image_holder_key(&work, "daemonsets", holder)));
		image_nodes_judge(&facts, &verdict);
		fuzz_must(utf8_is_valid(bytes_of_string(verdict.message)));
	}
	json_decref(holder);
	json_decref(copies);
	json_decref(groups);
}

static struct bytes to_base64(struct bytes bytes)
{
	char *text = workspace_array(&work, BASE64_BYTES(bytes.size), 1);

	return bytes_of(text, base64_encode(text, bytes, BASE64_STANDARD));
}

static json_t *summarize_release(const char *kind, struct bytes text)
{
	return helm_release_summarize(workspace_format(
		&work, "{\"apiVersion\":\"v1\",\"kind\":\"%s\",\"data\":{\"release\":\"%.*s\"}}",
		kind, BYTES_ARGS(text)));
}

/* A release, which may be compressed.  Both of Helm's storage drivers give the same summary. */
static void check_helm(struct bytes release)
{
	json_t *summary = summarize_release("ConfigMap", to_base64(release));
	const char *id = helm_release_hook_id(summary, BYTES_LITERAL("jobs/a/x"), "Job");
	struct bytes annotation = helm_hook_annotation(&work, HELM_INSTALL, "r", id ? id : "");

	fuzz_must(slice_find_any(annotation, "\"\\\n") == annotation.size);
	if (summary)
		check_equal_and_release(summary,
					summarize_release("Secret", to_base64(to_base64(release))));
}

/* A RangeAllocation of a site.  A move between the ends of its range changes both marks. */
static void check_pool(struct bytes value)
{
	struct address_pool pool = address_pool_of_bitmap(&work, &(struct kv){.value = value});
	char first[POOL_ADDRESS_BYTES], last[POOL_ADDRESS_BYTES];

	if (pool.size < 2)
		return;
	address_pool_at(&pool, 0, first);
	address_pool_at(&pool, pool.size - 1, last);
	fuzz_must(address_pool_has(&pool, first) && address_pool_has(&pool, last));
	if (!address_pool_is_marked(&pool, first))
		return;
	pool.bitmap.value = address_pool_move(&work, &pool, &(struct address_move){first, last});
	fuzz_must(!address_pool_is_marked(&pool, first) && address_pool_is_marked(&pool, last));
}

/* --- kedge's records -------------------------------------------------------------------------- */

static void check_receipt(struct bytes stored)
{
	struct trail trail, again;
	struct receipt receipt;

	if (!receipt_read(&work, stored, &receipt))
		return;
	trail = trail_read(&work, stored, &receipt);
	again = trail_read(&work, trail_write(&work, &trail, stored, &receipt), &receipt);
	fuzz_must(trail.count == again.count);
	for (size_t i = 0; i < trail.count; i++)
		fuzz_must(trail_has(&again, trail.steps[i].kind, trail.steps[i].hash));
}

/* The annotations of a receipt that are lists of numbers. */
static void check_numbers(struct bytes text)
{
	const struct stability stability = stability_read(&work, text);
	const struct stability again = stability_read(&work, stability_write(&work, &stability));
	const struct job_list jobs = job_list_read(&work, text);
	const struct job_list same_jobs = job_list_read(&work, job_list_write(&work, &jobs));

	fuzz_must(!stability.delivery || stability_equal(&stability, &again));
	fuzz_must(!memcmp(&jobs, &same_jobs, sizeof(jobs)));
}

static json_t *rewrite_rollout(const json_t *record)
{
	json_t *written = json_object();
	struct fleet_lineage lineage;
	struct hook_log log;

	lineage_read(record, 1000, &lineage);
	hook_log_read(record, &log);
	fuzz_must(lineage_write(&lineage, written) && hook_log_write(&log, written));
	return written;
}

static void check_rollout(const json_t *record)
{
	json_t *written = rewrite_rollout(record);

	check_equal_and_release(written, rewrite_rollout(written));
}

static json_t *rewrite_upgrade(const json_t *record, bool is_report)
{
	struct upgrade_report report;
	struct upgrade_state state;

	upgrade_report_decode(record, &report);
	upgrade_state_decode(record, &state);
	return is_report ? upgrade_report_encode(&report) : upgrade_state_encode(&state);
}

static void check_upgrade(const json_t *record)
{
	for (int is_report = 0; is_report <= 1; is_report++) {
		json_t *written = rewrite_upgrade(record, is_report);

		check_equal_and_release(written, rewrite_upgrade(written, is_report));
	}
}

/* The texts become labels of metrics. */
static void check_holds(const json_t *row)
{
	struct held_summary summary;
	const char *const texts[] = {summary.key, summary.reason, summary.why};

	held_summary_read(row, &summary);
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		fuzz_must(!plain_acts(bytes_of_string(texts[i])) && !strpbrk(texts[i], "\"\\`"));
}

static void check_held(struct bytes value)
{
	struct held_record held;

	if (held_record_decode(value, &held))
		fuzz_must(held.cause < HELD_CAUSES && !(held.with.size && held.prerequisites.size));
}

static void check_recovery(struct bytes value)
{
	struct buffer written = BUFFER_INIT(RECOVERY_RECORD_BYTES_MAX);
	struct recovery_record record, again;

	if (recovery_record_decode(value, &record))
		return;
	fuzz_must(recovery_record_encode(&record, &written));
	fuzz_must(!recovery_record_decode(buffer_bytes(&written), &again));
	fuzz_must(record.revision == again.revision && record.received == again.received);
	fuzz_must(record.groups == again.groups && record.blocks_clients == again.blocks_clients);
	fuzz_must(vector_equal(&record.own, &again.own));
	vector_fini(&record.own);
	vector_fini(&again.own);
	buffer_fini(&written);
}

static void check_intact(struct bytes value)
{
	struct buffer written = BUFFER_INIT(RECOVERY_RECORD_BYTES_MAX);
	struct intact_key key, again;

	if (intact_key_decode(value, &key))
		return;
	fuzz_must(intact_key_encode(&key, &written));
	fuzz_must(!intact_key_decode(buffer_bytes(&written), &again));
	fuzz_must(key.revision == again.revision && key.object == again.object);
	fuzz_must(vector_equal(&key.seen, &again.seen));
	vector_fini(&key.seen);
	vector_fini(&again.seen);
	buffer_fini(&written);
}

static void check_loss(struct bytes value)
{
	struct buffer written = BUFFER_INIT(LOSS_RECORD_BYTES_MAX);
	struct loss_record record, again;

	if (loss_record_decode(value, &record))
		return;
	fuzz_must(loss_record_encode(&record, &written));
	fuzz_must(!loss_record_decode(buffer_bytes(&written), &again));
	fuzz_must(record.groups == again.groups && record.needs_peer == again.needs_peer);
	fuzz_must(record.acked == again.acked);
	fuzz_must(vector_equal(&record.lost, &again.lost));
	fuzz_must(vector_equal(&record.present, &again.present));
	fuzz_must(vector_equal(&record.doubted, &again.doubted));
	loss_record_fini(&record);
	loss_record_fini(&again);
	buffer_fini(&written);
}

static void check_audit(struct bytes value)
{
	struct buffer written = BUFFER_INIT(value.size + 64);
	struct audit_entry entry = {0}, again = {0};

	if (!audit_decode(value, &entry))
		return;
	fuzz_must(audit_encode(&entry, &written) && audit_decode(buffer_bytes(&written), &again));
	fuzz_must(!strcmp(entry.user, again.user) && bytes_equal(entry.object, again.object));
	buffer_fini(&written);
}

static void check_pair_settings(struct bytes value)
{
	struct settings_message message;

	if (!settings_decode(value, &message))
		return;
	fuzz_must(message.policy <= POLICY_AVAILABLE &&
		  message.proposal.policy <= POLICY_AVAILABLE);
	fuzz_must(memchr(message.witness.address, 0, sizeof(message.witness.address)));
}

/* The file pair/state with its history, which is also the payload of a pair's token. */
static void check_member(struct bytes value)
{
	struct buffer first = BUFFER_INIT(MIB), second = first;
	struct member_record member;
	uint32_t version;

	if (member_record_decode(value, &member, &version))
		return;
	fuzz_must(member.index <= 1 && !member_record_encode(&member, &first));
	fuzz_must(!member_record_decode(buffer_bytes(&first), &member, &version));
	fuzz_must(!member_record_encode(&member, &second));
	fuzz_must(bytes_equal(buffer_bytes(&first), buffer_bytes(&second)));
	buffer_fini(&first);
	buffer_fini(&second);
}

/* The quick test that lets compaction drop a row agrees with the decoder. */
static void check_row_meta(struct bytes value)
{
	const bool is_spent = row_meta_is_spent(value);
	struct row_meta meta;

	if (value.size && !row_meta_decode(value, &work.arena, &meta))
		fuzz_must(is_spent == (!meta.state.size && !meta.claims.size && !meta.overlaid));
}

/* An owner lies within the record. */
static void check_withdrawn(struct bytes value)
{
	struct wire wire = wire_of(value);
	struct protection taken;

	while (withdrawn_take(&wire, &taken))
		fuzz_must(taken.owner.uid.data + taken.owner.uid.size <= value.data + value.size);
}

static void check_wait_mark(struct bytes value)
{
	const struct wait_mark mark = wait_mark_decode(value);
	uint8_t room[WAIT_MARK_BYTES];

	if (mark.causes)
		fuzz_must(!memcmp(wait_mark_encode(mark, room).data, value.data, sizeof(room)));
}

static void check_revision(struct bytes value)
{
	struct fleet_revision *revision = revision_decode(value), *again;

	if (!revision)
		return;
	again = revision_decode(revision_encode(&work, revision));
	fuzz_must(again && !strcmp(revision->name, again->name));
	fuzz_must(revision->content == again->content);
	for (size_t i = 0; i < revision->count; i++)
		fuzz_must(revision_find(again, revision->objects[i].key));
	free(revision);
	free(again);
}

/* Whatever the record says, release 10 deletes an object on the terms that were noted for it,
 * and does not change those of another object. */
static void check_removal(json_t *record, bool is_approved, bool orphans)
{
	struct bytes key = BYTES_LITERAL("statefulsets/a/b"), other = BYTES_LITERAL("pods/a/c");
	const struct removals release = {&revision_empty, &revision_empty, &key, 1, .sequence = 10};
	const struct removal_terms before = removals_terms(record, key, 9, 10);
	const struct removal_terms other_before = removals_terms(record, other, 0, 10);
	struct removal_terms terms;

	fuzz_must(!orphans || removals_note_orphaning(record, key));
	fuzz_must(removals_note_release(record, &release, is_approved));
	terms = removals_terms(record, key, 9, 10);
	fuzz_must(terms.is_approved == (is_approved || before.is_approved));
	fuzz_must(terms.orphans || !(orphans || (before.orphans && !is_approved)));
	fuzz_must(!is_approved || !removals_terms(record, key, 10, 11).is_approved);
	terms = removals_terms(record, other, 0, 10);
	fuzz_must(terms.is_approved == other_before.is_approved);
	fuzz_must(terms.orphans == other_before.orphans);
	json_decref(record);
}

static void check_removals(const json_t *record)
{
	for (int i = 0; i < 4 && json_is_object(record); i++)
		check_removal(json_deep_copy(record), i & 1, i & 2);
}

/* --- the promotion from the hub --------------------------------------------------------------- */

static struct promotion_call relayed; /* as the server has parsed it */

WRAP(control_request, int, const char *path, const char *const *words, int word_count,
     control_receive_fn *receive, void *context)
{
	(void)path, (void)receive, (void)context;
	return !parse(words[word_count - 1], &relayed);
}

/* A hub's answer to a report.  The server gets the exact IDs, and a deadline within an hour. */
static void check_relay(const json_t *answer)
{
	json_t *recorded = json_pack("{si}", "uptime-s", UPTIME_S);

	relayed = (struct promotion_call){0};
	promotion_relay(recorded, answer);
	json_decref(recorded);
	if (!relayed.state[0])
		return;
	fuzz_must(strlen(relayed.state) == 16 && strlen(relayed.outcome.id) == 16);
	fuzz_must(object_json_is(answer, "promotion.id", relayed.outcome.id));
	fuzz_must(object_json_is(answer, "promotion.state", relayed.state));
	fuzz_must(relayed.deadline_s >= UPTIME_S && relayed.deadline_s <= UPTIME_S + 3600);
}

/* Only an open request is delivered, in time, to the machine and state for which it was made. */
static void check_delivery(const struct promotion_edit *edit, const json_t *report)
{
	const json_t *request = json_object_get(edit->record, "promotion");
	const bool was_open = object_json_is(request, "phase", "pending") ||
			      object_json_is(request, "phase", "delivered");
	const char *machine = object_json_text(report, "machine-id");
	const char *state = object_json_text(report, "waiting.state");
	json_t *answer = json_object();

	promotion_record_receive(edit, report, answer);
	if (json_object_size(answer)) {
		fuzz_must(was_open && object_json_is(request, "phase", "delivered"));
		fuzz_must(object_json_integer(request, "expires-ms") > NOW_MS);
		fuzz_must(object_json_is(request, "machine-id", machine));
		fuzz_must(object_json_is(request, "state", state));
		fuzz_must(object_json_is(report, "waiting.verdict", "granted"));
		check_relay(answer);
	}
	json_decref(answer);
}

/* A line with the hub's stored record of a site, and then a report.  No record keeps the hub from
 * noting a member's epoch, or keeps a request open after it was canceled. */
static void check_promotion(struct bytes text)
{
	const struct promotion_order order = {"0123456789abcdef", "user", 60000};
	const struct bytes line = slice_cut(&text, '\n');
	json_t *record = json_loadb((const char *)line.data, line.size, 0, NULL);
	json_t *machines = report_list_restore(json_object_get(record, "machines"));
	json_t *report = report_list_decode(text, 1, NOW_MS);
	const struct promotion_edit edit = {record, NOW_MS, .changes = json_array()};
	char problem[PROBLEM_BYTES] = "";

	if (!json_object_set_new(record, "machines", machines) && report) {
		fuzz_must(report_list_add(machines, report));
		check_delivery(&edit, report);
		if (object_json_is(report, "promotion.member", "first") &&
		    promotion_is_id(object_json_text(report, "promotion.pair")))
			fuzz_must(object_json_integer(record, "pair-epochs.first.epoch") ==
				  object_json_integer(report, "promotion.epoch"));
		promotion_record_cancel(&edit);
		fuzz_must(!promotion_record_cancel(&edit));
		fuzz_must(promotion_record_request(&edit, &order, problem) || problem[0]);
		check_delivery(&edit, report);
	}
	json_decref(edit.changes);
	json_decref(report);
	json_decref(record);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct fuzz_parser parsers[] = {
		{"document", .of_bytes = check_document},
		{"object", .of_bytes = check_object},
		{"placement", .of_bytes = check_placement},
		{"images", .of_json = check_images},
		{"helm", .of_bytes = check_helm},
		{"pool", .of_bytes = check_pool},
		{"receipt", .of_bytes = check_receipt},
		{"numbers", .of_bytes = check_numbers},
		{"rollout", .of_json = check_rollout},
		{"upgrade", .of_json = check_upgrade},
		{"holds", .of_json = check_holds},
		{"held", .of_bytes = check_held},
		{"recovery", .of_bytes = check_recovery},
		{"intact", .of_bytes = check_intact},
		{"audit", .of_bytes = check_audit},
		{"settings", .of_bytes = check_pair_settings},
		{"member", .of_bytes = check_member},
		{"row", .of_bytes = check_row_meta},
		{"withdrawn", .of_bytes = check_withdrawn},
		{"wait", .of_bytes = check_wait_mark},
		{"revision", .of_bytes = check_revision},
		{"removals", .of_json = check_removals},
		{"relay", .of_json = check_relay},
		{"promotion", .of_bytes = check_promotion},
		{"loss", .of_bytes = check_loss},
		{0},
	};

	workspace_init(&work);
	fuzz_parsers_run(parsers, bytes_of(data, size));
	fuzz_must(!work.failed);
	workspace_fini(&work);
	return 0;
}
