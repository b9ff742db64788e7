/* SPDX-License-Identifier: Apache-2.0 */
/* recovery.h - what hubs and sites still know after the list of sites was restored from a backup.
 *
 * A restored list lacks the sites that joined since the backup, and admits those that were removed
 * since.  Three sources repair it:
 *
 *   the hub's own copy   sites.txt is merged with the restored list as if the two had never
 *                        agreed, so the later decision about each site wins.  The *epoch* tells a
 *                        hub that another one has noticed a restore.
 *   certificates         a site's certificate contains its entry of the list, signed by the CA.
 *   revocations          every site stores the newest removals, encrypted with a key that is
 *                        derived from the CA, and sends them back whenever it connects.
 *
 * Threads and errors: as in hub.h. */
#ifndef SYNC_ENROL_RECOVERY_H
#define SYNC_ENROL_RECOVERY_H

#include "sync/enrol/hub.h"

/* --- the hub's own copy ----------------------------------------------------------------------- */

/* What a hub remembers of the list that it shares with others. */
struct enrol_memory {
	int64_t epoch;	  /* 0: none */
	int64_t version;  /* how far that epoch had advanced; 0: unknown */
	int64_t revision; /* of the list as this hub saw it last; 0: it saw none */
};

enum err enrol_hub_memory(struct enrol_hub *hub, struct enrol_memory *ret_memory,
			  char problem[ENROL_PROBLEM_BYTES]);
/* Stores the epoch.  was_restored: the shared list may lack what this hub has agreed on. */
enum err enrol_hub_enter_epoch(struct enrol_hub *hub, int64_t epoch, bool was_restored,
			       char problem[ENROL_PROBLEM_BYTES]);
/* Stores a higher version of the stored epoch.  It does not wait for the disk and reports no error,
 * because a hub that remembers a lower version only misses the restore of a very recent backup. */
void enrol_hub_advance_epoch(struct enrol_hub *hub, int64_t epoch, int64_t version);

/* --- certificates ----------------------------------------------------------------------------- */

/* The fields of a verified certificate. */
struct enrol_certified {
	const char *name;
	const char *serial;
	const char *entry; /* the comment extension; empty in certificates of earlier releases */
};

/* Puts the entry back, unless the list has a later decision about that name.  Call it only after a
 * restore: at other times a missing entry may have been deleted on purpose. */
enum err enrol_hub_rejoin(struct enrol_hub *hub, const struct enrol_certified *certified,
			  int64_t now_s, bool *ret_rejoined, char problem[ENROL_PROBLEM_BYTES]);

/* --- revocations ------------------------------------------------------------------------------ */

#define REVOCATIONS_MAX 64 /* the newest removals; each adds about 70 bytes to every hello */
#define REVOCATIONS_BYTES_MAX (16 * KIB)

/* Appends the revocations as of the last enrol_hub_refresh(), or nothing if no site was removed. */
void enrol_hub_revocations(struct enrol_hub *hub, struct buffer *sealed);
/* Whether the revocations have changed since the last call. */
bool enrol_hub_has_new_revocations(struct enrol_hub *hub);
/* Removes the sites that the revocations name.  Ignores bytes that no hub of this CA has sealed. */
enum err enrol_hub_take_revocations(struct enrol_hub *hub, struct bytes sealed, int64_t now_s,
				    size_t *ret_removed, char problem[ENROL_PROBLEM_BYTES]);

/* A site keeps the revocations in DATA_DIR/sync/revocations.  Older ones, from a restored hub, are
 * not stored. */
enum err revocations_load(const char *data_dir, struct buffer *sealed,
			  char problem[ENROL_PROBLEM_BYTES]);
enum err revocations_store(const char *data_dir, struct bytes sealed,
			   char problem[ENROL_PROBLEM_BYTES]);

#endif
