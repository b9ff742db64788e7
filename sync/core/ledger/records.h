/* SPDX-License-Identifier: Apache-2.0 */
/* records.h - the names under which the engine keeps its small durable records in the store, each
 * behind the prefix of its space (space.h).
 *
 *   clock/GROUP/base            the vector at a revision
 *   clock/GROUP/step/REVISION   what a merge added to it
 *   clock/GROUP/barrier         cursors of peers below it are no good
 *   clock/GROUP/cluster         a twin's cluster id at its last comparison (readmit.h)
 *   identity                    site, incarnation and where it began
 *   healing                     an incarnation that began and is not whole yet
 *   healing-seen                the newest revision of the old incarnation that a peer knew
 *   proofs:SITE                 tags of the rows in its backlogs (proofs.h)
 *   growth:SITE                 at a hub: what the site has taken of the reserve (growth.h)
 *   local-rules                 at a hub: what the site keeps local (site_rules.h)
 *   doubt                       clients wrote while one was due, from which revision on
 *   rollback                    the restore whose undoing is done, or began (rollback.h)
 *   cover                       which namespaces this site takes (cover.h)
 *   shown                       the hash of the rules and the hubs by which things are shown
 *   stamp                       the ceiling of the hybrid clock
 *   peer/SITE                   cursors, acknowledged revisions, remembered points of its log
 *   peer/reveal                 a full resync is partly merged (reveal_record.h)
 *   peer/recovery, intact:KEY   a repair has lost rows or records (recovery_record.h)
 *   staged:SITE GROUP KEY       a state that a full resync has fetched and not merged (stage.h)
 *   merged-early                a twin has only a part of a resync (early_merge.h)
 *   holds                       all that comes in of the time of a cut waits, until it is here
 *   linked/SITE                 when the link to it was last up, where gates ask for that
 *   claims                      only in old data (sync/core/engine/old_data/claims.h)
 *   unshared                    the data of a former shared site is converted (former_shared.h)
 *   held/KEY                    merged but not shown, and why
 *   needs:KEY                   the prerequisites of a guarded deletion (held_record.h)
 *   withdrawn:KEY               protections that have ended here, but not at the peer (withdrawn.h)
 *   stopped:KEY                 a rule change has stopped the replication of the key (show.c)
 *   base:KEY, hub-context       the ancestors of the fields that the site has edited (spec_base.h)
 *   written-behind              at a hub: the newest write of such a field with a held change
 *   status-is-quiet             old conflicts in the status are closed (status_conflicts.c)
 *   merges-nodes                the peer writes Nodes as delete-wins (edit_merging.h)
 *   deleted-namespaces          those that the twin may still show (deleted_namespaces.h)
 *   former-owners               the owners that objects have lost (former_owners.h)
 *   breaker                     the deletes that peers have brought lately (breaker.h)
 *   site-holds                  at a hub: the site's held changes, and decisions (site_holds.h)
 *   site-admitted               at a hub: the writes that have passed at the site (admitted.h)
 *   hub-decision                at a site: the hub's newest decision (hub_decision.h)
 *   due/KEY                     its deletion is to be completed here (complete.c)
 *   unacked/SLOT                a delete in a twin that its site has not acknowledged (unacked.h)
 *   local/KEY, deliver/KEY      writes of users in a twin that do not replicate (twin_writes.h)
 *   delivers-since              when a hub on etcd began to deliver APIServices (review_twin.c)
 *   shed                        keys whose conflicting versions were too large (shed_keys.h)
 *   siblings/KEY                there are siblings, and whether somebody should look at them
 *   lost-edits                  the edits that were lost, and their acknowledgments (lost_table.h)
 *   deleted:REVISION KEY        a deleted object (deleted.h)
 *   journal/REVISION NUMBER     siblings that a write superseded unseen
 *
 * A new kind of record ends with a colon.  On a hub from release 0.2.0, the shared sites have no
 * prefix, so a name with a slash could be taken for a record of the twin of that name.
 *
 * REVISION is 8 bytes, big-endian, so that the order of names is that of revisions.  Of a key
 * longer than NAMED_KEY_BYTES_MAX a name has the beginning and a digest. */
#ifndef SYNC_CORE_LEDGER_RECORDS_H
#define SYNC_CORE_LEDGER_RECORDS_H

#include "shim/base/arena.h"
#include "sync/core/causal/dot.h"
#include "sync/core/ledger/space.h"
#include "sync/core/message/message.h"

struct record_name record_base(enum group group);
struct record_name record_step(enum group group, int64_t revision);
bool record_step_revision(struct bytes name, int64_t *ret_revision);

struct record_name record_named(const char *text); /* of those that there are once */
struct record_name record_peer(const struct site *site);
struct record_name record_proofs(const struct site *site);
struct record_name record_growth(const struct site *site);
struct record_name record_linked(const struct site *site);
struct record_name record_barrier(enum group group);
struct record_name record_cluster(enum group group);
struct record_name record_journal(int64_t revision, uint32_t number);
/* Whether the record only preserves a value, so that it does no harm without its commit. */
bool record_is_saved_value(struct bytes name);
/* The next two names borrow the key. */
struct record_name record_deleted(int64_t revision, struct bytes key);
struct record_name record_staged(const struct site *peer, enum group group, struct bytes key);
struct record_name record_reveal(void);
/* Whether one of those two functions made the name. */
bool record_is_of_resync(struct bytes name);

/* All records of a kind are in [from, end). */
enum record_kind {
	RECORD_PEERS,
	RECORD_HELD,
	RECORD_SIBLINGS,
	RECORD_JOURNAL,
	RECORD_DUE,
	RECORD_LOCAL,
	RECORD_DELIVER,
	RECORD_STAGED,
	RECORD_NEEDS,
	RECORD_INTACT,
	RECORD_STOPPED,
	RECORD_BASE,
	RECORD_WITHDRAWN,
	RECORD_DELETED
};

void record_range(enum record_kind kind, struct record_name *ret_from, struct record_name *ret_end);
/* The one of a key, which it borrows. */
struct record_name record_of_key(enum record_kind kind, struct bytes key);
/* All of a kind, by their whole names. */
enum err records_scan(struct space_reader *reader, enum record_kind kind, state_visit_fn *fn,
		      void *context);

/* On the writer.  Ends the value; fits: whether all of it had room. */
enum err record_put(struct space_apply *apply, struct record_name name, struct buffer *value,
		    bool fits);
/* Empty: there is none. */
enum err record_get(struct space_reader *reader, struct record_name name, struct arena *arena,
		    struct bytes *ret_value);
/* One that is a number; where there is none the result stays as it is. */
enum err record_put_number(struct space_apply *apply, struct record_name name, int64_t number);
enum err record_get_number(struct space_reader *reader, struct record_name name,
			   int64_t *ret_number);

#endif
