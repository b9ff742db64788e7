/* SPDX-License-Identifier: Apache-2.0 */
/* The witness protocol: arbitrary bytes, and well-formed requests of two members and their clones.
 *
 * What must hold: every request that can be decoded gets a reply that can be decoded.  A pair that
 * is not registered gets no vote.  The vote for an epoch goes to one requester, and is stored
 * before the reply, also if the witness restarts in between. */
#include "tests/fuzz/fuzz.h"

#include "shim/pair/witness/witness.h"

#include "api/proto/pair.pb-c.h"

#include <string.h>

/* The storage of the witness.  It has one entry, because all requests are for one pair. */
struct storage {
	uint8_t entry[64];
	size_t size;
	int64_t version;
	bool is_failing;
};

struct scene {
	struct storage storage;
	struct votes_backend backend;
	struct votes *votes;
	bool has_vote;
	struct witness_request vote; /* the latest request that was granted */
};

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	return 0;
}

static enum err storage_read(void *context, const char *path, struct buffer *contents,
			     int64_t *ret_version, char problem[PAIR_PROBLEM_BYTES])
{
	const struct storage *storage = context;

	(void)path;
	problem[0] = 0;
	*ret_version = storage->version;
	fuzz_must(buffer_append(contents, bytes_of(storage->entry, storage->size)));
	return storage->version ? ERR_OK : ERR_KEY_NOT_FOUND;
}

static enum err storage_write(void *context, const char *path, struct bytes contents,
			      int64_t version, char problem[PAIR_PROBLEM_BYTES])
{
	struct storage *storage = context;

	(void)path;
	problem[0] = 0;
	if (storage->is_failing)
		return ERR_STORAGE;
	fuzz_must(version == storage->version && contents.size <= sizeof(storage->entry));
	if (contents.size)
		memcpy(storage->entry, contents.data, contents.size);
	storage->size = contents.size;
	storage->version++;
	return ERR_OK;
}

static void restart(struct scene *scene)
{
	char problem[PAIR_PROBLEM_BYTES];

	votes_free(scene->votes);
	fuzz_must(!votes_new("votes", &scene->votes, problem));
	votes_share(scene->votes, &scene->backend);
}

static void check_vote(struct scene *scene, const struct witness_request *request)
{
	const struct witness_request *last = &scene->vote;
	uint64_t stored;

	fuzz_must(scene->storage.size >= sizeof(stored));
	memcpy(&stored, scene->storage.entry, sizeof(stored));
	fuzz_must(stored == request->epoch + 1);
	fuzz_must(!scene->has_vote || request->epoch >= last->epoch);
	if (scene->has_vote && request->epoch == last->epoch) {
		fuzz_must(request->member == last->member);
		/* Release 0.3.0 sends no nonce. */
		fuzz_must(request->nonce == last->nonce || !request->nonce || !last->nonce);
		return;
	}
	scene->has_vote = true;
	scene->vote = *request;
}

static void serve(struct scene *scene, struct bytes bytes)
{
	struct buffer answer = BUFFER_INIT(WITNESS_MESSAGE_BYTES_MAX);
	bool was_registered = scene->storage.size;
	Kedge__Pair__WitnessAnswer *reply;
	struct witness_request request;
	enum witness_reply_kind kind;

	if (!witness_decode(bytes, &request))
		return;
	memset(request.pair, 0, sizeof(request.pair));
	fuzz_must(witness_answer(scene->votes, &request, &answer, &kind));
	reply = kedge__pair__witness_answer__unpack(NULL, answer.size, buffer_bytes(&answer).data);
	fuzz_must(reply && (int)reply->kind == (int)kind);
	kedge__pair__witness_answer__free_unpacked(reply, NULL);
	buffer_fini(&answer);
	if (kind == REPLY_YES && request.kind == WITNESS_FORGET)
		scene->has_vote = false;
	if (kind == REPLY_YES && request.kind == WITNESS_VOTE) {
		fuzz_must(was_registered);
		check_vote(scene, &request);
	}
}

static void serve_well_formed(struct scene *scene, struct fuzz_input *input)
{
	static const enum witness_request_kind kinds[] = {WITNESS_VOTE, WITNESS_REGISTER,
							  WITNESS_POLL, WITNESS_FORGET};
	Kedge__Pair__WitnessQuestion message = KEDGE__PAIR__WITNESS_QUESTION__INIT;
	uint8_t pair[PAIR_ID_BYTES] = {0}, packed[WITNESS_MESSAGE_BYTES_MAX];

	message.kind = (Kedge__Pair__WitnessQuestion__Kind)kinds[fuzz_below(input, 4)];
	message.pair = (ProtobufCBinaryData){sizeof(pair), pair};
	message.member = fuzz_below(input, 2);
	message.epoch = fuzz_below(input, 8);
	message.nonce = fuzz_below(input, 4);
	message.run = (uint64_t)scene->storage.version + 1;
	serve(scene, bytes_of(packed, kedge__pair__witness_question__pack(&message, packed)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_input input = fuzz_input_of(data, size);
	struct scene scene = {.backend = {storage_read, storage_write, &scene.storage, NULL}};

	restart(&scene);
	while (fuzz_more(&input)) {
		unsigned action = fuzz_below(&input, 8);

		if (action == 7)
			restart(&scene);
		else if (action == 6)
			scene.storage.is_failing = !scene.storage.is_failing;
		else if (action == 5)
			serve(&scene, fuzz_bytes(&input, 255));
		else
			serve_well_formed(&scene, &input);
	}
	votes_free(scene.votes);
	return 0;
}
