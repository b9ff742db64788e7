/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - what the engine's files share.
 *
 * Data flows one way.  receive.c hands messages to hello.c (handshakes), pull.c and push.c (windows
 * in and out), and ask.c and answer.c (full resyncs).  Changes of the store run one at a time as
 * jobs (job.c), and merge.h is their part on the writer.  After a job or any other write, engine.c
 * checks what can be sent.  It is above all the others, and none of them calls it.
 * Threads: the engine's, but a job's `run` reads this while nobody changes it, because the engine
 * changes its durable half only in `done`. */
#ifndef SYNC_CORE_ENGINE_INTERNAL_H
#define SYNC_CORE_ENGINE_INTERNAL_H

#include "sync/core/engine/apply/overlay.h"
#include "sync/core/engine/combine/combiner.h"
#include "sync/core/engine/engine.h"
#include "sync/core/engine/entry.h"
#include "sync/core/engine/job.h"
#include "sync/core/engine/life.h"
#include "sync/core/engine/old_data/claims.h"
#include "sync/core/engine/peer/reconnects.h"
#include "sync/core/engine/peer/reserve.h"
#include "sync/core/engine/peer/transfer.h"
#include "sync/core/engine/resync/suspend.h"
#include "sync/core/engine/review/review.h"
#include "sync/core/engine/trial/trials.h"
#include "sync/core/engine/window/windows.h"
#include "sync/core/ledger/breaker.h"
#include "sync/core/ledger/clock.h"
#include "sync/core/ledger/mistakes.h"
#include "sync/core/ledger/peer_record.h"
#include "sync/core/ledger/records.h"
#include "sync/core/ledger/recovery_record.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/ledger/stampers.h"
#include "sync/core/message/chunks.h"
#include "sync/core/message/delta.h"

/* --- the engine ------------------------------------------------------------------------------- */

/* What is visible is made by the rules and hubs of now. */
enum show {
	SHOW_DONE,
	SHOW_DUE, /* with the next tick */
	SHOW_UNDER_WAY,
	SHOW_AGAIN, /* the same, and once more after it */
};

struct revealed_rows { /* of the last reveal that merged keys */
	struct suspension source;
	struct revset revisions;
};

struct engine {
	struct engine_config config;
	struct store *store;
	struct space_reader reader;
	struct log_hold *hold; /* rows that peers still need */
	struct stamper *stamper;
	struct delta_context *deltas; /* of this thread */
	struct delta_context *writer_deltas;
	struct chunk_cache own_chunks; /* used if the host shares none */
	struct reconnects reconnects;

	/* Durable, and changed when it is. */
	struct node_clock clock;
	struct claims claims;
	struct peer_record *records;
	size_t record_count;
	int64_t barriers[GROUPS];
	int64_t deletes_acked; /* no record of a delete up to this revision is left: readmit.h */
	struct site *hubs;     /* hubs that are known, this one too; ascending */
	size_t hub_count;
	uint64_t clock_versions[GROUPS]; /* count what the clock took over */
	uint32_t heard_incarnation;	 /* the newest of this site that a peer spoke of */
	uint64_t nonce;
	struct list peers;
	struct list jobs, later;	  /* of now, and for the next tick */
	struct job *running, *background; /* on the writer, and scanning outside the queue */
	bool is_job_scanning; /* The next job has not finished a scan, and no other job runs. */
	bool is_job_prepared; /* That scan follows its `prepare`, so the job will run. */
	int64_t cut_max;      /* while a job runs: the head before it */
	enum engine_phase phase;
	enum show show;
	bool converts_shared;	 /* former_shared.h; the writer reads it during a pass of show.c */
	int64_t definitions_end; /* above the newest that reads.h looked at; 0: none yet */
	struct overlay_state overlay;
	struct review_state review;
	struct combiner combiner;
	struct trials trials;
	bool rolls_back; /* A restored backup is to win (rollback.h). */
	struct cover cover;
	struct recovery_record recovery;
	int64_t wait_began_ms;
	int64_t acked_at_start;	       /* by a peer, in the core group: returned_writes.h */
	enum err failure;	       /* that has ended the engine */
	char why_dead[WHY_DEAD_BYTES]; /* of the op under way it is the writer's */
	struct healing heal;
	bool has_jumped;	/* for a new incarnation, since the start */
	struct asking *asking;	/* one comparison at a time */
	unsigned stage_jobs;	/* jobs with changes_stage */
	struct job *reveal;	/* A full resync is being merged in several commits (reveal.h). */
	bool reveal_has_failed; /* Its commit is repeated at the first tick after the pause. */
	bool has_merged_early;	/* and no resync has ended since (early_merge.h) */
	int64_t reveal_pause_ms, reveal_due_ms;
	struct revealed_rows revealed[GROUPS];
	struct answering *suspended_answer;
	struct list waiters;
	size_t waiter_count;
	uint64_t closed_told;
	struct breaker breaker;	 /* while a job runs the writer's */
	int64_t holds;		 /* enum holds: after_cut.h */
	unsigned gate_reruns;	 /* from gate_conclude() to the next gate_prepare() */
	size_t withdrawals_kept; /* in the current round of withdrawals.c */
	int64_t withdrawals_due_ms;
	struct held_index *held_index;
	bool has_counts;
	uint64_t counts_at;  /* the stamper's notes_changed, before it was counted ... */
	int64_t counts_lack; /* ... and a client's write that noted some, not readable then; or 0 */
	struct conflict_counts counts;
	int64_t lost_edits_due_ms;	     /* lost_edit_sync.h */
	struct site_holds *site_holds;	     /* at a hub, or NULL */
	struct held_reporter *held_reporter; /* at a site, or NULL */
};

