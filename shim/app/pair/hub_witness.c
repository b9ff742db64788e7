/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/hub_witness.h"

#include "shim/app/pair/paired.h"
#include "shim/pair/pair.h"
#include "shim/store/files/datadir.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"
#include "sync/host/join_call.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/etcd/state.h"
#include "sync/hub/hub.h"
#include "sync/mirror/mirrors.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIRECTORY "witness"

/* A member waits for WITNESS_WAIT_MS, and then repeats its request. */
static const struct etcd_patience patience = {.call_ms = 700, .again_ms = 0};

struct hub_witness {
	const struct program *program;
	char *directory;
	bool is_in_pair;
	pthread_mutex_t lock;
	struct votes *votes; /* created at the first request */
	struct votes_backend backend;
	struct etcd_client *client; /* for a hub on etcd; used under the lock of `votes` */
};

/* --- entries in etcd -------------------------------------------------------------------------- */

static struct membership_status membership_of(const struct hub_witness *witness)
{
	return hub_membership_status(sync_daemon_hub(witness->program->sync)->etcd->membership);
}

/* An entry counts only if etcd has not been restored since this hub's last poll.  A missing entry
 * has a negative version that differs in each epoch, so that a registration which was sent before a
 * restore is not accepted after it. */
static enum err backend_read(void *context, const char *path, struct buffer *contents,
			     int64_t *ret_version, char problem[PAIR_PROBLEM_BYTES])
{
	const struct hub_witness *witness = context;
	const struct range_op op = {.key = bytes_of_string(path)};
	struct restore_position position = membership_of(witness).restore.position;
	struct etcd_page page = {.capacity = 0};
	char why[STORE_PROBLEM_BYTES] = "";
	enum err e = ERR_OK;

	*ret_version = -position.epoch;
	if (etcd_range(witness->client, &op, &page, why) != STATUS_OK)
		e = ERR_AGAIN;
	else if (!page.result.kv_count)
		e = ERR_KEY_NOT_FOUND;
	else if (!buffer_append(contents, page.result.kvs->value))
		e = ERR_NOMEM;
	if (!e)
		*ret_version = page.result.kvs->mod_revision;
	etcd_page_fini(&page);
	if (e != ERR_AGAIN && restore_check(witness->client, &position, why))
		e = ERR_AGAIN;
	snprintf(problem, PAIR_PROBLEM_BYTES, "%.180s", why);
	return e;
}

/* If the transaction is sent twice, the second one finds the value that the first has written. */
static enum err backend_write(void *context, const char *path, struct bytes contents,
			      int64_t version, char problem[PAIR_PROBLEM_BYTES])
{
	const struct hub_witness *witness = context;
	const struct etcd_condition condition = {.key = bytes_of_string(path),
						 .mod_revision = version > 0 ? version : 0};
	const struct kv put = {.key = bytes_of_string(path), .value = contents};
	const struct etcd_txn txn = {
		.conditions = &condition, .condition_count = 1, .puts = &put, .put_count = 1};
	char why[STORE_PROBLEM_BYTES] = "";
	struct etcd_txn_answer answer;
	struct kv found;

	if (etcd_txn(witness->client, &txn, &found, &answer, why) != STATUS_OK) {
		snprintf(problem, PAIR_PROBLEM_BYTES, "%.180s", why);
		return ERR_AGAIN;
	}
	if (answer.is_done || (found.mod_revision && bytes_equal(found.value, contents)))
		return ERR_OK;
	snprintf(problem, PAIR_PROBLEM_BYTES,
		 "another hub answered a request of this pair at the same time");
	return ERR_OVERTAKEN;
}

static bool backend_check(void *context, char problem[PAIR_PROBLEM_BYTES])
{
	snprintf(problem, PAIR_PROBLEM_BYTES, "the hub's etcd is full");
	return !membership_of(context).health.is_full;
}

