/* SPDX-License-Identifier: Apache-2.0 */
/* state.h - what a box knows of its pair: DATA_DIR/pair/state.
 *
 * One small file of two slots (slots.h), so that it can be written on a full disk; written when
 * roles change, never for a write.  It holds the private key: mode 0600, in a folder of mode 0700.
 * A second box begins with what its invitation says, which is the same record as one line of text.
 *
 * Ownership: pair_state_open(), pair_state_make() .. pair_state_close(); struct pair_box is a plain
 * value.  Threads: one at a time.
 * Errors: a word for people in problem[]. */
#ifndef SHIM_PAIR_STATE_H
#define SHIM_PAIR_STATE_H

#include "shim/pair/box_key.h"
#include "shim/pair/history.h"
#include "shim/pair/line.h"
#include "shim/pair/rules.h"
#include "shim/pair/slots.h"

#define PAIR_FOLDER "pair"
#define PAIR_ID_BYTES 16
#define PAIR_ADDRESS_BYTES 128
#define PAIR_KEY_BYTES 1024
#define PAIR_DISK_BYTES 32
#define PAIR_CREDENTIAL_BYTES 32
#define PAIR_PROBLEM_BYTES SLOTS_PROBLEM_BYTES
#define INVITATION_PREFIX "kedgepair1."
#define INVITATION_BYTES_MAX 8192

struct pair_box {
	uint8_t pair[PAIR_ID_BYTES];
	uint8_t box; /* 0: the first, 1: the second */
	uint8_t id[PAIR_ID_BYTES];
	uint8_t other_id[PAIR_ID_BYTES]; /* zeroed before they met */
	char key[PAIR_KEY_BYTES];	 /* PEM */
	uint8_t other_key[BOX_FINGERPRINT_BYTES];
	char listen[LINE_ADDRESSES_MAX][PAIR_ADDRESS_BYTES]; /* "" behind the last */
	char others[LINE_ADDRESSES_MAX][PAIR_ADDRESS_BYTES];
	char witness[PAIR_ADDRESS_BYTES]; /* "": the first box is its own */
	uint8_t witness_key[BOX_FINGERPRINT_BYTES];
	uint8_t disk[PAIR_DISK_BYTES]; /* see pair_state_disk() */
	bool is_refused;	       /* by the other box: another one had used the token before */
	bool is_unknown;   /* the other box did not know its key when it last answered */
	bool is_available; /* the policy; else it is `safe` */
	/* The newest turn that the witness was asked for, and a random number noted before that.
	 * A box that was started anew has it; one that runs from a copy of this disk has not. */
	uint64_t asked_turn;
	uint64_t asker;
	struct pair_history history;
	int64_t left_at; /* the head when the process ended as planned; 0: it runs, or was killed */
	struct pair_facts facts;
	uint8_t witness_credential[PAIR_CREDENTIAL_BYTES]; /* see witness_token.h; zeroed: none */
	uint64_t generation;				   /* see reconfigure.h, as the next */
	bool is_change_pending;
};

struct pair_state {
	struct slots slots;
	struct pair_box box;
};

/* KEY_NOT_FOUND: this folder is in no pair. */
enum err pair_state_open(const char *data_dir, struct pair_state *ret_state,
			 char problem[PAIR_PROBLEM_BYTES]);
/* Makes the folder, too; an older state is replaced. */
enum err pair_state_make(const char *data_dir, const struct pair_box *box,
			 struct pair_state *ret_state, char problem[PAIR_PROBLEM_BYTES]);
/* state->box, durable when it returns. */
enum err pair_state_write(struct pair_state *state, char problem[PAIR_PROBLEM_BYTES]);
void pair_state_close(struct pair_state *state);
enum err pair_state_remove(const char *data_dir, char problem[PAIR_PROBLEM_BYTES]);

/* What differs when the database is copied or replaced; zeroed: there is none. */
void pair_state_disk(const char *data_dir, uint8_t ret_disk[PAIR_DISK_BYTES]);

/* The record of a box that has yet to join, as text without a newline. */
enum err invitation_print(const struct pair_box *box, struct buffer *text);
/* White space does not count. */
enum err invitation_parse(struct bytes text, struct pair_box *ret_box,
			  char problem[PAIR_PROBLEM_BYTES]);

#endif