/* Only a twin has none.  A site has a space too if its API server uses another --etcd-prefix. */
static inline bool engine_has_controllers(const struct engine *engine)
{
	return !engine->config.ledger.is_hub || !engine->config.ledger.space.size;
}

struct room_wait { /* of a full resync that does not fit on the disk (stage.h) */
	int64_t bytes;
	int64_t until_ms;
	int64_t pause_ms;
};

struct greeting { /* what a hub had received when it first answered (edit_merging.h) */
	struct vector vector;
	bool was_shown; /* No write that the site lacks was made behind a held change. */
};

struct engine_peer {
	struct list node;
	struct engine *engine;
	struct actor actor;
	uint64_t nonce;
	bool is_known; /* its introduction came */
	bool is_ready; /* its answer to ours too */
	bool is_hub;
	bool is_metered;
	char namespaces[COVER_BYTES_MAX + 1]; /* that it takes */
	bool owes_introduction;
	bool owes_answer;     /* to its hello */
	bool is_answered;     /* since its introduction; until then, the peer drops our windows */
	bool is_doubted;      /* another link has its identity; is_known only when that is gone */
	bool is_copy;	      /* ... and shows that it is alive: owes an answer and a refusal */
	bool has_copy;	      /* somebody came with its identity, and is another site now */
	bool is_asked;	      /* for a sign of life */
	bool owes_mismatches; /* A resync has found new ones, and the peer is not told yet. */
	bool has_mismatches;  /* The peer has found new ones, and no comparison has begun since. */
	uint64_t held_sent;   /* the digest of a report, or the number of a decision, that it has */
	struct list questions; /* to it, the oldest first: gated.h */
	size_t question_count;
	struct vector backlog[GROUPS]; /* of the time before this link: after_cut.h */
	const char *after_cut;	       /* why all of it waits; NULL: gates decide key by key */
	int64_t linked_noted_ms;       /* after_cut.c */
	struct greeting greeting;
	struct pull pulls[GROUPS];
	struct push pushes[GROUPS];
	struct transfers transfers;
	struct connection_facts connection;
	/* Rows here that comparisons with it wrote, on this link: it has what they tell. */
	struct revset brought[GROUPS];
	struct room_wait room_waits[GROUPS];
	struct reserve_wait reserve_waits[GROUPS];
	struct answering *answering;
	struct session_open open; /* waits for a moment without a job */
	bool has_open;
	int64_t compared_ms;
	uint64_t job_slices;	  /* They count as progress: both directions can wait for them. */
	unsigned resync_timeouts; /* Each doubles the wait for the first answer (ask.c). */
	int64_t opening_ms;	  /* horizon.c has it under way */
	int64_t proofs_from, backlog_end; /* proofs.h: from its hello, and the head at that time */
	struct {			  /* site_rules.h */
		struct buffer text;
		bool is_due, is_saving;
	} local_rules;
	struct {		 /* lost_edit_sync.h */
		uint64_t digest; /* of the table that the peer has sent or received last */
		struct buffer received;
	} lost_edits;
	struct admitted_exchange admitted;
	struct peer_status status;
};