static bool use_etcd_backend(struct hub_witness *witness)
{
	const struct mirrors_config *mirrors = mirrors_config(witness->program->mirrors);
	char problem[STORE_PROBLEM_BYTES];

	if (etcd_client_new(mirrors->access, &witness->client, problem))
		return false;
	etcd_client_be_patient(witness->client, &patience);
	witness->backend =
		(struct votes_backend){backend_read, backend_write, witness, backend_check};
	votes_share(witness->votes, &witness->backend);
	return true;
}

/* --- the hub ---------------------------------------------------------------------------------- */

/* Removes all entries, because the other member of this hub may have voted since. */
static bool remove_entries(const char *path)
{
	DIR *directory = opendir(path);
	struct dirent *entry;
	bool ok = directory;

	while (ok && (entry = readdir(directory)))
		ok = entry->d_name[0] == '.' || !unlinkat(dirfd(directory), entry->d_name, 0);
	ok = ok && !fsync(dirfd(directory));
	if (directory)
		closedir(directory);
	return ok;
}

static void open_votes(struct hub_witness *witness)
{
	char problem[PAIR_PROBLEM_BYTES];

	if (witness->program->mirrors) {
		if (!votes_new(RESTORE_VOTES, &witness->votes, problem) &&
		    !use_etcd_backend(witness)) {
			votes_free(witness->votes);
			witness->votes = NULL;
		}
		return;
	}
	if ((!mkdir(witness->directory, 0700) || errno == EEXIST) &&
	    (!witness->is_in_pair || remove_entries(witness->directory)))
		votes_new(witness->directory, &witness->votes, problem);
}

static struct votes *find_votes(struct hub_witness *witness)
{
	pthread_mutex_lock(&witness->lock);
	if (!witness->votes)
		open_votes(witness);
	pthread_mutex_unlock(&witness->lock);
	return witness->votes;
}

/* An unfenced hub does not reply, because in a split brain both of its members would vote. */
static bool on_question(void *context, struct bytes bytes, enum witness_sender sender,
			struct buffer *answer)
{
	struct hub_witness *witness = context;
	struct votes *votes = paired_is_unfenced(witness->program) ? NULL : find_votes(witness);
	struct witness_request question;
	enum witness_reply_kind kind;

	if (!votes || !witness_decode(bytes, &question))
		return false;
	if (sender == SENDER_REPLACED)
		question.denial =
			"the hub refuses this machine, because another one has replaced it. "
			"Do not promote it";
	if (sender != SENDER_SITE)
		question.registration_refusal =
			"the hub registers a pair only while the pair is connected to it as a site";
	return witness_answer(votes, &question, answer, &kind);
}

enum err hub_witness_new(struct program *program)
{
	const struct config *config = &program->config;
	struct hub_witness *witness;

	if (!config->sync_listen[0] || !program->sync)
		return ERR_OK;
	witness = calloc(1, sizeof(*witness));
	if (!witness || !(witness->directory = datadir_path(config->data_dir, DIRECTORY))) {
		free(witness);
		return fault(ERR_NOMEM, "a witness");
	}
	pthread_mutex_init(&witness->lock, NULL);
	witness->is_in_pair = pair_is_configured(config->data_dir);
	witness->program = program;
	program->witness = witness;
	sync_daemon_witness(program->sync, on_question, witness);
	return ERR_OK;
}

void hub_witness_free(struct hub_witness *witness)
{
	join_call_close_kept();
	if (!witness)
		return;
	votes_free(witness->votes);
	etcd_client_free(witness->client);
	pthread_mutex_destroy(&witness->lock);
	free(witness->directory);
	free(witness);
}

/* --- a member's route to its hub -------------------------------------------------------------- */

bool hub_witness_ask(void *context, struct bytes question, const atomic_bool *must_hurry,
		     struct buffer *answer, char *problem)
{
	const struct program *program = context;
	const struct witness_asker asker = {.data_dir = program->config.data_dir,
					    .pair = pair_number(program->pair),
					    .must_hurry = must_hurry};

	return sync_ask_witness(&asker, question, answer, problem);
}
