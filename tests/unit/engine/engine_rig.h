/* SPDX-License-Identifier: Apache-2.0 */
/* engine_rig.h - whole sites in one process: the real store, its writer on this thread, the engine,
 * and links that deliver in order.  Faults are the simulator's (tests/sim). */
#ifndef TESTS_UNIT_ENGINE_ENGINE_RIG_H
#define TESTS_UNIT_ENGINE_ENGINE_RIG_H

#include "shim/pair/divergence/divergence_log.h"
#include "sync/core/engine/engine.h"
#include "sync/core/ledger/stampers.h"

#define RIG_SITES_MAX 6
#define RIG_LINKS_MAX 16

struct rig_message {
	struct rig_message *next;
	size_t size;
	uint8_t bytes[];
};

struct rig_hub { /* one store with an engine for each of its sites */
	char dir[256];
	struct store *store;
	struct store_reader *reader;
	struct stampers *stampers;
};

struct rig_site {
	struct engine_rig *rig;
	struct rig_hub *hub; /* whose store it is in; NULL: its own */
	size_t number;
	char dir[256];
	bool is_synced;
	int64_t quota_bytes;	  /* of its store; 0: the default */
	deferred_judge_fn *light; /* makes its store defer writes */
	struct engine_config config;
	struct store *store;
	struct store_reader *reader;
	struct stamper *stamper;
	struct divergence_log
		fork; /* as if it were a box of a pair; notes nothing, unless told to */
	struct engine *engine;
	struct op *op; /* of the engine, in the store */
	bool is_op_done;
	bool breaks_off;	/* the next incarnation, when its first op is durable */
	unsigned refused;	/* ops of the engine that are yet to be refused for want of room */
	enum err refusal;	/* why; OK: NO_SPACE */
	unsigned takes_back;	/* its op of this number, from now on, runs and is not committed */
	bool completes_nothing; /* refused is what deletes objects whose finalizers are gone */
	/* Called while a client's row is written, as if the engine's thread ran beside it. */
	void (*beside)(struct rig_site *site);
	uint8_t watermark[256];
	size_t watermark_bytes;
	unsigned notices[NOTICE_KINDS];
	char disk[32];
	bool is_enrolled; /* at the hub: starts with it */
	char space[32];
	char records[32];
};

struct rig_link { /* one direction of a connection */
	struct rig_site *from;
	struct rig_site *to;
	struct engine_peer *peer; /* as the sender knows the receiver */
	struct rig_link *back;
	struct rig_message *first;
	struct rig_message **last;
	bool up;
};

struct engine_rig {
	struct rules *rules;
	struct rig_site sites[RIG_SITES_MAX];
	size_t site_count;
	struct rig_hub hub;
	struct rig_link links[RIG_LINKS_MAX];
	size_t link_count;
	int64_t now_ms;
	int64_t ahead_ms; /* the date of all sites */
	/* Called before a message is delivered, if it is there; may call rig_deliver(); true: the
	 * message is lost. */
	bool (*spy)(struct rig_link *link, struct bytes message);
	bool is_damaged; /* Otherwise, the report of a mismatch fails the test. */
	bool is_slow;	 /* messages come faster than stores turn */
	uint64_t bytes;	 /* on all links */
	uint64_t messages;
};

/* In memory.  With a hub, that is site 0, and the others are machines of its site. */
void rig_new(struct engine_rig *rig, size_t sites, bool has_hub);
/* On a folder's disk, with fsync. */
void rig_new_in(struct engine_rig *rig, size_t sites, bool has_hub, const char *folder);
/* A hub and `sites` sites: number i is the site, i + sites what the hub has of it, below /sites/si.
 * The first `started` of them are started; rig_start() adds others while the hub runs. */
void rig_new_twin(struct engine_rig *rig, size_t sites, size_t started);
/* All of the hub, as when its process ends and starts again. */
void rig_hub_stop(struct engine_rig *rig);
void rig_hub_start(struct engine_rig *rig);
void rig_free(struct engine_rig *rig);
void rig_stop(struct rig_site *site);
void rig_start(struct rig_site *site);
/* Its two halves. */
void rig_open_engine(struct rig_site *site);
void rig_start_engine(struct rig_site *site);
void rig_new_dir(struct rig_site *site);
/* Of a site that is stopped; a folder that is there is replaced. */
void rig_copy_folder(const char *from, const char *to);
void rig_remove_folder(const char *folder);
void rig_connect(struct engine_rig *rig, size_t a, size_t b);
void rig_disconnect(struct engine_rig *rig, size_t a, size_t b);
/* `a` goes without a word; for `b` the link is up until rig_disconnect(rig, b, a). */
void rig_vanish(struct engine_rig *rig, size_t a, size_t b);
/* At once, whatever waits on the link. */
void rig_deliver(struct rig_link *link, struct bytes message);
/* Until nobody has anything to say; fails the test when that does not come. */
void rig_settle(struct engine_rig *rig);
/* As if it had begun with another version of the apiserver, or another encryption key. */
void rig_set_reads(struct rig_site *site, const struct readable *reads);
/* Delivers what is on its way; whether there was anything. */
bool rig_step(struct engine_rig *rig);
/* The same, and no store turns before it. */
bool rig_pass(struct engine_rig *rig);
/* Any client's op, by the store's keys. */
void rig_do(struct rig_site *site, struct op *op);
void rig_try(struct rig_site *site, struct op *op); /* The op may fail. */
/* A client's writes, unconditional. */
void rig_put(struct rig_site *site, const char *key, const char *value);
void rig_delete(struct rig_site *site, const char *key);
/* The value that a client reads; NULL: none.  Valid until the next call. */
const char *rig_get(struct rig_site *site, const char *key);
void rig_compact(struct rig_site *site);
/* All sites have taken in the same. */
void rig_expect_equal_vectors(struct engine_rig *rig);
/* Both show the same, by the site's own keys. */
void rig_expect_same(struct rig_site *a, struct rig_site *b);
/* All sites show the same, and their states are the same. */
void rig_expect_equal(struct engine_rig *rig);

int64_t rig_count_staged(struct rig_site *site);

#endif
