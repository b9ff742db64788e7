/* SPDX-License-Identifier: Apache-2.0 */
/* state.h - the stored state of a member: DATA_DIR/pair/state.
 *
 * The state is a small file with two slots (two_slot_file.h), so that it can be written on a full
 * disk.  It is written when the role changes, and never for a client's write.  It holds the private
 * key, so the file has mode 0600 and its directory 0700.  The second member gets its initial state
 * from the join token, which is the same record as one line of text.
 *
 * Ownership: pair_state_open() or pair_state_make(), then pair_state_close(). struct member_record
 * is a plain value.
 * Threads: one at a time.
 * Errors: a message in problem[]. */
#ifndef SHIM_PAIR_STATE_H
#define SHIM_PAIR_STATE_H

#include "shim/pair/election/election.h"
#include "shim/pair/lineage/history.h"
#include "shim/pair/transport/member_key.h"
#include "shim/pair/transport/transport.h"
#include "shim/pair/two_slot_file.h"

#define PAIR_DIRECTORY "pair"
#define PAIR_ID_BYTES 16
#define PAIR_ADDRESS_BYTES 128
#define PAIR_KEY_BYTES 1024
#define PAIR_DISK_BYTES 32
#define PAIR_CREDENTIAL_BYTES 32
#define PAIR_PROBLEM_BYTES SLOT_FILE_PROBLEM_BYTES
#define INVITATION_PREFIX "kedgepair1."
#define INVITATION_BYTES_MAX 8192

/* The two parts of the message for ERR_DAMAGED.  The cause follows the path of the file. */
#define PAIR_STATE_LOST_CAUSE \
	"is missing or corrupt, so this member does not know whether it may lead"
#define PAIR_STATE_LOST_REMEDY \
	"If the other member has the data, run `kedge pair leave` here, which renames the " \
	"database to kedge.db.left-N, and join again with a token from `kedge pair " \
	"replace` on the other member. Only if that member is lost for good, remove " \
	"pair/state and pair/member to serve this database alone"

struct member_record {
	uint8_t pair[PAIR_ID_BYTES];
	uint8_t index; /* 0: the first, 1: the second */
	uint8_t id[PAIR_ID_BYTES];
	uint8_t other_id[PAIR_ID_BYTES]; /* zeroed before the first connection */
	char key[PAIR_KEY_BYTES];	 /* PEM */
	uint8_t other_key[KEY_FINGERPRINT_BYTES];
	char listen[TRANSPORT_ADDRESSES_MAX][PAIR_ADDRESS_BYTES]; /* unused entries are "" */
	char others[TRANSPORT_ADDRESSES_MAX][PAIR_ADDRESS_BYTES];
	char witness[PAIR_ADDRESS_BYTES]; /* "": the pair has no witness */
	uint8_t witness_key[KEY_FINGERPRINT_BYTES];
	uint8_t disk[PAIR_DISK_BYTES]; /* see pair_state_disk() */
	bool is_refused;   /* the peer refused this member, because the token had been used */
	bool is_unknown;   /* at the last contact, the peer rejected this member's key */
	bool is_available; /* the policy is `available` instead of `safe` */
	/* The epoch of the latest vote request, and a random number that was stored before that
	 * request.  A member that restarts still has the number, but a clone from an earlier copy
	 * of the disk does not. */
	uint64_t requested_epoch;
	uint64_t nonce;
	struct pair_history history;
	int64_t left_at; /* the head at a clean shutdown; 0: the member runs or was killed */
	struct election_facts facts;
	uint8_t witness_credential[PAIR_CREDENTIAL_BYTES]; /* see witness_token.h; zeroed: none */
	uint64_t generation; /* see reconfigure.h, also for the next fields */
	uint64_t witness_moves;
	bool is_change_pending;
	bool is_policy_pending; /* the pending change reverses the policy */
};

struct pair_state {
	struct slot_file slots;
	struct member_record member;
};

/* KEY_NOT_FOUND: the data directory is in no pair. */
enum err pair_state_open(const char *data_dir, struct pair_state *ret_state,
			 char problem[PAIR_PROBLEM_BYTES]);
/* Reads the state without write access.  False: there is no valid state. */
bool pair_state_read(const char *data_dir, struct member_record *ret_member);
/* Creates the state and its directory.  Replaces an existing state. */
enum err pair_state_make(const char *data_dir, const struct member_record *member,
			 struct pair_state *ret_state, char problem[PAIR_PROBLEM_BYTES]);
/* Writes state->member, which is durable when the function returns. */
enum err pair_state_write(struct pair_state *state, char problem[PAIR_PROBLEM_BYTES]);
/* Records that the member has run, so that a later loss of its state is noticed.  pair_state_open()
 * then returns DAMAGED instead of KEY_NOT_FOUND. */
void pair_state_mark(const char *data_dir);
/* See slot_file_fix_blocks().  The caller holds the lock of the data directory. */
enum err pair_state_fix_blocks(struct pair_state *state, const char *data_dir,
			       char problem[PAIR_PROBLEM_BYTES]);
void pair_state_close(struct pair_state *state);
enum err pair_state_remove(const char *data_dir, char problem[PAIR_PROBLEM_BYTES]);

/* Returns an identity of the database file that changes when the file is copied or replaced.  It is
 * zeroed if there is no database. */
void pair_state_disk(const char *data_dir, uint8_t ret_disk[PAIR_DISK_BYTES]);

/* Appends the join token for a new member with this record, without a newline. */
enum err invitation_print(const struct member_record *member, struct buffer *text);
/* Ignores white space. */
enum err invitation_parse(struct bytes text, struct member_record *ret_member,
			  char problem[PAIR_PROBLEM_BYTES]);

#endif
