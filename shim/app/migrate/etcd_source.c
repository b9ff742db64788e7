/* SPDX-License-Identifier: Apache-2.0 */
/* Keys out of a running etcd, through its API: whoever speaks it will do.  All are read at the
 * revision that it had at first, so it may be written to meanwhile.
 *
 * A kine, behind which is the MySQL or PostgreSQL of a k3s, speaks a part of it: it has no leases,
 * but gives the time to live of a key out as the id of one; and no versions.  It then becomes what
 * the SQLite file of a kine would (kine_source.c). */
#include "shim/app/migrate/heartbeat.h"
#include "shim/app/migrate/source.h"
#include "shim/base/problem.h"
#include "shim/snapshot/etcd_users.h"
#include "shim/snapshot/spool.h"
#include "sync/etcd/backup.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"

#include <stdio.h>
#include <stdlib.h>

struct etcd_source {
	struct source source;
	struct etcd_client *client;
	struct heartbeat heartbeat;
	bool is_kine;
	const struct sink *sink;
};

#define ALL_OF_KINE "/" /* it takes no range without bounds, and an apiserver's keys begin so */

static struct etcd_source *of(struct source *source)
{
	return (struct etcd_source *)source;
}

/* A lease may have ended since it was listed; then its keys are cared for by the receiver. */
static enum err leases_read(struct etcd_source *self, const struct sink *sink, char *problem)
{
	int64_t *ids = NULL;
	size_t count = 0;
	enum status status = etcd_lease_list(self->client, &ids, &count, problem);
	enum err e = ERR_OK;

	for (size_t i = 0; i < count && status == STATUS_OK && !e; i++) {
		int64_t seconds = 0;

		status = etcd_lease_ttl(self->client, ids[i], &seconds, problem);
		if (status == STATUS_OK && seconds)
			e = sink->lease(sink->context, ids[i], seconds, problem);
	}
	free(ids);
	return status == STATUS_OK ? e : ERR_MALFORMED;
}

/* The second reading wants no leases. */
static enum err on_key_of_kine(struct etcd_source *self, struct kv *kv, char *problem)
{
	const struct sink *sink = self->sink;

	kv->version = kv->create_revision == kv->mod_revision ? 1 : 2;
	return kv->lease && sink->lease ? sink->lease(sink->context, kv->lease, kv->lease, problem)
					: ERR_OK;
}

static enum err on_key(void *context, const struct kv *kv, char *problem)
{
	struct etcd_source *self = context;
	struct kv own = *kv;
	enum err e = self->is_kine ? on_key_of_kine(self, &own, problem) : ERR_OK;

	heartbeat_key(&self->heartbeat, kv->key);
	return e ? e : self->sink->key(self->sink->context, &own, problem);
}

static enum err read_keys(struct etcd_source *self, const struct sink *sink, char *problem)
{
	const struct keys_taker taker = {.key = on_key, .context = self};

	self->sink = sink;
	return keys_read(self->client, self->source.prefix, self->source.revision, &taker, problem);
}

static enum err read_all(struct source *source, const struct sink *sink, char *problem)
{
	struct etcd_source *self = of(source);
	enum err e = self->is_kine ? ERR_OK : leases_read(self, sink, problem);

	return e ? e : read_keys(self, sink, problem);
}

/* Revisions also rise while leases end, as those of events do; in a kine by one for each key. */
static enum err look_for_writer(struct etcd_source *self, int64_t *ret_revision, bool *ret_written,
				char *problem)
{
	const char *prefix = self->source.prefix;
	int64_t seen = self->source.revision, count;
	enum err e;

	do {
		e = keys_count(self->client, prefix, ret_revision, &count, problem);
		if (!e && *ret_revision > seen && self->is_kine)
			*ret_written =
				*ret_revision - self->source.revision != self->source.keys - count;
		else if (!e && *ret_revision > seen)
			e = keys_written(self->client, prefix, self->source.revision, ret_written,
					 problem);
		seen = *ret_revision;
	} while (!e && !*ret_written && heartbeat_wait(&self->heartbeat));
	return e;
}