/* Peers may hear of this site. */
static inline bool engine_is_up(const struct engine *engine)
{
	return engine->phase == PHASE_RUNNING || engine->phase == PHASE_HEALING;
}

static inline bool engine_is_over(const struct engine *engine)
{
	return engine->phase >= PHASE_DEAD;
}

/* A job is under way, or waits for its turn. */
static inline bool engine_has_jobs(const struct engine *engine)
{
	return engine->running || engine->reveal || !list_is_empty(&engine->jobs);
}

static inline struct peer_record *peer_record_of(const struct engine *engine,
						 const struct site *site)
{
	for (size_t i = 0; i < engine->record_count; i++)
		if (!memcmp(&engine->records[i].site, site, sizeof(*site)))
			return &engine->records[i];
	return NULL;
}

/* What of another's vector is news. */
static inline enum err engine_gain(const struct engine *engine, enum group group,
				   const struct vector *from, struct vector *ret_gain)
{
	return clock_gain(&engine->clock, group, store_settled(engine->store), from, ret_gain);
}

/* --- host.c ----------------------------------------------------------------------------------- */

void engine_notice(struct engine *engine, enum notice_kind kind, struct engine_peer *peer,
		   struct bytes key, const char *text);
/* Ends the message.  REQUEST_TOO_LARGE: not sent. */
enum err engine_send(struct engine_peer *peer, struct message *message);
void engine_send_encoded(struct engine_peer *peer, struct bytes message);
void engine_refuse(struct engine_peer *peer, enum refusal why, const char *text);
void engine_refuse_clone(struct engine_peer *peer, uint64_t nonce);
int64_t engine_now(const struct engine *engine); /* ms */
uint64_t engine_random(const struct engine *engine);
/* For how long the peer could have answered to what was said then. */
int64_t engine_waited_ms(struct engine_peer *peer, int64_t since_ms);

/* A message that came.  Who received it frees it, and so does each job that takes it on. */
struct inbound {
	struct arena arena; /* of what the message points into */
	struct message message;
	int owners;
	bool is_broken; /* a part of it was not taken over, so what follows it waits */
};

struct inbound *inbound_new(struct engine_peer *peer, struct bytes bytes); /* NULL: malformed */
void inbound_free(struct inbound *inbound);

/* --- show.c ----------------------------------------------------------------------------------- */

enum err hubs_add(struct engine *engine, const struct site *site, bool *ret_grew);
/* Shows everything anew by the engine's rules and hubs. */
enum err show_all(struct engine *engine);
void show_tick(struct engine *engine);
/* Hubs that are known, this site where it is one too, and the rules by which things are shown. */
enum err shown_load(struct engine *engine);

/* --- receive.c -------------------------------------------------------------------------------- */

void receive_message(struct engine_peer *peer, struct inbound *inbound);

/* --- hello.c ---------------------------------------------------------------------------------- */

void hello_introduce(struct engine_peer *peer);
void hello_pump(struct engine_peer *peer);
void hello_receive(struct engine_peer *peer, const struct hello *hello);
void peer_end(struct engine_peer *peer); /* its link is gone */
void peers_end(struct engine *engine);

/* --- heal.c ----------------------------------------------------------------------------------- */

/* Begins an incarnation: what this site wrote above `common` was written twice or is forgotten
 * (COMMON_ALL: nothing was, or is until then); nobody has seen a revision of it above `seen`. */
#define COMMON_ALL INT64_MAX
void heal_begin(struct engine *engine, int64_t common, int64_t seen, const char *why);
/* The same after the peer's hello has shown that writes are lost. */
struct memory;
void heal_begin_lost(struct engine_peer *peer, const struct hello *hello,
		     const struct memory *memory);
extern const char heal_is_copy[]; /* a `why`: it goes on as a site of its own */
/* Tells rows anew, and ends the heal. */
void heal_go_on(struct engine *engine);
/* It is certain who this site is. */
void heal_ready(struct engine *engine);
/* The identity of the start: a first one, the one that is there, or a new incarnation. */
void heal_start(struct engine *engine);

/* --- upkeep.c and wait.c ---------------------------------------------------------------------- */

enum err upkeep_load(struct engine *engine);
void upkeep_tick(struct engine *engine);
void waiters_look(struct engine *engine);
void waiters_end(struct engine *engine);

#endif
