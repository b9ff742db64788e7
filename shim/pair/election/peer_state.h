/* SPDX-License-Identifier: Apache-2.0 */
/* word.h - what a box says of itself, as a message (PairWord of api/proto/pair.proto).
 *
 * Beside the rules' word goes the id of the box: it was made when that joined, so a token that was
 * used twice shows as two boxes with one key. */
#ifndef SHIM_PAIR_WORD_H
#define SHIM_PAIR_WORD_H

#include "shim/base/buffer.h"
#include "shim/pair/rules.h"
#include "shim/pair/state.h"

#define WORD_BYTES_MAX (2 * TERMS_BYTES_MAX)

struct word_message {
	struct pair_word word;
	uint8_t id[PAIR_ID_BYTES];
	uint64_t serial;  /* see struct pair_history, plus one; 0: the sender has release 0.3.0 */
	bool has_lineage; /* this word carries `lineage` */
	struct lineage lineage;
	unsigned incidents;    /* of the sender */
	unsigned acknowledges; /* incidents of the receiver that an operator has acknowledged */
	char refuses[200];     /* the other box, with this word; "": it does not */
};

enum err word_encode(const struct word_message *message, struct buffer *to);
enum err word_decode(struct bytes from, struct word_message *ret_message);

#endif
