/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_claims.c - a database in which release 0.5.0 has left a full resync unfinished. */
#include "sync/core/engine/apply/merge_job.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/peer/twin_state.h"
#include "sync/core/engine/resync/asking.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define KEY(name) "/registry/example.com/widgets/default/" name
#define WIDGET(text)                                                                               \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"uid\":\"u\"},"     \
	"\"spec\":\"" text "\"}\n"

enum { SITE, TWIN };

static struct engine_rig rig;
static struct rig_site *const site = &rig.sites[SITE], *const twin = &rig.sites[TWIN];
static const uint64_t claim_id = 2;

/* --- what release 0.5.0 wrote ----------------------------------------------------------------- */

static enum err prepare_page(struct job *base)
{
	struct merge_job *job = container_of(base, struct merge_job, job);

	job->record = *peer_record_of(base->engine, &job->record.site);
	return merge_job_prepare(job);
}

static void page_done(struct job *base, enum err e)
{
	assert_int_equal(merge_job_finish(container_of(base, struct merge_job, job), e), ERR_OK);
}

static enum err add_claim(struct pass *pass, struct open_key *open)
{
	enum err e = key_read_state(open, NULL);

	(void)pass;
	open->meta.claims = bytes_of(&claim_id, sizeof(claim_id));
	return e ? e : key_rewrite(open, key_shown(&open->row), false);
}

static struct buffer record;

static enum err put_claims(struct pass *pass, struct space_apply *apply)
{
	(void)pass;
	return record_put(apply, record_named("claims"), &record, true);
}

/* Merges all entries of the page but the last one, and leaves the vector as it is. */
static void merge_with_claim(struct engine_peer *peer, struct inbound *inbound)
{
	static const struct pass_steps steps = {.key = add_claim, .end = put_claims};
	const struct session_page *page = &inbound->message.as.session_page;
	const struct vector *pinned = &peer->engine->asking->theirs;
	struct merge_job *job = merge_job_new(peer, inbound, GROUP_CORE, pinned);
	struct pass *pass = pass_new(peer->engine, &steps, sizeof(*pass));

	record = BUFFER_INIT(MIB);
	assert_true(buffer_append(&record, bytes_of(&claim_id, sizeof(claim_id))) &&
		    vector_encode(pinned, &record));
	job->entries = page->entries;
	job->entry_count = job->merged = page->entry_count - 1;
	job->job.steps.prepare = prepare_page;
	job->job.steps.done = page_done;
	job_add(&job->job);
	for (size_t i = 0; i < job->entry_count; i++)
		assert_true(pass_add(pass, page->entries[i].key));
	pass_end(pass, ERR_OK);
}

static struct rig_site *claimer;
static bool has_claims;

/* No other message is delivered after the first page. */
static bool break_off(struct rig_link *link, struct bytes message)
{
	struct inbound *inbound;

	if (has_claims || link->to != claimer)
		return has_claims;
	inbound = inbound_new(link->back->peer, message);
	has_claims = inbound->message.kind == MESSAGE_SESSION_PAGE;
	if (has_claims)
		merge_with_claim(link->back->peer, inbound);
	inbound_free(inbound);
	return has_claims;
}

/* --- scenarios -------------------------------------------------------------------------------- */

static void disconnect(void)
{
	rig_disconnect(&rig, SITE, TWIN);
	rig.link_count = 0;
}

static void sync_once(void)
{
	rig_connect(&rig, SITE, TWIN);
	rig_settle(&rig);
	disconnect();
}

/* The receiver has merged the keys a, b and c of the sender, but not the key z. */
static void begin(struct rig_site *sender, struct rig_site *receiver)
{
	rig_new_twin(&rig, 1, 1);
	rig_put(sender, KEY("a"), WIDGET("1"));
	rig_put(sender, KEY("b"), WIDGET("1"));
	rig_put(sender, KEY("c"), WIDGET("1"));
	rig_put(sender, KEY("z"), WIDGET("1"));
	claimer = receiver;
	has_claims = false;
	rig.spy = break_off;
	rig_connect(&rig, SITE, TWIN);
	while (rig_step(&rig))
		;
	rig.spy = NULL;
	disconnect();
	rig_stop(receiver);
	rig_start(receiver);
	assert_int_equal(receiver->engine->claims.count, 1);
	assert_non_null(rig_get(receiver, KEY("c")));
	assert_null(rig_get(receiver, KEY("z")));
}

static void expect(const char *key, const char *value)
{
	for (int i = SITE; i <= TWIN; i++)
		if (value)
			assert_string_equal(rig_get(&rig.sites[i], key), value);
		else
			assert_null(rig_get(&rig.sites[i], key));
}

static void edit_and_sync(struct rig_site *sender, struct rig_site *receiver)
{
	begin(sender, receiver);
	rig_delete(receiver, KEY("a"));
	rig_put(receiver, KEY("b"), WIDGET("2"));
	rig_compact(receiver);
	rig_delete(sender, KEY("c"));
	sync_once();
	expect(KEY("a"), NULL);
	expect(KEY("b"), WIDGET("2"));
	expect(KEY("c"), NULL);
	expect(KEY("z"), WIDGET("1"));
	rig_expect_same(site, twin);
	rig_stop(receiver);
	rig_start(receiver);
	assert_int_equal(receiver->engine->claims.count, 0);
	rig_free(&rig);
}

static void test_later_writes_at_the_twin_replace_what_it_had_merged(void **state)
{
	(void)state;
	edit_and_sync(site, twin);
}

static void test_later_writes_at_the_site_replace_what_it_had_merged(void **state)
{
	(void)state;
	edit_and_sync(twin, site);
}

static void test_the_twin_is_partial_until_the_resync_ends(void **state)
{
	(void)state;
	begin(site, twin);
	assert_int_not_equal(twin_state_of(twin->engine), TWIN_WHOLE);
	sync_once();
	assert_int_equal(twin_state_of(twin->engine), TWIN_WHOLE);
	rig_free(&rig);
}

static void test_a_new_machine_can_change_what_the_lost_one_had_sent(void **state)
{
	(void)state;
	begin(site, twin);
	rig_stop(site);
	rig_remove_folder(site->dir);
	rig_new_dir(site);
	site->watermark_bytes = 0;
	rig_start(site);
	sync_once();
	expect(KEY("a"), WIDGET("1"));
	rig_delete(site, KEY("a"));
	rig_put(site, KEY("b"), WIDGET("2"));
	rig_delete(twin, KEY("c"));
	sync_once();
	expect(KEY("a"), NULL);
	expect(KEY("b"), WIDGET("2"));
	expect(KEY("c"), NULL);
	assert_int_equal(twin->notices[NOTICE_SIBLINGS], 0);
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_later_writes_at_the_twin_replace_what_it_had_merged),
		cmocka_unit_test(test_later_writes_at_the_site_replace_what_it_had_merged),
		cmocka_unit_test(test_the_twin_is_partial_until_the_resync_ends),
		cmocka_unit_test(test_a_new_machine_can_change_what_the_lost_one_had_sent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
