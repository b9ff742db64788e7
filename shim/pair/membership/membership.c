/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/membership/membership.h"

#include "shim/base/user_path.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/pair/pair.h"
#include "shim/pair/transport/addresses.h"
#include "shim/pair/witness/witness_token.h"
#include "shim/store/files/data_files.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/files/seen.h"
#include "shim/store/files/set_aside.h"

#include <errno.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DATA_DIR_BYTES_MAX 4000 /* leaves room for the file names in a path of 4,096 bytes */
#define REGISTER_ATTEMPTS 3
#define NO_KEY "cannot generate a key. See the log"
#define NOT_A_MEMBER "cannot leave the pair: the data directory does not belong to a pair"

static enum err refuse(char *problem, const char *why)
{
	snprintf(problem, PAIR_PROBLEM_BYTES, "%s", why);
	return ERR_MALFORMED;
}

static enum err take_addresses(const char *text, struct member_record *member, char *problem)
{
	struct addresses addresses;

	if (!addresses_parse(text, &addresses, problem))
		return ERR_MALFORMED;
	memcpy(member->listen, addresses.list, sizeof(member->listen));
	return ERR_OK;
}

/* --- preconditions ---------------------------------------------------------------------------- */

static bool has(const char *data_dir, const char *name)
{
	char path[4096];

	snprintf(path, sizeof(path), "%s/%s", data_dir, name);
	return user_path_may_exist(path);
}

static enum err check_directory(const char *data_dir, char *problem)
{
	struct pair_state old;
	char why[PAIR_PROBLEM_BYTES] = "out of memory";
	enum err e;

	if (strlen(data_dir) > DATA_DIR_BYTES_MAX)
		return refuse(problem, "cannot use the data directory: its path is too long");
	if (!has(data_dir, PAIR_DIRECTORY "/state"))
		return ERR_OK;
	e = pair_state_open(data_dir, &old, why);
	if (e == ERR_KEY_NOT_FOUND || e == ERR_DAMAGED)
		return ERR_OK;
	if (e)
		return problem_say(problem, e, "%s", why);
	pair_state_close(&old);
	return refuse(problem,
		      "the data directory already belongs to a pair. Run `kedge pair status`"
		      " to see the pair, `kedge pair replace` to get a new token, or `kedge"
		      " pair leave` to remove this member");
}

/* --- the first member ------------------------------------------------------------------------- */

static bool make_key(char key[PAIR_KEY_BYTES], uint8_t ret_fingerprint[KEY_FINGERPRINT_BYTES])
{
	struct buffer pem = BUFFER_INIT(PAIR_KEY_BYTES - 1);
	bool ok = member_key_make(&pem) &&
		  member_key_fingerprint(buffer_bytes(&pem), ret_fingerprint);

	if (ok)
		memcpy(key, buffer_bytes(&pem).data, pem.size);
	key[ok ? pem.size : 0] = 0;
	buffer_fini(&pem);
	return ok;
}

enum err pair_invite(struct member_record *member, struct buffer *token,
		     char problem[PAIR_PROBLEM_BYTES])
{
	struct member_record other = {.index = !member->index};
	enum err e;

	memcpy(other.pair, member->pair, sizeof(other.pair));
	memcpy(other.others, member->listen, sizeof(other.others));
	other.is_available = member->is_available;
	memcpy(other.witness, member->witness, sizeof(other.witness));
	memcpy(other.witness_key, member->witness_key, sizeof(other.witness_key));
	memcpy(other.witness_credential, member->witness_credential,
	       sizeof(other.witness_credential));
	other.generation = member->generation;
	if (!make_key(other.key, member->other_key) ||
	    !member_key_fingerprint(bytes_of_string(member->key), other.other_key))
		return refuse(problem, NO_KEY);
	memset(member->other_id, 0, sizeof(member->other_id));
	memset(member->others, 0, sizeof(member->others));
	e = invitation_print(&other, token);
	explicit_bzero(&other, sizeof(other));
	return e;
}

