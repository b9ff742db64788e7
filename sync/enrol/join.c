/* SPDX-License-Identifier: Apache-2.0 */
/* join.c - from a token to a site's identity.  Each step may be the last one that happens: what is
 * on the disk then lets the same command go on. */
#include "sync/enrol/join.h"

#include "shim/store/files/datadir.h"
#include "sync/enrol/address_book.h"
#include "sync/enrol/box.h"
#include "sync/enrol/file.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/join_failure.h"
#include "sync/enrol/markers.h"
#include "sync/enrol/message.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/site_keys.h"
#include "sync/enrol/text.h"

#include <openssl/sha.h>
#include <stdio.h>

#define JOINING_FILE "joining.key"
#define JOINING_BYTES_MAX (16 * KIB)

struct joining {
	const struct join_options *options;
	const struct token *token;
	char folder[PATH_BYTES];
	X509 *ca;      /* the token's */
	EVP_PKEY *key; /* ours, on the disk before anybody hears of it */
	char *problem;
};

/* --- the key ---------------------------------------------------------------------------------- */

/* A key is for one token: another hub gets another. */
static bool is_of_token(struct bytes text, const struct token *token)
{
	uint8_t digest[SHA256_DIGEST_LENGTH], found[SHA256_DIGEST_LENGTH];
	struct bytes line, name, value;

	SHA256(token->secret, TOKEN_SECRET_BYTES, digest);
	return line_next(&text, &line) && line_split(line, &name, &value) &&
	       take_hex(value, found, sizeof(found)) && !memcmp(digest, found, sizeof(found));
}

static enum err make_joining_key(struct joining *joining)
{
	struct buffer text = BUFFER_INIT(JOINING_BYTES_MAX);
	uint8_t digest[SHA256_DIGEST_LENGTH];
	enum err e;

	SHA256(joining->token->secret, TOKEN_SECRET_BYTES, digest);
	joining->key = key_make();
	e = joining->key && put_hex(&text, "token", bytes_of(digest, sizeof(digest))) &&
			    key_print(joining->key, &text)
		    ? file_replace(joining->folder, JOINING_FILE, buffer_bytes(&text),
				   joining->problem)
		    : problem_of_openssl(joining->problem, "generate a private key");
	secret_fini(&text);
	return e;
}

static enum err find_joining_key(struct joining *joining)
{
	struct buffer text = BUFFER_INIT(JOINING_BYTES_MAX);
	bool found = false;
	enum err e = file_read(joining->folder, JOINING_FILE, &text, &found, joining->problem);

	if (!e && found && is_of_token(buffer_bytes(&text), joining->token))
		joining->key = key_read(buffer_bytes(&text));
	secret_fini(&text);
	return e ? e : joining->key ? ERR_OK : make_joining_key(joining);
}

/* Under the folder's lock. */
static enum err check_folder(const struct joining *joining)
{
	struct identity_file identity = {0};
	enum err e;

	if (joining->options->replace)
		return ERR_OK;
	e = identity_load(joining->folder, &identity, joining->problem);
	if (identity.pair.key)
		e = problem_say(joining->problem, ERR_PEER_URL_EXISTS,
				"cannot join: %.200s already belongs to the site %s. To replace "
				"that identity, run `kedge join --replace -`",
				joining->options->data_dir, identity.about.name);
	identity_fini(&identity);
	return e;
}

static enum err begin(struct joining *joining)
{
	enum err e =
		folder_make(joining->options->data_dir, true, joining->folder, joining->problem);
	int lock;

	if (!e)
		e = folder_lock(joining->folder, &lock, joining->problem);
	if (e)
		return e;
	e = check_folder(joining);
	if (!e)
		e = find_joining_key(joining);
	folder_unlock(lock);
	return e;
}

/* --- the call --------------------------------------------------------------------------------- */

