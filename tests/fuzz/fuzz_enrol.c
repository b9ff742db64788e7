/* SPDX-License-Identifier: Apache-2.0 */
/* Tokens, messages and files of identities, from bytes that no kedge made.
 *
 * What must hold: everything is taken or refused in words; what was taken and is written again
 * comes back the same; a hub gives nothing to who has neither token nor key. */
#include "tests/fuzz/fuzz.h"

#include "sync/enrol/identity.h"
#include "sync/enrol/key_claim.h"
#include "sync/enrol/list.h"
#include "sync/enrol/message.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

#define NOW_S INT64_C(1800000000)
#define PATH_BYTES (FUZZ_PATH_BYTES + 32)

static char folder[FUZZ_PATH_BYTES];
static struct enrol_hub *hub;
static EVP_PKEY *key; /* of a site that asked */

static void clean_up(void)
{
	EVP_PKEY_free(key);
	enrol_hub_close(hub);
	fuzz_folder_remove(folder);
}

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	static const char *const address[] = {"hub:2390"};
	struct enrol_invitation invitation = {.name = "a",
					      .addresses = address,
					      .address_count = 1,
					      .valid_s = 60,
					      .now_s = NOW_S};
	struct buffer token = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES];

	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_folder_make(folder);
	fuzz_must(!enrol_hub_open(folder, NOW_S, &hub, problem));
	fuzz_must(!enrol_hub_add(hub, &invitation, &token, problem));
	buffer_fini(&token);
	key = key_make();
	fuzz_must(key != NULL);
	atexit(clean_up);
	return 0;
}

static void must_be_words(enum err e, const char *problem)
{
	fuzz_must(e == ERR_OK || e == ERR_MALFORMED || e == ERR_DAMAGED);
	if (e)
		fuzz_must_say(problem[0] && strlen(problem) < ENROL_PROBLEM_BYTES, problem);
}

/* --- tokens ----------------------------------------------------------------------------------- */

static void must_print(const struct token *token)
{
	struct buffer text = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct token again;
	enum err e;

	fuzz_must(!token_print(token, &text));
	e = token_parse(buffer_bytes(&text), &again, problem);
	must_be_words(e, problem);
	if (e) /* whole, but its certificate is none */
		fuzz_must_say(strstr(problem, "the token is complete"), problem);
	else
		fuzz_must(!memcmp(token, &again, sizeof(again)));
	buffer_fini(&text);
}

static void token_of_text(struct bytes text)
{
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct token token;
	enum err e = token_parse(text, &token, problem);

	must_be_words(e, problem);
	if (!e)
		must_print(&token);
}

/* Past the checksum. */
static void token_of_message(struct bytes bytes)
{
	struct buffer again = BUFFER_INIT(ENROL_TOKEN_BYTES_MAX);
	struct token token, back;

	if (token_decode(bytes, &token))
		return;
	memset(token.name + strlen(token.name), 0, sizeof(token.name) - strlen(token.name));
	fuzz_must(!token_encode(&token, &again));
	fuzz_must(!token_decode(buffer_bytes(&again), &back));
	fuzz_must(!strcmp(token.name, back.name) && token.ca_bytes == back.ca_bytes);
	fuzz_must(!memcmp(token.ca, back.ca, token.ca_bytes));
	fuzz_must(token.expires_s == back.expires_s && token.address_count == back.address_count);
	for (size_t i = 0; i < token.address_count; i++)
		fuzz_must(!strcmp(token.addresses[i], back.addresses[i]));
	fuzz_must(token.name_from == back.name_from);
	must_print(&back);
	buffer_fini(&again);
}

/* --- messages --------------------------------------------------------------------------------- */

/* The key that the endorsements name has signed nothing, and no site has joined this hub. */
static void must_not_endorse(const struct enrol_request *request)
{
	struct wire wire = wire_of(request->endorsements);
	uint8_t former[KEY_FINGERPRINT_BYTES] = {0};
	struct bytes named;

	if (wire_take_bytes(&wire, SIZE_MAX, &named))
		SHA256(named.data, named.size, former);
	fuzz_must(!endorsement_holds(request->endorsements, request->csr, former));
	fuzz_must(!key_claim_is_replaced(hub, request->endorsements));
}

