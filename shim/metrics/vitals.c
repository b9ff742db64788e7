/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/vitals.h"

#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/version.h"
#include "shim/metrics/process.h"

#define SAMPLES_PER_MINUTE (60000 / VITALS_EVERY_MS)

void vitals_init(struct vitals *vitals)
{
	pthread_mutex_init(&vitals->lock, NULL);
}

void vitals_fini(struct vitals *vitals)
{
	disk_look_free(vitals->look);
	kube_look_fini(&vitals->kube_look);
	pthread_mutex_destroy(&vitals->lock);
}

/* --- one look --------------------------------------------------------------------------------- */

/* The upper end of the highest bucket that grew; what none has took longer than the last one's. */
static int64_t slowest_commit_ms(const struct store_stats *before, const struct store_stats *now)
{
	uint64_t counted = 0;
	int64_t slowest_ms = 0;

	for (size_t i = 0; i < STORE_COMMIT_BUCKETS; i++) {
		uint64_t grown = now->commit_seconds_bucket[i] - before->commit_seconds_bucket[i];

		counted += grown;
		if (grown)
			slowest_ms = INT64_C(1) << i;
	}
	return now->commits - before->commits > counted ? INT64_C(1) << STORE_COMMIT_BUCKETS
							: slowest_ms;
}

static uint64_t calls_begun(const struct call_metrics *calls)
{
	uint64_t begun = 0;

	for (size_t i = 0; i < calls->method_count; i++)
		begun += calls->counts[i].started;
	return begun;
}

static struct vitals_sample look(struct vitals *vitals)
{
	const struct vitals_sources *sources = &vitals->sources;
	uint64_t calls = calls_begun(sources->calls);
	struct server_stats server;
	struct store_stats store;
	struct hub_stats hub;
	struct vitals_sample sample;

	store_stats(sources->store, &store);
	server_stats(sources->server, &server);
	hub_stats(sources->hub, &hub);
	sample = (struct vitals_sample){
		.wall_ms = clock_system.wall_ms(clock_system.context),
		.calls = (int64_t)(calls - vitals->calls_before),
		.slowest_commit_ms = slowest_commit_ms(&vitals->before, &store),
		.clients = (int64_t)server.connections,
		.watchers = (int64_t)hub.watchers,
		.database_bytes = store.file_bytes,
		.memory_bytes = (int64_t)process_resident_bytes(),
	};
	vitals->before = store;
	vitals->calls_before = calls;
	return sample;
}

/* --- what is made of it ----------------------------------------------------------------------- */

static int64_t slowest_of_minute(const struct vitals *vitals)
{
	int64_t slowest_ms = 0;

	for (size_t i = 1; i <= SAMPLES_PER_MINUTE && i <= vitals->sample_count; i++) {
		const struct vitals_sample *sample =
			&vitals->samples[(vitals->sample_count - i) % VITALS_SAMPLES];

		if (sample->slowest_commit_ms > slowest_ms)
			slowest_ms = sample->slowest_commit_ms;
	}
	return slowest_ms;
}

static int64_t earlier(int64_t a_s, int64_t b_s)
{
	return !a_s || (b_s && b_s < a_s) ? b_s : a_s;
}

/* Under the lock, after the sample was taken in. */
static void make_health(struct vitals *vitals, const struct vitals_sample *sample)
{
	const struct vitals_sources *sources = &vitals->sources;
	const struct store_stats *store = &vitals->before;
	const struct disk_figures *disk = &vitals->disk;

	vitals->health = (struct health){
		.version = BYTES_LITERAL(KEDGE_VERSION),
		.start_timestamp_seconds = (int64_t)process_start_seconds(),
		.revision = store_head(sources->store),
		.keys = store->key_count,
		.database_bytes = store->file_bytes,
		.quota_bytes = store->quota_bytes > 0 ? store->quota_bytes : 0,
		.quota_used_bytes = store->used_bytes,
		.disk_free_bytes = disk->free_bytes,
		.disk_bytes = disk->bytes,
		.memory_bytes = sample->memory_bytes,
		.clients = sample->clients,
		.watchers = sample->watchers,
		.slowest_commit_milliseconds = slowest_of_minute(vitals),
		.certificate_expiry_timestamp_seconds =
			earlier(vitals->expiry.certificate_s, vitals->expiry.ca_s),
		.backup_timestamp_seconds = disk->backup_s,
		.control_plane_certificate_expiry_timestamp_seconds =
			vitals->kube.count ? vitals->kube.soonest[0].expiry_s : 0,
	};
}

