/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/site_rules.h"

#include "sync/core/rules/local_rules.h"
#include "sync/core/rules/site_secrets.h"

#define SUMMARY_BYTES_MAX (16 * KIB) /* about 500 rules; every connection carries them */

void site_rules_write_hello(const struct engine *engine, struct arena *arena, struct hello *hello)
{
	const struct rules *rules = engine->config.ledger.rules;
	struct buffer summary = BUFFER_INIT(SUMMARY_BYTES_MAX);

	hello->has_local_rules = rules_are_of_site(rules) && local_rules_write(rules, &summary) &&
				 arena_copy(arena, buffer_bytes(&summary), &hello->local_rules);
	buffer_fini(&summary);
}

struct summary_job {
	struct job job;
	struct bytes summary;
};

static enum err write_summary(struct job *base, struct space_apply *apply)
{
	struct bytes summary = container_of(base, struct summary_job, job)->summary;
	const struct space_row row = {
		.kv = {.key = BYTES_LITERAL(LOCAL_RULES_KEY), .value = summary},
		.is_visible = true};
	enum err e = space_set_state(apply, record_named(LOCAL_RULES_RECORD), summary);

	return e || base->engine->config.one_change ? e : space_write(apply, &row);
}

static enum err read_stored(struct engine *engine, struct arena *arena, struct bytes *ret_summary)
{
	struct apply_row row;
	enum err e;

	if (engine->config.one_change)
		return record_get(&engine->reader, record_named(LOCAL_RULES_RECORD), arena,
				  ret_summary);
	e = space_key_at(&engine->reader, BYTES_LITERAL(LOCAL_RULES_KEY),
			 store_settled(engine->store), arena, &row);
	if (!e)
		*ret_summary = row.live ? row.kv.value : bytes_of(NULL, 0);
	return e;
}

/* The next tick compares again, because the write may have failed or be outdated. */
static void summary_done(struct job *base, enum err e)
{
	(void)e;
	base->engine->review.deleted.is_counted = false;
	if (base->peer)
		base->peer->local_rules.is_saving = false;
}

static void save(struct engine_peer *peer)
{
	static const struct job_steps steps = {.run = write_summary, .done = summary_done};
	struct bytes summary = buffer_bytes(&peer->local_rules.text), stored;
	struct summary_job *job;
	enum err e;

	if (!peer->local_rules.is_due || peer->local_rules.is_saving)
		return;
	job = job_new(peer->engine, &steps, sizeof(*job));
	if (!job)
		return;
	e = read_stored(peer->engine, &job->job.arena, &stored);
	peer->local_rules.is_due = e || !bytes_equal(stored, summary);
	if (e || !peer->local_rules.is_due ||
	    !arena_copy(&job->job.arena, summary, &job->summary)) {
		job_free(&job->job);
		return;
	}
	job->job.peer = peer;
	peer->local_rules.is_saving = true;
	job_add(&job->job);
}

/* If a site cannot report its rules, their hash still shows whether they are those of the hub. */
static struct bytes summary_of(const struct rules *rules, const struct hello *hello)
{
	uint8_t hash[RULES_HASH_BYTES];

	if (hello->has_local_rules && hello->local_rules.size <= SUMMARY_BYTES_MAX)
		return hello->local_rules;
	if (!rules_hash(rules, hash) && !memcmp(hash, hello->rules_hash, sizeof(hash)))
		return BYTES_LITERAL("");
	return BYTES_LITERAL(LOCAL_RULES_UNKNOWN);
}

void site_rules_read_hello(struct engine_peer *peer, const struct hello *hello)
{
	const struct ledger_config *config = &peer->engine->config.ledger;
	struct buffer *text = &peer->local_rules.text;

	if (!rules_are_of_hub(config->rules))
		return;
	buffer_fini(text);
	*text = BUFFER_INIT(SUMMARY_BYTES_MAX);
	peer->local_rules.is_due = buffer_append(text, summary_of(config->rules, hello));
	save(peer);
}

void site_rules_tick(struct engine *engine)
{
	list_for_each (node, &engine->peers)
		save(container_of(node, struct engine_peer, node));
}