static void request_of(struct bytes bytes)
{
	struct buffer again = BUFFER_INIT(2 * ENROL_MESSAGE_BYTES_MAX),
		      answer = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct enrol_request request, back;
	enum err e = enrol_hub_answer(hub, bytes, NOW_S, &answer, problem);

	fuzz_must(e == ERR_MALFORMED || e == ERR_MEMBER_NOT_FOUND);
	fuzz_must(problem[0] && !answer.size);
	if (!enrol_request_decode(bytes, &request)) {
		fuzz_must(!enrol_request_encode(&request, &again));
		fuzz_must(!enrol_request_decode(buffer_bytes(&again), &back));
		fuzz_must(bytes_equal(request.name, back.name));
		fuzz_must(bytes_equal(request.csr, back.csr));
		fuzz_must(bytes_equal(request.proof, back.proof));
		fuzz_must(bytes_equal(request.endorsements, back.endorsements));
		must_not_endorse(&request);
	}
	buffer_fini(&again);
	buffer_fini(&answer);
}

static void answer_of(struct bytes bytes)
{
	struct buffer again = BUFFER_INIT(2 * ENROL_MESSAGE_BYTES_MAX);
	struct identity_wanted wanted = {.name = "a", .key = key};
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct enrol_answer answer, back;
	struct identity_file identity;

	/* No answer is for a key that is new in each run. */
	fuzz_must(identity_of_answer(&wanted, bytes, &identity, problem) == ERR_MALFORMED);
	fuzz_must(problem[0]);
	if (!enrol_answer_decode(bytes, &answer)) {
		fuzz_must(!enrol_answer_encode(&answer, &again));
		fuzz_must(!enrol_answer_decode(buffer_bytes(&again), &back));
		fuzz_must(bytes_equal(answer.certificate, back.certificate));
		fuzz_must(answer.ca_count == back.ca_count && answer.issued_s == back.issued_s);
		for (size_t i = 0; i < answer.ca_count; i++)
			fuzz_must(bytes_equal(answer.ca[i], back.ca[i]));
	}
	buffer_fini(&again);
}

/* --- files ------------------------------------------------------------------------------------ */

static void list_of(struct bytes bytes)
{
	struct buffer again = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct site_list list = {0}, back = {0};
	enum err e;

	e = list_parse(bytes, &list, problem);
	must_be_words(e, problem);
	if (!e) {
		fuzz_must(!list_print(&list, &again));
		fuzz_must_say(!list_parse(buffer_bytes(&again), &back, problem), problem);
		fuzz_must(list.count == back.count && list.address_count == back.address_count);
		for (size_t i = 0; i < list.count; i++)
			fuzz_must(!memcmp(&list.sites[i], &back.sites[i], sizeof(*back.sites)));
	}
	list_fini(&list);
	list_fini(&back);
	buffer_fini(&again);
}

static void identity_of(struct bytes bytes)
{
	char path[PATH_BYTES], problem[ENROL_PROBLEM_BYTES] = "";
	struct identity_file identity, back;
	enum err e;

	snprintf(path, sizeof(path), "%s/" IDENTITY_FILE, folder);
	fuzz_file_write(path, bytes);
	e = identity_load(folder, &identity, problem);
	must_be_words(e, problem);
	fuzz_must(!e == (identity.pair.key != NULL));
	if (!e) {
		fuzz_must_say(!identity_save(folder, &identity, problem), problem);
		fuzz_must_say(!identity_load(folder, &back, problem), problem);
		fuzz_must(!memcmp(&identity.about, &back.about, sizeof(back.about)));
		fuzz_must(identity.ca_count == back.ca_count);
		fuzz_must(EVP_PKEY_eq(identity.pair.key, back.pair.key) == 1);
		identity_fini(&back);
	}
	identity_fini(&identity);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const targets[])(struct bytes) = {
		token_of_text, token_of_message, request_of, answer_of, list_of, identity_of,
	};
	struct fuzz_input input = fuzz_input_of(data, size);
	unsigned target = fuzz_byte(&input) % (sizeof(targets) / sizeof(targets[0]));

	targets[target](fuzz_rest(&input));
	return 0;
}
