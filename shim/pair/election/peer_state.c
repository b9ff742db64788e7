/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/word.h"

#include "api/proto/pair.pb-c.h"

#include <stdio.h>
#include <string.h>

enum err word_encode(const struct word_message *message, struct buffer *to)
{
	const struct pair_word *word = &message->word;
	Kedge__Pair__PairWord out = KEDGE__PAIR__PAIR_WORD__INIT;
	struct buffer lineage = BUFFER_INIT(WORD_BYTES_MAX);
	bool ok = !message->has_lineage || lineage_encode(&message->lineage, &lineage);

	out.number = word->number;
	out.heard = word->heard;
	out.turn = word->turn;
	out.head = word->head;
	out.role = (uint32_t)word->role;
	out.level = word->level;
	out.alone = word->alone;
	out.unsure = word->unsure;
	out.led = word->led;
	out.takes = word->takes;
	out.merges = word->merges;
	out.behind = word->behind;
	out.id = (ProtobufCBinaryData){PAIR_ID_BYTES, (uint8_t *)(uintptr_t)message->id};
	out.refuses = (char *)(uintptr_t)message->refuses;
	out.serial = message->serial;
	out.lineage.data = (uint8_t *)(uintptr_t)buffer_bytes(&lineage).data;
	out.lineage.len = lineage.size;
	out.stale = word->stale;
	out.peer_restored = word->peer_restored;
	out.incidents = message->incidents;
	out.acknowledges = message->acknowledges;
	ok = ok && buffer_reserve(to, kedge__pair__pair_word__get_packed_size(&out));
	if (ok)
		to->size += kedge__pair__pair_word__pack(&out, buffer_end(to));
	buffer_fini(&lineage);
	return ok ? ERR_OK : fault(ERR_NOMEM, "a message to the peer");
}

enum err word_decode(struct bytes from, struct word_message *ret_message)
{
	Kedge__Pair__PairWord *in = kedge__pair__pair_word__unpack(NULL, from.size, from.data);
	bool ok = in && in->role <= PAIR_JOINS && in->id.len == PAIR_ID_BYTES;

	if (ok) {
		*ret_message = (struct word_message){
			.word =
				{
					.number = in->number,
					.heard = in->heard,
					.turn = in->turn,
					.head = in->head,
					.role = (enum pair_role)in->role,
					.level = in->level,
					.alone = in->alone,
					.unsure = in->unsure,
					.led = in->led,
					.takes = in->takes,
					.merges = in->merges,
					.behind = in->behind,
					.has_lineage = in->serial != 0,
					.stale = in->stale,
					.peer_restored = in->peer_restored,
				},
			.serial = in->serial,
			.has_lineage = in->lineage.len != 0,
			.incidents = in->incidents,
			.acknowledges = in->acknowledges,
		};
		memcpy(ret_message->id, in->id.data, PAIR_ID_BYTES);
		snprintf(ret_message->refuses, sizeof(ret_message->refuses), "%s", in->refuses);
		ok = !in->lineage.len || lineage_decode(bytes_of(in->lineage.data, in->lineage.len),
							&ret_message->lineage);
	}
	if (in)
		kedge__pair__pair_word__free_unpacked(in, NULL);
	return ok ? ERR_OK : ERR_MALFORMED;
}
