/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/site_labels.h"

#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/problem.h"
#include "sync/core/object/object_json.h"
#include "sync/enrol/name.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/layout.h"
#include "sync/kube/site_card.h"

#include <stdlib.h>

#define SITE_KEYS FLEET_OBJECTS SITE_CARDS
#define IDLE_PERIOD_MS 60000
#define BUSY_PERIOD_NS (3 * NS_PER_SECOND)
#define SITE_LABEL_BYTES_MAX (16 * KIB) /* as JSON; enough for about 300 Placements */
#define ALL_LABEL_BYTES_MAX (16 * MIB)	/* 1 KiB for each site of the largest hub */

struct label_reading {
	const struct ticker *ticker;
	json_t *by_site; /* NULL: the previous labels stay */
	size_t bytes;
	char problem[STORE_PROBLEM_BYTES];
};

static void reading_free(struct label_reading *reading)
{
	if (reading)
		json_decref(reading->by_site);
	free(reading);
}

/* Returns NULL, or the reason why the labels were not added. */
static const char *add_labels(struct label_reading *reading, const char *name, json_t *labels)
{
	size_t bytes = strlen(name) + json_dumpb(labels, NULL, 0, JSON_COMPACT);

	if (bytes > SITE_LABEL_BYTES_MAX || reading->bytes + bytes > ALL_LABEL_BYTES_MAX)
		return "there are too many labels";
	reading->bytes += bytes;
	labels = json_is_object(labels) ? json_incref(labels) : json_object();
	return json_object_set_new(reading->by_site, name, labels) ? "out of memory" : NULL;
}

/* An unreadable object does not hide the labels of the other sites. */
static enum err take_object(void *context, const struct kv *kv, char *problem)
{
	static const struct object_json_options options = {.skip_managed_fields = true};
	const struct bytes key =
		bytes_of(kv->key.data + strlen(SITE_KEYS), kv->key.size - strlen(SITE_KEYS));
	char name[ENROL_NAME_BYTES_MAX + 1], ignored[ENROL_PROBLEM_BYTES];
	struct label_reading *reading = context;
	struct object_json object = {0};
	enum object_json_result result;
	const char *why;

	if (atomic_load(&reading->ticker->is_stopping))
		return problem_say(problem, ERR_STOPPED, "the server is stopping");
	if (!site_name_is_valid(key, ignored))
		return ERR_OK;
	snprintf(name, sizeof(name), "%.*s", (int)key.size, (const char *)key.data);
	result = object_json_decode(kv->value, &options, &object);
	why = result ? object_json_problem(result)
		     : add_labels(reading, name, object_json_at(object.json, "metadata.labels"));
	if (why)
		snprintf(reading->problem, sizeof(reading->problem),
			 "cannot read the Site object %s: %s", name, why);
	json_decref(object.json);
	return ERR_OK;
}

static enum err read_store(struct store *store, struct label_reading *reading, char *problem)
{
	char end[] = SITE_KEYS;
	const struct range_op op = {.key = BYTES_LITERAL(SITE_KEYS), .end = bytes_of_string(end)};
	struct store_reader *reader = NULL;
	struct range_cursor *cursor = NULL;
	enum err e = store_reader_new(store, &reader);

	end[strlen(end) - 1]++;
	if (!e)
		e = store_range_open(reader, &op, &cursor);
	for (size_t i = 0; !e && i < store_range_head(cursor)->kv_count; i++) {
		struct kv kv = *store_range_peek(cursor, i);

		e = store_range_value(cursor, i, &kv.value);
		if (!e)
			e = take_object(reading, &kv, problem);
	}
	store_range_close(cursor);
	store_reader_free(reader);
	return e ? problem_say(problem, e, "%s", err_text(e)) : ERR_OK;
}

static enum err read_etcd(struct site_labels *labels, struct label_reading *reading, char *problem)
{
	static const struct etcd_patience timeouts = {.call_ms = 3000, .again_ms = 1000};
	const struct keys_taker taker = {.key = take_object, .context = reading};
	enum err e =
		labels->client ? ERR_OK : etcd_client_new(labels->etcd, &labels->client, problem);

	if (e)
		return e;
	etcd_client_be_patient(labels->client, &timeouts);
	return keys_read(labels->client, SITE_KEYS, 0, &taker, problem);
}

static void read_labels(struct ticker *ticker)
{
	struct site_labels *labels = container_of(ticker, struct site_labels, ticker);
	struct label_reading *reading = calloc(1, sizeof(*reading));
	char problem[STORE_PROBLEM_BYTES] = "";

	if (!reading)
		return;
	reading->ticker = ticker;
	reading->by_site = json_object();
	if (labels->etcd ? read_etcd(labels, reading, problem)
			 : read_store(labels->store, reading, problem)) {
		struct label_reading *unused = atomic_exchange(&labels->latest, NULL);

		json_decref(reading->by_site);
		reading->by_site = unused ? unused->by_site : NULL;
		free(unused);
		memcpy(reading->problem, problem, sizeof(problem));
	}
	reading_free(atomic_exchange(&labels->latest, reading));
}

enum err site_labels_start(struct site_labels *labels, struct store *store,
			   const struct etcd_access *etcd)
{
	labels->store = store;
	labels->etcd = etcd;
	labels->ticker = (struct ticker){.name = "kedge-labels",
					 .tick = read_labels,
					 .period_ms = IDLE_PERIOD_MS,
					 .is_background = true};
	return ticker_start(&labels->ticker);
}

void site_labels_update(struct site_labels *labels)
{
	struct label_reading *reading = atomic_exchange(&labels->latest, NULL);
	int64_t now_ns = clock_now_ns(&clock_system);

	if (reading && reading->by_site) {
		json_decref(labels->by_site);
		labels->by_site = json_incref(reading->by_site);
	}
	if (reading)
		memcpy(labels->problem, reading->problem, sizeof(labels->problem));
	reading_free(reading);
	if (labels->ticker.is_started && now_ns - labels->woken_ns >= BUSY_PERIOD_NS) {
		labels->woken_ns = now_ns;
		ticker_wake(&labels->ticker);
	}
}

void site_labels_stop(struct site_labels *labels)
{
	ticker_stop(&labels->ticker);
	etcd_client_free(labels->client);
	reading_free(atomic_exchange(&labels->latest, NULL));
	json_decref(labels->by_site);
}
