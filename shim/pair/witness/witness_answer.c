/* SPDX-License-Identifier: Apache-2.0 */
/* witness_answer.c - decodes a question and encodes its answer, for `kedge witness` and hubs. */
#include "api/proto/pair.pb-c.h"
#include "shim/base/log.h"
#include "shim/pair/witness/witness.h"

#include <stdio.h>

static bool is_valid(const Kedge__Pair__WitnessQuestion *message)
{
	unsigned kind = (unsigned)message->kind;

	return message->pair.len == PAIR_ID_BYTES && message->member <= 1 &&
	       (kind <= WITNESS_REGISTER || kind == WITNESS_FORGET) &&
	       message->epoch < UINT64_MAX &&
	       (!message->credential.len || message->credential.len == PAIR_CREDENTIAL_BYTES);
}

bool witness_decode(struct bytes bytes, struct witness_request *ret_request)
{
	Kedge__Pair__WitnessQuestion *message =
		kedge__pair__witness_question__unpack(NULL, bytes.size, bytes.data);
	bool ok = message && is_valid(message);

	if (ok) {
		*ret_request = (struct witness_request){
			.kind = (enum witness_request_kind)message->kind,
			.member = (uint8_t)message->member,
			.epoch = message->epoch,
			.run = message->run,
			.nonce = message->nonce,
		};
		memcpy(ret_request->pair, message->pair.data, PAIR_ID_BYTES);
		if (message->credential.len)
			memcpy(ret_request->credential, message->credential.data,
			       PAIR_CREDENTIAL_BYTES);
	}
	if (message)
		kedge__pair__witness_question__free_unpacked(message, NULL);
	return ok;
}

static bool encode(const struct witness_reply *reply, struct buffer *answer)
{
	Kedge__Pair__WitnessAnswer message = KEDGE__PAIR__WITNESS_ANSWER__INIT;
	uint8_t packed[WITNESS_MESSAGE_BYTES_MAX];

	message.kind = (Kedge__Pair__WitnessAnswer__Kind)reply->kind;
	message.epoch = reply->epoch;
	message.run = reply->run;
	message.text = (char *)(uintptr_t)reply->text;
	return buffer_append(answer,
			     bytes_of(packed, kedge__pair__witness_answer__pack(&message, packed)));
}

/* Requests about unknown pairs are only counted: any client can send them and fill the log. */
static void log_answer(const struct witness_request *request, const struct witness_reply *reply)
{
	char name[16];

	if (request->kind == WITNESS_POLL || reply->kind == REPLY_UNKNOWN ||
	    reply->kind == REPLY_REFUSED)
		return;
	snprintf(name, sizeof(name), "%02x%02x%02x%02x", request->pair[0], request->pair[1],
		 request->pair[2], request->pair[3]);
	log_info(request->kind == WITNESS_VOTE	     ? "a member requested a vote"
		 : request->kind == WITNESS_REGISTER ? "a member registered its pair or a new epoch"
						     : "a member asked to remove its pair",
		 LOG_STRING("pair", name), LOG_STRING("box", request->member ? "second" : "first"),
		 LOG_INT("turn", (int64_t)request->epoch),
		 LOG_STRING("answer", reply->kind == REPLY_YES ? "yes" : "no"));
}

/* A vote is denied instead of refused, because the policy `available` treats a refusal like an
 * unreachable witness. */
static void deny(struct votes *votes, struct witness_request request, struct witness_reply *reply)
{
	enum witness_request_kind kind = request.kind;

	request.kind = WITNESS_POLL;
	votes_answer(votes, &request, reply);
	if (kind != WITNESS_POLL)
		reply->kind = kind == WITNESS_VOTE ? REPLY_NO : REPLY_REFUSED;
	snprintf(reply->text, sizeof(reply->text), "%s", request.denial);
}

bool witness_answer(struct votes *votes, const struct witness_request *request,
		    struct buffer *answer, enum witness_reply_kind *ret_kind)
{
	struct witness_reply reply;

	if (request->denial)
		deny(votes, *request, &reply);
	else
		votes_answer(votes, request, &reply);
	log_answer(request, &reply);
	*ret_kind = reply.kind;
	return encode(&reply, answer);
}
