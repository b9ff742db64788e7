/* SPDX-License-Identifier: Apache-2.0 */
/* lifecycle_rig.h - a hub and a site with owners, claims and volumes.  `transfer` selects whether
 * changes arrive in windows, in a full resync of one commit, or in one of many commits. */
#ifndef TESTS_UNIT_LIFECYCLE_RIG_H
#define TESTS_UNIT_LIFECYCLE_RIG_H

#include "sync/core/engine/key_report.h"
#include "tests/unit/inspect/inspect_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SHOP "/registry/namespaces/shop"
#define SET "/registry/statefulsets/shop/db"
#define CLAIMS "/registry/persistentvolumeclaims/shop/data-db-"
#define CLAIM CLAIMS "0"
#define VOLUME "/registry/persistentvolumes/disk"
#define SECRET "/registry/secrets/shop/owner"
#define WIDGETS "/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.acme.io"
#define WIDGET "/registry/acme.io/widgets/shop/widget"
#define MAPS "/registry/configmaps/shop/map-"
#define NODES "/registry/minions/node-"

#define TIMESTAMP ",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\""
#define DELETING TIMESTAMP ",\"finalizers\":[\"keep\"]"
#define REFERENCE(name) "{\"name\":\"" name "\",\"uid\":\"" name "\"}"
#define OWNERS(references) ",\"ownerReferences\":[" references "]"
#define OWNER(name) OWNERS(REFERENCE(name))
#define CLAIM_REF \
	"\"claimRef\":{\"namespace\":\"shop\",\"name\":\"data-db-0\",\"uid\":\"data-db-0\"}"
#define LABEL ",\"labels\":{\"a\":\"b\"}"
#define HOLD(kinds) "{on-reconnect: hold-if, hold-if: {changes-to: [{kinds: [" kinds "]}]}}"
#define FORBID(kinds) "{others-may-not-write: [{kinds: [" kinds "]}]}"
#define BREAKER "{breaker: {deletes: 5, percent: 25}}"

static struct rig_site *const hub = &rig.sites[HUB], *const site = &rig.sites[BERLIN];
static enum { BY_WINDOW, BY_ONE_COMMIT, BY_MANY_COMMITS } transfer;

/* The UID of an object is its name. */
static inline void put_at(struct rig_site *server, const char *key, const char *kind,
			  const char *metadata, const char *spec)
{
	const char *name = strrchr(key, '/') + 1;
	char text[1024];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"%s\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\","
		 "\"namespace\":\"shop\",\"uid\":\"%s\"%s},\"spec\":{%s}}",
		 kind, name, name, metadata, spec);
	rig_put(server, key, text);
}

static inline void put(const char *key, const char *metadata)
{
	put_at(hub, key, strstr(key, CLAIMS) ? "PersistentVolumeClaim" : "Thing", metadata, "");
}

static inline void put_volume(const char *metadata, const char *policy)
{
	char spec[256];

	snprintf(spec, sizeof(spec), CLAIM_REF ",\"persistentVolumeReclaimPolicy\":\"%s\"", policy);
	put_at(hub, VOLUME, "PersistentVolume", metadata, spec);
}

/* Creates one of a StatefulSet, its claim and its volume. */
static inline void put_database_part(unsigned number)
{
	if (number == 0)
		put_at(hub, SET, "StatefulSet", "",
		       "\"volumeClaimTemplates\":[{\"metadata\":{\"name\":\"data\"}}]");
	else if (number == 1)
		put(CLAIM, OWNER("db"));
	else
		put_volume("", "Delete");
}

static inline void put_database(void)
{
	for (unsigned i = 0; i < 3; i++)
		put_database_part(i);
}

static inline const char *numbered(const char *prefix, unsigned number)
{
	static char key[128];

	snprintf(key, sizeof(key), "%s%u", prefix, number);
	return key;
}

static inline void put_many(const char *prefix, unsigned from, unsigned end, const char *metadata)
{
	for (unsigned i = from; i < end; i++)
		put(numbered(prefix, i), metadata);
}

static inline bool is_intact(struct rig_site *server, const char *key)
{
	const char *value = rig_get(server, key);

	return value && !strstr(value, "deletionTimestamp");
}

static inline void expect_held(int64_t count)
{
	struct conflict_counts counts;

	assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
	assert_int_equal(counts.held, count);
}

/* After every commit, a site that shows a StatefulSet or a volume must show the claim too. */
static inline void run(void)
{
	for (unsigned i = 0; i < 4; i++) {
		while (rig_step(&rig))
			if (rig_get(site, SET) || rig_get(site, VOLUME))
				assert_non_null(rig_get(site, CLAIM));
		rig.now_ms += 1000;
		engine_tick(hub->engine);
		engine_tick(site->engine);
	}
}

/* Unlike run(), this allows a volume without its claim. */
static inline void settle(void)
{
	rig_settle(&rig);
	rig.now_ms += 1000;
	engine_tick(hub->engine);
	engine_tick(site->engine);
	rig_settle(&rig);
}

/* Connects the site, and disconnects it when the hub's changes have arrived. */
static inline void deliver(void)
{
	unsigned resyncs = site->notices[NOTICE_SESSION_DONE];

	if (transfer != BY_WINDOW) {
		for (unsigned i = 0; i < 4; i++)
			rig_put(hub, "/local", "filler");
		run();
		rig_compact(hub);
	}
	rig_connect(&rig, HUB, BERLIN);
	run();
	if (transfer != BY_WINDOW)
		assert_true(site->notices[NOTICE_SESSION_DONE] > resyncs);
	part();
	rig.link_count = 0;
}

static inline void start(const char *gates)
{
	begin();
	hub->config.hold_revisions = transfer == BY_WINDOW ? 0 : 1;
	site->config.reveal_keys = transfer == BY_MANY_COMMITS ? 1 : 0;
	site->config.page_keys = 1;
	set_gates(HUB, "{}");
	set_gates(BERLIN, gates);
	put(SHOP, "");
	meet();
	part();
}

static inline void decide(const char *command)
{
	ask(BERLIN, command);
	assert_int_equal(status, ANSWER_OK);
	run();
}

static inline void finish(void)
{
	rig_connect(&rig, HUB, BERLIN);
	settle();
	rig_expect_equal(&rig);
	expect_held(0);
	end();
}

#endif