/* Records the witness's key, and registers the pair. */
static enum err register_pair(struct member_record *member, const struct pair_plan *plan,
			      char *problem)
{
	struct witness_request question = {.kind = WITNESS_POLL, .epoch = member->facts.epoch};
	struct witness_endpoint at = {0};
	struct witness_reply reply;

	if (snprintf(at.address, sizeof(at.address), "%s", plan->witness) >= PAIR_ADDRESS_BYTES)
		return refuse(problem, "cannot use --witness: the address is too long");
	memcpy(question.pair, member->pair, sizeof(question.pair));
	if (!witness_ask(&at, &question, &reply, problem)) {
		size_t size = strlen(problem);

		snprintf(problem + size, PAIR_PROBLEM_BYTES - size,
			 ". Start `kedge witness` on that machine and open its port");
		return ERR_STORAGE;
	}
	if (plan->witness_token && !witness_token_credential(plan->witness_token, at.key,
							     member->pair, question.credential))
		return refuse(problem, "out of memory");
	question.kind = WITNESS_REGISTER;
	for (int i = 0; i < REGISTER_ATTEMPTS && (!i || reply.kind == REPLY_UNKNOWN); i++) {
		question.run = reply.run;
		if (!witness_ask(&at, &question, &reply, problem))
			return ERR_STORAGE;
	}
	if (reply.kind != REPLY_YES) {
		snprintf(problem, PAIR_PROBLEM_BYTES, "cannot register the pair at %s: %s",
			 at.address,
			 reply.text[0] ? reply.text : "the witness restarted. Try again");
		return ERR_MALFORMED;
	}
	memcpy(member->witness, at.address, sizeof(member->witness));
	memcpy(member->witness_key, at.key, sizeof(member->witness_key));
	memcpy(member->witness_credential, question.credential, sizeof(member->witness_credential));
	return ERR_OK;
}

static enum err choose_witness(struct member_record *member, const struct pair_plan *plan,
			       char *problem)
{
	bool is_none = !plan->witness || !strcmp(plan->witness, PAIR_NO_WITNESS);

	if (!is_none && strcmp(plan->witness, PAIR_HUB) != 0)
		return register_pair(member, plan, problem);
	if (plan->witness_token)
		return refuse(problem, PAIR_TOKEN_NEEDS_WITNESS);
	if (is_none)
		return ERR_OK;
	if (!data_roles_of(plan->data_dir).is_site)
		return refuse(problem,
			      "cannot use the hub as the witness: this data directory has not"
			      " joined a hub. Run `kedge join -` first");
	/* The running pair registers itself at the hub. */
	snprintf(member->witness, sizeof(member->witness), PAIR_HUB);
	return ERR_OK;
}

enum err pair_create(const struct pair_plan *plan, struct buffer *token,
		     char problem[PAIR_PROBLEM_BYTES])
{
	struct member_record member = {
		.facts = {.epoch = 1, .in_sync = true, .degraded = true},
		.is_available = plan->policy && !strcmp(plan->policy, "available"),
	};
	struct pair_state state;
	uint8_t unused[KEY_FINGERPRINT_BYTES];
	enum err e = check_directory(plan->data_dir, problem);

	if (e)
		return e;
	if (plan->policy && strcmp(plan->policy, "safe") != 0 && !member.is_available)
		return refuse(problem, "--policy must be safe or available");
	if (!plan->addresses || !plan->addresses[0])
		return refuse(problem,
			      "--address is required: the address at which the other member"
			      " reaches this one, such as 10.0.0.1:2392");
	e = take_addresses(plan->addresses, &member, problem);
	if (e)
		return e;
	if (!make_key(member.key, unused) || RAND_bytes(member.pair, sizeof(member.pair)) != 1 ||
	    RAND_bytes(member.id, sizeof(member.id)) != 1)
		return refuse(problem, NO_KEY);
	e = choose_witness(&member, plan, problem);
	if (!e)
		e = pair_invite(&member, token, problem);
	if (!e)
		e = pair_state_make(plan->data_dir, &member, &state, problem);
	if (!e)
		pair_state_close(&state);
	explicit_bzero(&member, sizeof(member));
	return e;
}

/* --- the sync identity ------------------------------------------------------------------------ */

static enum err cannot_rename(const char *path, char *problem)
{
	snprintf(problem, PAIR_PROBLEM_BYTES, "cannot rename %.300s: %s", path, strerror(errno));
	return ERR_STORAGE;
}

enum err pair_set_sync_aside(const char *data_dir, char problem[PAIR_PROBLEM_BYTES])
{
	char from[4096], to[4096], name[64];
	int number = 1;

	do
		snprintf(name, sizeof(name), "sync.left-%d", number);
	while (has(data_dir, name) && ++number < 1000);
	snprintf(from, sizeof(from), "%s/sync", data_dir);
	snprintf(to, sizeof(to), "%s/%s", data_dir, name);
	return rename(from, to) && errno != ENOENT ? cannot_rename(from, problem) : ERR_OK;
}

/* --- the second member ------------------------------------------------------------------------ */

