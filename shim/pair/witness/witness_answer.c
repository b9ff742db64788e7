/* SPDX-License-Identifier: Apache-2.0 */
/* witness_answer.c - decodes a question and encodes its answer, for `kedge witness` and hubs. */
#include "api/proto/pair.pb-c.h"
#include "shim/base/log.h"
#include "shim/pair/witness.h"

#include <stdio.h>

static bool is_valid(const Kedge__Pair__WitnessQuestion *message)
{
	unsigned kind = (unsigned)message->kind;

	return message->pair.len == PAIR_ID_BYTES && message->box <= 1 &&
	       (kind <= QUESTION_TEACH || kind == QUESTION_FORGET) && message->turn < UINT64_MAX &&
	       (!message->credential.len || message->credential.len == PAIR_CREDENTIAL_BYTES);
}

bool witness_decode(struct bytes bytes, struct question *ret_question)
{
	Kedge__Pair__WitnessQuestion *message =
		kedge__pair__witness_question__unpack(NULL, bytes.size, bytes.data);
	bool ok = message && is_valid(message);

	if (ok) {
		*ret_question = (struct question){
			.kind = (enum question_kind)message->kind,
			.box = (uint8_t)message->box,
			.turn = message->turn,
			.run = message->run,
			.asker = message->asker,
		};
		memcpy(ret_question->pair, message->pair.data, PAIR_ID_BYTES);
		if (message->credential.len)
			memcpy(ret_question->credential, message->credential.data,
			       PAIR_CREDENTIAL_BYTES);
	}
	if (message)
		kedge__pair__witness_question__free_unpacked(message, NULL);
	return ok;
}

static bool encode(const struct reply *reply, struct buffer *answer)
{
	Kedge__Pair__WitnessAnswer message = KEDGE__PAIR__WITNESS_ANSWER__INIT;
	uint8_t packed[WITNESS_MESSAGE_BYTES_MAX];

	message.kind = (Kedge__Pair__WitnessAnswer__Kind)reply->kind;
	message.turn = reply->turn;
	message.run = reply->run;
	message.text = (char *)(uintptr_t)reply->text;
	return buffer_append(answer,
			     bytes_of(packed, kedge__pair__witness_answer__pack(&message, packed)));
}

/* Requests about unknown pairs are only counted: any client can send them and fill the log. */
static void log_answer(const struct question *question, const struct reply *reply)
{
	char name[16];

	if (question->kind == QUESTION_LOOK || reply->kind == REPLY_UNKNOWN ||
	    reply->kind == REPLY_REFUSED)
		return;
	snprintf(name, sizeof(name), "%02x%02x%02x%02x", question->pair[0], question->pair[1],
		 question->pair[2], question->pair[3]);
	log_info(question->kind == QUESTION_ASK	    ? "a member requested a vote"
		 : question->kind == QUESTION_TEACH ? "a member registered its pair or a new epoch"
						    : "a member asked to remove its pair",
		 LOG_STRING("pair", name), LOG_STRING("box", question->box ? "second" : "first"),
		 LOG_INT("turn", (int64_t)question->turn),
		 LOG_STRING("answer", reply->kind == REPLY_YES ? "yes" : "no"));
}

bool witness_answer(struct register_book *book, const struct question *question,
		    struct buffer *answer, enum answer_kind *ret_kind)
{
	struct reply reply;

	register_answer(book, question, &reply);
	log_answer(question, &reply);
	*ret_kind = reply.kind;
	return encode(&reply, answer);
}
