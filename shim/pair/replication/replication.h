/* SPDX-License-Identifier: Apache-2.0 */
/* replication.h - synchronous replication.  Every group that the leader commits is stored by the
 * follower under the same revisions, and is published when both members have it.
 *
 *     leader     run ops -> ship -> COMMIT -> wait for "have" -> publish, respond -> "settled"
 *                             |                     ^                                    |
 *     follower              replay -> COMMIT -> "have", wait -----------------------> publish
 *
 * For a large group, the follower starts to apply rows while the leader still runs its ops.  It
 * commits when it has the whole group, which the leader sends after the last op.
 *
 * If both stores defer writes (deferred.h), a LEADER marks the groups that it defers.  Both members
 * then skip the COMMIT, and commit these groups together with the next ordinary one.
 *
 * The driver sets the role (election.h), which determines what the store may do:
 *
 *     role          local groups                             the peer's groups   callback
 *     WAITING       held; a stored one stays unpublished     dropped             on_quiesced
 *     DEGRADED      need one disk until on_caught_up(),      dropped             on_caught_up
 *                   then both until the session ends
 *     LEADER        always need both disks                   dropped
 *     HANDING_OVER  the current one finishes, others wait    dropped             on_quiesced
 *     CATCHING_UP,  refused with ERR_NOT_LEADER              applied, from the   on_copied
 *     FOLLOWER                                               common revision
 *
 * A member that starts to catch up sends its terms (terms.h), of which the database keeps the last
 * REPLICATION_TERMS_MAX. If its history is a prefix of the leader's, and the leader still has the
 * missing rows, and these are at most REPLICATION_CATCH_UP_BYTES, the member gets them in one
 * transaction and then each group.  Otherwise it gets a full copy, which stays beside its database
 * until the process restarts (snapshot_install.h).  The same limit applies to the state records
 * that differ (record_filter.h).
 *
 * Ownership: replication_new(); store_open() with replication_consent(); transport_new() with
 * replication_receiver(); replication_open(); store_start(); ... replication_detach();
 * transport_free(); store_stop(); replication_free(); store_close().
 * Threads: the consent runs on the writer.  Everything else, including all callbacks, runs on the
 * transport's loop.
 * Errors: a group that can be neither rolled back nor settled stops the store (FAILED_CONSENT), and
 * the process restarts. */
#ifndef SHIM_PAIR_REPLICATION_REPLICATION_H
#define SHIM_PAIR_REPLICATION_REPLICATION_H

#include "shim/pair/election/election.h"
#include "shim/pair/transport/transport.h"
#include "shim/store/store.h"

#define REPLICATION_TERMS_MAX 64
#define REPLICATION_CATCH_UP_BYTES (64LL * 1024 * 1024)

struct replication;

struct replication_config {
	uint8_t member;	      /* 0: the first, 1: the second */
	const char *data_dir; /* must stay valid; a full copy is written there */
	/* No write is in progress, and the disk has `head`: see election_quiesced().  Called once
	 * each time that the role is set to WAITING or HANDING_OVER. */
	void (*on_quiesced)(void *context, int64_t head);
	/* See election_peer_caught_up(). */
	void (*on_caught_up)(void *context);
	/* A full copy is complete, and nothing else will be applied.  The process must restart. */
	void (*on_copied)(void *context);
	/* The disk refused a group that the peer may have stored.  The process must restart, and
	 * nothing is written until then. */
	void (*on_doubt)(void *context, enum err e);
	void *context;
};

enum err replication_new(const struct replication_config *config, struct replication **ret_stream);
void replication_free(struct replication *stream);

struct store_consent replication_consent(struct replication *stream); /* for store_config */
/* For TRANSPORT_STREAM. */
struct transport_receiver replication_receiver(struct replication *stream);

/* Call it before store_start().  The role is WAITING. `loop` is the transport's loop. */
enum err replication_open(struct replication *stream, struct store *store,
			  struct transport *transport, struct loop *loop);

/* Call it before setting a role.  The rows from this revision on belong to no term (struct
 * election_facts).  With such rows, a follower gets a full copy, and a leader ends the previous
 * term before them. */
void replication_set_foreign_from(struct replication *stream, int64_t from);

/* Call it after the facts are durable, and before the peer is notified.  `epoch` is facts.epoch; in
 * a new epoch, DEGRADED begins a term.  Leases expire only in the three leading roles
 * (store_lead()). */
void replication_set_role(struct replication *stream, enum pair_role role, uint64_t epoch);
/* Call it after the election has learned that the session ended.  A degraded leader then stops
 * waiting for the peer. */
void replication_session_ended(struct replication *stream);

/* Call it before the transport is freed.  The store may keep running, but groups that need the peer
 * are held. */
void replication_detach(struct replication *stream);

/* Why a member waits before it requests the leader's data again (catchup_retry.h). */
struct catchup_delay {
	int64_t ms;	      /* the length of the wait; 0: the member does not wait */
	int64_t needed_bytes; /* not 0: the wait ends when the disk has this much free space */
	enum err error;	      /* of the latest copy; ERR_OK: it was interrupted */
};

struct replication_status {
	int64_t head; /* the newest revision on this disk, published or not */
	/* The newest settled revision; after a start, the one before the last group. */
	int64_t common;
	int64_t required; /* the same without deferred groups, which a crash may lose */
	int64_t other; /* at a leader: the follower's newest stored revision; -1: not caught up */
	int64_t copied_rows, copied_bytes; /* of a copy in progress; else 0 */
	double settle_seconds;		   /* total time that commits waited for the follower */
	uint64_t settled;		   /* the number of groups that settle_seconds covers */
	/* This process has begun a term or has been in sync, so no restore can lie in between. */
	bool is_continuous;
	bool writes_newest_term; /* the member leads, and has stored the record of its term */
	bool is_transferring;	 /* a catch-up is running, and no commit waits for the follower */
	bool is_declined;	 /* at a leader: the peer has postponed its catch-up */
	struct catchup_delay delay;
};
struct store_reader *
replication_reader(struct replication *stream); /* for use on the transport's loop */
void replication_status(struct replication *stream, struct replication_status *ret_state);

#endif