static enum err make_request(const struct joining *joining, struct buffer *request)
{
	const struct token *token = joining->token;
	struct buffer csr = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	uint8_t proof[PROOF_BYTES];
	struct enrol_request message = {.name = bytes_of_string(token->name),
					.proof = bytes_of(proof, PROOF_BYTES)};
	struct proof_subject subject = {.ca = bytes_of(token->ca, token->ca_bytes),
					.name = message.name};
	enum err e = ERR_OK;

	if (!request_make(joining->key, token->name, &csr))
		e = problem_of_openssl(joining->problem, "create a certificate request");
	message.csr = subject.request = buffer_bytes(&csr);
	if (!e && !proof_make(&subject, token->secret, proof))
		e = problem_of_openssl(joining->problem, "sign the request with the token");
	if (!e && enrol_request_encode(&message, request))
		e = problem_no_memory(joining->problem);
	buffer_fini(&csr);
	return e;
}

static enum err call_one(const struct joining *joining, const char *address, struct bytes ca_pem,
			 struct bytes request, struct buffer *answer)
{
	char words[ENROL_PROBLEM_BYTES] = "";
	size_t said = strlen(joining->problem);
	enum err e = joining->options->call(address, ca_pem, request, answer, words);

	if (e)
		snprintf(joining->problem + said, ENROL_PROBLEM_BYTES - said, "%s%.100s%s%s",
			 said ? "; " : "", strstr(words, address) ? "" : address,
			 strstr(words, address) ? "" : ": ",
			 said && strstr(joining->problem, words) ? "the same error" : words);
	return e;
}

/* One address after the other, until one answers. */
static enum err call(const struct joining *joining, struct buffer *answer)
{
	struct buffer request = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	struct buffer ca = BUFFER_INIT(JOINING_BYTES_MAX);
	enum err e = make_request(joining, &request);
	bool is_refused = false;

	if (!e && !certificate_print(joining->ca, &ca))
		e = problem_of_openssl(joining->problem, "encode a certificate");
	if (!e) {
		joining->problem[0] = 0;
		e = ERR_STORAGE;
	}
	for (size_t i = 0; e == ERR_STORAGE && i < joining->token->address_count; i++) {
		answer->size = 0;
		e = call_one(joining, joining->token->addresses[i], buffer_bytes(&ca),
			     buffer_bytes(&request), answer);
		is_refused |= e == ERR_MEMBER_NOT_FOUND;
		e = e ? ERR_STORAGE : ERR_OK;
	}
	buffer_fini(&request);
	buffer_fini(&ca);
	return e && is_refused ? ERR_MEMBER_NOT_FOUND : e;
}

/* --- the end ---------------------------------------------------------------------------------- */

static enum err remove_leftovers(const char *folder, char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = file_remove(folder, JOINING_FILE, problem);

	return e ? e : file_remove(folder, JOIN_FAILURE_FILE, problem);
}

enum err enrol_join_clean_up(const char *data_dir, char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];
	enum err e = datadir_sync(folder_of(data_dir, folder), problem);

	return e ? e : remove_leftovers(folder, problem);
}

static enum err save(const struct joining *joining, const struct identity_file *identity)
{
	int lock;
	enum err e = folder_lock(joining->folder, &lock, joining->problem);

	if (e)
		return e;
	e = check_folder(joining); /* somebody may have been faster */
	if (!e)
		e = markers_write(joining->folder, joining->token, joining->problem);
	if (!e)
		e = identity_save(joining->folder, identity, joining->problem);
	if (!e)
		e = remove_leftovers(joining->folder, joining->problem);
	if (!e)
		e = file_remove(joining->folder, HUB_SEEN_FILE, joining->problem);
	if (!e)
		e = file_remove(joining->folder, SITE_KEYS_FILE, joining->problem);
	if (!e)
		e = address_book_reset(joining->folder, &identity->about,
				       joining->options->pins_addresses, joining->problem);
	if (!e)
		box_let_in(joining->options->data_dir);
	folder_unlock(lock);
	return e;
}

