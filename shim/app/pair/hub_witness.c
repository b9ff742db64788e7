/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/hub_witness.h"

#include "shim/pair/pair.h"
#include "shim/serve/paired.h"
#include "shim/store/datadir.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"
#include "sync/mirror/mirrors.h"

#include <dirent.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLDER "witness"
#define SHELF "/sites.hub/witness"

/* A box waits for WITNESS_WAIT_MS, and then asks again. */
static const struct etcd_patience patience = {.call_ms = 700, .again_ms = 0};

struct hub_witness {
	const struct program *program;
	char *folder;
	bool is_in_pair;
	pthread_mutex_t lock;
	struct register_book *book; /* made for the first question, which may be never */
	struct register_shelf shelf;
	struct etcd_client
		*client; /* of a hub that has its sites in an etcd; for who has the book */
};

/* --- what hubs over one etcd remember --------------------------------------------------------- */

static enum err shelf_read(void *context, const char *path, struct buffer *contents,
			   int64_t *ret_version, char problem[PAIR_PROBLEM_BYTES])
{
	const struct hub_witness *witness = context;
	const struct range_op op = {.key = bytes_of_string(path)};
	struct etcd_page page = {.capacity = 0};
	char why[STORE_PROBLEM_BYTES] = "";
	enum err e = ERR_OK;

	*ret_version = 0;
	if (etcd_range(witness->client, &op, &page, why) != STATUS_OK)
		e = ERR_AGAIN;
	else if (!page.result.kv_count)
		e = ERR_KEY_NOT_FOUND;
	else if (!buffer_append(contents, page.result.kvs->value))
		e = ERR_NOMEM;
	if (!e)
		*ret_version = page.result.kvs->mod_revision;
	etcd_page_fini(&page);
	snprintf(problem, PAIR_PROBLEM_BYTES, "%.180s", why);
	return e;
}

/* Sent twice, the second one finds what the first has written. */
static enum err shelf_write(void *context, const char *path, struct bytes contents, int64_t version,
			    char problem[PAIR_PROBLEM_BYTES])
{
	const struct hub_witness *witness = context;
	const struct etcd_condition condition = {.key = bytes_of_string(path),
						 .mod_revision = version};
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

static bool share(struct hub_witness *witness)
{
	const struct mirrors_config *mirrors = mirrors_config(witness->program->mirrors);
	char problem[STORE_PROBLEM_BYTES];

	if (etcd_client_new(mirrors->access, &witness->client, problem))
		return false;
	etcd_client_be_patient(witness->client, &patience);
	witness->shelf = (struct register_shelf){shelf_read, shelf_write, witness};
	register_share(witness->book, &witness->shelf);
	return true;
}

/* --- the hub ---------------------------------------------------------------------------------- */

/* What the other box of this hub has said since is not known here. */
static bool forget(const char *path)
{
	DIR *folder = opendir(path);
	struct dirent *entry;
	bool ok = folder;

	while (ok && (entry = readdir(folder)))
		ok = entry->d_name[0] == '.' || !unlinkat(dirfd(folder), entry->d_name, 0);
	ok = ok && !fsync(dirfd(folder));
	if (folder)
		closedir(folder);
	return ok;
}

static void make_book(struct hub_witness *witness)
{
	char problem[PAIR_PROBLEM_BYTES];

	if (witness->program->mirrors) {
		if (!register_new(SHELF, &witness->book, problem) && !share(witness)) {
			register_free(witness->book);
			witness->book = NULL;
		}
		return;
	}
	if ((!mkdir(witness->folder, 0700) || errno == EEXIST) &&
	    (!witness->is_in_pair || forget(witness->folder)))
		register_new(witness->folder, &witness->book, problem);
}

static struct register_book *find_book(struct hub_witness *witness)
{
	pthread_mutex_lock(&witness->lock);
	if (!witness->book)
		make_book(witness);
	pthread_mutex_unlock(&witness->lock);
	return witness->book;
}

/* Two boxes of a hub that went on apart would both say yes. */
static bool on_question(void *context, struct bytes bytes, bool is_ours, struct buffer *answer)
{
	struct hub_witness *witness = context;
	struct register_book *book = paired_is_unsure(witness->program) ? NULL : find_book(witness);
	struct question question;
	enum answer_kind kind;

	if (!book || !witness_decode(bytes, &question))
		return false;
	if (!is_ours)
		question.registration_refusal =
			"the hub registers a pair only while the pair is connected to it as a site";
	return witness_answer(book, &question, answer, &kind);
}

enum err hub_witness_new(struct program *program)
{
	const struct config *config = &program->config;
	struct hub_witness *witness;

	if (!config->sync_listen[0])
		return ERR_OK;
	witness = calloc(1, sizeof(*witness));
	if (!witness || !(witness->folder = datadir_path(config->data_dir, FOLDER))) {
		free(witness);
		return fault(ERR_NOMEM, "a witness");
	}
	pthread_mutex_init(&witness->lock, NULL);
	witness->is_in_pair = pair_is_here(config->data_dir);
	witness->program = program;
	program->witness = witness;
	sync_daemon_witness(program->sync, on_question, witness);
	return ERR_OK;
}

void hub_witness_free(struct hub_witness *witness)
{
	if (!witness)
		return;
	register_free(witness->book);
	etcd_client_free(witness->client);
	pthread_mutex_destroy(&witness->lock);
	free(witness->folder);
	free(witness);
}

/* --- a box ------------------------------------------------------------------------------------ */

bool hub_witness_ask(void *context, struct bytes question, struct buffer *answer, char *problem)
{
	const struct program *program = context;

	return sync_ask_witness(program->config.data_dir, pair_number(program->pair), question,
				answer, problem);
}