static enum err read_again(struct source *source, const struct sink *sink, char *problem)
{
	struct etcd_source *self = of(source);
	int64_t revision = 0;
	bool written = false;
	enum err e = read_keys(self, sink, problem);

	if (!e)
		e = look_for_writer(self, &revision, &written, problem);
	if (!e && written)
		source_remark(
			source, EXTENT_SHORT,
			"The source etcd is still receiving writes. It is now at revision %lld, "
			"and writes after revision %lld were NOT imported. For the final "
			"migration, stop the API servers, then import into a new directory.",
			(long long)revision, (long long)source->revision);
	return e;
}

/* --- users ------------------------------------------------------------------------------------ */

static enum err piece_keep(void *context, struct bytes piece)
{
	struct spool *spool = context;

	if (!buffer_append(&spool->memory, piece))
		return fault(ERR_NOMEM, "a piece of a snapshot");
	return spool_settle(spool);
}

/* The file has no name but this one. */
static enum err users_take(const struct spool *spool, struct buffer *ret_record, char *problem)
{
	struct bolt *bolt = NULL;
	char path[64];
	enum err e;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", spool->fd);
	e = bolt_open(path, &bolt, problem);
	if (!e)
		e = etcd_users_read(bolt, ret_record, problem);
	bolt_close(bolt);
	return e;
}

/* No call tells what passwords are kept as: only a snapshot does. */
static void read_users(struct source *source, const char *dir)
{
	struct etcd_source *self = of(source);
	char problem[STORE_PROBLEM_BYTES] = "";
	struct spool spool;
	const struct backup_taker taker = {.piece = piece_keep, .context = &spool};
	bool has = false;
	enum status status =
		self->is_kine ? STATUS_OK : etcd_has_users(self->client, &has, problem);

	if (status == STATUS_UNIMPLEMENTED || (status == STATUS_OK && !has))
		return;
	spool_init(&spool, dir, 0);
	if (status == STATUS_OK)
		status = etcd_backup(self->client, &taker, problem);
	if (status != STATUS_OK || users_take(&spool, &source->users, problem))
		snprintf(source->users_remark, sizeof(source->users_remark),
			 "Users and roles were NOT imported, so authentication is disabled in the "
			 "new database. To import them, use a snapshot, or pass the --cert of a "
			 "user with the root role (%.300s).",
			 problem);
	spool_fini(&spool);
}

/* --- life ------------------------------------------------------------------------------------- */

static void close_source(struct source *source)
{
	buffer_fini(&source->users);
	etcd_client_free(of(source)->client);
	free(of(source));
}

static enum err look_for_kine(struct etcd_source *self, char *problem)
{
	int64_t *ids = NULL;
	size_t count = 0;
	enum status status = etcd_lease_list(self->client, &ids, &count, problem);

	free(ids);
	self->is_kine = status != STATUS_OK && strstr(problem, "lease leases is not supported");
	if (self->is_kine && !self->source.prefix[0])
		self->source.prefix = ALL_OF_KINE;
	return status == STATUS_OK || self->is_kine ? ERR_OK : ERR_MALFORMED;
}

enum err source_open_etcd(const struct etcd_access *access, const char *prefix,
			  struct source **ret_source, char problem[STORE_PROBLEM_BYTES])
{
	struct etcd_source *self = calloc(1, sizeof(*self));
	enum err e;

	if (!self)
		return problem_say(problem, fault(ERR_NOMEM, "a source"), "out of memory");
	self->source = (struct source){
		.read = read_all,
		.read_again = read_again,
		.read_users = read_users,
		.close = close_source,
		.name = access->endpoints,
		.prefix = prefix,
		.users = BUFFER_INIT(STATE_VALUE_BYTES_MAX),
	};
	heartbeat_begin(&self->heartbeat);
	e = etcd_client_new(access, &self->client, problem);
	if (!e)
		e = look_for_kine(self, problem);
	if (!e)
		e = keys_count(self->client, self->source.prefix, &self->source.revision,
			       &self->source.keys, problem);
	if (e)
		close_source(&self->source);
	else
		*ret_source = &self->source;
	return e;
}