static enum err finish(const struct joining *joining, struct bytes answer)
{
	const struct token *token = joining->token;
	struct identity_wanted wanted = {token->name, joining->key, &joining->ca, 1};
	struct identity_file identity = {0};
	enum err e = identity_of_answer(&wanted, answer, &identity, joining->problem);

	if (e)
		return e;
	identity.about.hub_count = token->address_count;
	memcpy(identity.about.hubs, token->addresses, sizeof(identity.about.hubs));
	e = save(joining, &identity);
	identity_fini(&identity);
	return e;
}

/* A certificate that ended would be said of the hub's, by whoever checks it. */
static enum err check_clock(const struct joining *joining)
{
	char now[TIME_TEXT_BYTES], until[TIME_TEXT_BYTES];
	int64_t until_s = certificate_until_s(joining->ca);

	if (joining->options->now_s <= until_s)
		return ERR_OK;
	time_print(joining->options->now_s, now);
	time_print(until_s, until);
	return problem_say(
		joining->problem, ERR_MALFORMED,
		"cannot join: this machine's clock shows %s, but the hub's CA expired at %s. "
		"Correct the clock (`timedatectl`). If the clock is right, get a new token",
		now, until);
}

enum err enrol_join(const struct join_options *options, const struct token *token,
		    char problem[ENROL_PROBLEM_BYTES])
{
	struct joining joining = {.options = options,
				  .token = token,
				  .problem = problem,
				  .ca = certificate_of_der(bytes_of(token->ca, token->ca_bytes))};
	struct buffer answer = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	enum err e = joining.ca ? check_clock(&joining)
				: problem_of_openssl(problem, "read the token's certificate");

	if (!e)
		e = begin(&joining);
	if (!e)
		e = call(&joining, &answer);
	if (!e)
		e = finish(&joining, buffer_bytes(&answer));
	buffer_fini(&answer);
	EVP_PKEY_free(joining.key);
	X509_free(joining.ca);
	return e;
}

/* --- a hub that has moved --------------------------------------------------------------------- */

static enum err refuse_move(const char *folder, char problem[ENROL_PROBLEM_BYTES])
{
	return problem_say(problem, ERR_MALFORMED,
			   "cannot change the hub's address: %.200s has not joined a hub. Run "
			   "`kedge join -` with a token from `kedge site add`",
			   folder);
}

static enum err move_locked(const char *folder, const char *const *addresses, size_t count,
			    char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_file identity = {0};
	struct enrol_identity *about = &identity.about;
	enum err e = identity_load(folder, &identity, problem);

	if (!e && !identity.pair.key)
		e = refuse_move(folder, problem);
	about->hub_count = 0;
	for (size_t i = 0; !e && i < count; i++) {
		if (about->hub_count == ENROL_ADDRESSES_MAX)
			e = problem_say(problem, ERR_MALFORMED,
					"too many hub addresses: the limit is %d",
					ENROL_ADDRESSES_MAX);
		else if (!hub_address_is_valid(bytes_of_string(addresses[i]), problem))
			e = ERR_MALFORMED;
		else
			take_text(bytes_of_string(addresses[i]), about->hubs[about->hub_count++],
				  sizeof(about->hubs[0]));
	}
	if (!e)
		e = identity_save(folder, &identity, problem);
	if (!e)
		e = address_book_reset(folder, about, true, problem);
	identity_fini(&identity);
	return e;
}

enum err enrol_move(const char *data_dir, const char *const *addresses, size_t count,
		    char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];
	int lock;
	enum err e;

	if (!file_exists(folder_of(data_dir, folder), IDENTITY_FILE))
		return refuse_move(folder, problem);
	e = folder_lock(folder, &lock, problem);
	if (!e) {
		e = move_locked(folder, addresses, count, problem);
		folder_unlock(lock);
	}
	return e;
}