static void on_tick(struct loop_timer *timer)
{
	struct vitals *vitals = container_of(timer, struct vitals, timer);
	struct vitals_sample sample = look(vitals);
	struct disk_figures disk = vitals->disk; /* only this thread changes it */
	struct server_expiry expiry = server_expiry(vitals->sources.server);

	disk_look_take(vitals->look, &disk);
	pthread_mutex_lock(&vitals->lock);
	vitals->disk = disk;
	vitals->expiry = expiry;
	kube_look_tick(&vitals->kube_look, &vitals->kube);
	vitals->samples[vitals->sample_count++ % VITALS_SAMPLES] = sample;
	make_health(vitals, &sample);
	pthread_mutex_unlock(&vitals->lock);
}

/* --- life ------------------------------------------------------------------------------------- */

void vitals_start(struct vitals *vitals, const struct vitals_sources *sources, struct loop *loop)
{
	disk_look_new(sources->data_dir, &vitals->look); /* without it there are no such figures */
	vitals->sources = *sources;
	vitals->timer.fn = on_tick;
	store_stats(sources->store, &vitals->before);
	on_tick(&vitals->timer);
	loop_timer_start(loop, &vitals->timer, VITALS_EVERY_MS, VITALS_EVERY_MS);
}

void vitals_stop(struct vitals *vitals)
{
	loop_timer_stop(&vitals->timer);
}

/* --- who asks --------------------------------------------------------------------------------- */

void vitals_health(struct vitals *vitals, struct health *ret_health)
{
	struct verifier_state verified;
	unsigned alarms;
	bool has_sample;

	pthread_mutex_lock(&vitals->lock);
	*ret_health = vitals->health;
	has_sample = vitals->sample_count;
	pthread_mutex_unlock(&vitals->lock);
	if (!has_sample) /* the sources are not set yet */
		return;
	alarms = store_alarms(vitals->sources.store);
	verified = verifier_state(vitals->sources.verifier);
	ret_health->nospace_alarm = alarms >> ALARM_NOSPACE & 1;
	ret_health->corrupt_alarm = alarms >> ALARM_CORRUPT & 1 || verified.is_damaged;
	ret_health->verified_timestamp_seconds = verified.scanned_s;
}

void vitals_kube(struct vitals *vitals, struct kube_certificates *ret_certificates)
{
	pthread_mutex_lock(&vitals->lock);
	*ret_certificates = vitals->kube;
	pthread_mutex_unlock(&vitals->lock);
}

struct server_expiry vitals_expiry(struct vitals *vitals)
{
	struct server_expiry expiry;

	pthread_mutex_lock(&vitals->lock);
	expiry = vitals->expiry;
	pthread_mutex_unlock(&vitals->lock);
	return expiry;
}

size_t vitals_history(struct vitals *vitals, struct vitals_sample samples[VITALS_SAMPLES])
{
	size_t count, first;

	pthread_mutex_lock(&vitals->lock);
	count = vitals->sample_count < VITALS_SAMPLES ? vitals->sample_count : VITALS_SAMPLES;
	first = vitals->sample_count - count;
	for (size_t i = 0; i < count; i++)
		samples[i] = vitals->samples[(first + i) % VITALS_SAMPLES];
	pthread_mutex_unlock(&vitals->lock);
	return count;
}