enum err pair_join(const struct pair_plan *plan, struct bytes token,
		   char problem[PAIR_PROBLEM_BYTES])
{
	struct pair_state state;
	struct member_record member;
	enum err e = invitation_parse(token, &member, problem);

	if (!e)
		e = check_directory(plan->data_dir, problem);
	if (!e)
		e = take_addresses(plan->addresses, &member, problem);
	if (e)
		return e;
	if (!plan->overwrites && saved_db_or_database_exists(plan->data_dir) &&
	    !unused_store_is_in(plan->data_dir))
		return refuse(problem,
			      "cannot join the pair: the data directory has data, which the"
			      " other member's data would replace. Choose another --data-dir,"
			      " or pass --overwrite, which keeps the present database as"
			      " kedge.db.left-N");
	if (!plan->overwrites &&
	    (data_roles_of(plan->data_dir).is_site || data_roles_of(plan->data_dir).is_hub))
		return refuse(problem,
			      "cannot join the pair: the data directory belongs to a site or hub,"
			      " and would take the other member's identity. Choose another"
			      " --data-dir, or pass --overwrite");
	if (plan->is_dry_run)
		return ERR_OK;
	if (RAND_bytes(member.id, sizeof(member.id)) != 1)
		return refuse(problem, "cannot generate a random number");
	e = pair_set_sync_aside(plan->data_dir, problem);
	if (!e)
		e = pair_state_make(plan->data_dir, &member, &state, problem);
	if (!e)
		pair_state_close(&state);
	explicit_bzero(&member, sizeof(member));
	return e;
}

/* --- leaving ---------------------------------------------------------------------------------- */

/* Each step can be repeated.  The database may be missing, for example because an interrupted
 * command has renamed it already, and the other steps are still needed then. */
static enum err give_up_data(const char *data_dir, bool is_dry_run, char *ret_kept, char *problem)
{
	const bool has_database = saved_db_or_database_exists(data_dir);
	char path[PATH_MAX];
	enum err e = set_aside_path(data_dir, "left", path, problem);

	if (!e && !is_dry_run)
		e = pair_set_sync_aside(data_dir, problem);
	if (!e && !is_dry_run && has_database)
		e = set_aside_database(data_dir, path, problem);
	if (!e && !is_dry_run)
		seen_release(data_dir);
	if (!e && has_database)
		snprintf(ret_kept, PAIR_PROBLEM_BYTES, "%.500s", path);
	return e;
}

static enum err remove_member(const char *data_dir, bool is_dry_run, char *ret_kept, char *problem)
{
	struct pair_state state;
	struct election_facts facts = {0}; /* a member that has lost its state has no rights */
	bool is_unknown = false;
	enum err e = pair_state_open(data_dir, &state, problem);

	if (e == ERR_KEY_NOT_FOUND)
		return refuse(problem, NOT_A_MEMBER);
	if (e && e != ERR_DAMAGED)
		return e;
	if (!e) {
		facts = state.member.facts;
		is_unknown = state.member.is_unknown;
		pair_state_close(&state);
	}
	e = ERR_OK;
	if (facts.in_sync && !facts.degraded && !is_unknown)
		return refuse(problem,
			      "cannot leave the pair: it is unknown which member has the newest"
			      " data. Start both members, then stop this one. If the other"
			      " member is lost, run `kedge pair promote` here first");
	if (!is_dry_run)
		e = saved_db_put_back(data_dir, problem);
	if (!e && !facts.degraded)
		e = give_up_data(data_dir, is_dry_run, ret_kept, problem);
	return e || is_dry_run ? e : pair_state_remove(data_dir, problem);
}

static enum err lock_and_remove_member(const char *data_dir, bool is_dry_run, char *ret_kept,
				       char *problem)
{
	char why[STORE_PROBLEM_BYTES] = "";
	int lock = -1;
	enum err e;

	ret_kept[0] = 0;
	if (!data_roles_of(data_dir).is_member)
		return refuse(problem, NOT_A_MEMBER);
	if (datadir_lock(data_dir, &lock, why))
		return refuse(problem, "cannot leave the pair: a server is using the data "
				       "directory. First stop the server;"
				       " the other member then becomes the leader");
	e = remove_member(data_dir, is_dry_run, ret_kept, problem);
	datadir_unlock(lock);
	return e;
}

enum err pair_remove_member(const char *data_dir, char ret_kept[PAIR_PROBLEM_BYTES],
			    char problem[PAIR_PROBLEM_BYTES])
{
	return lock_and_remove_member(data_dir, false, ret_kept, problem);
}

enum err pair_check_removal(const char *data_dir, char ret_kept[PAIR_PROBLEM_BYTES],
			    char problem[PAIR_PROBLEM_BYTES])
{
	return lock_and_remove_member(data_dir, true, ret_kept, problem);
}
