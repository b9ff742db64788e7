/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot.c - Maintenance.Snapshot: the whole store, as a stream of blobs.
 *
 *	MAKING <--> SENDING --> CLOSED
 *
 * A pool thread makes a piece of it (shim/snapshot/etcd_image.h), then the loop sends that in
 * blobs of 32 KiB as the client takes them, and at the end the SHA-256 of all of it, which etcdctl
 * checks.
 * The place among RPC_JOBS_MAX is kept until the end, and rows are held back from the sweep as
 * long. So a client that takes it too slowly loses it, as one that does not read its list does. */
#include "shim/rpc/rpc_internal.h"

#include "shim/base/log.h"
#include "shim/base/user_path.h"
#include "shim/rpc/downgrade.h"
#include "shim/snapshot/etcd_image.h"
#include "shim/store/files/datadir.h"

#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SNAPSHOT_BLOB_BYTES (32 * 1024)
#define SNAPSHOT_PATH_BYTES 4096
#define LEFTOVER_PATTERN "kedge-snapshot-??????" /* a name from mkdtemp() */

enum snapshot_field {
	SNAPSHOT_REMAINING_BYTES = 2,
	SNAPSHOT_BLOB,
	SNAPSHOT_VERSION,
};

struct snapshot {
	struct loop_job job;
	struct call *call;
	enum { SNAPSHOT_NONE, SNAPSHOT_MAKING, SNAPSHOT_SENDING, SNAPSHOT_CLOSED } state;
	struct loop_timer deadline; /* from the first piece on */
	struct etcd_image *image;   /* the pool thread's while MAKING, like the next three */
	EVP_MD_CTX *digest;
	struct bytes piece; /* what is left of it to be sent */
	enum err err;
	int64_t total_bytes; /* 0: not known yet */
	int64_t sent_bytes;
	const char *version; /* of the storage, from the first piece on */
};

static_assert(sizeof(struct snapshot) <= SNAPSHOT_STATE_BYTES, "room of the call");

/* --- what former versions left ---------------------------------------------------------------- */

/* They wrote a copy first, into a directory of its own.  Any other file there is the user's. */
static void sweep_folder(const char *path)
{
	static const char *const names[] = {"db", "db.part"};
	char file[SNAPSHOT_PATH_BYTES + 16];

	if (!user_path_is_free_or(path, S_IFDIR))
		return;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		snprintf(file, sizeof(file), "%s/%s", path, names[i]);
		(void)user_path_remove(file, S_IFREG);
	}
	rmdir(path);
}

void snapshot_sweep(const char *snapshot_dir)
{
	DIR *dir = opendir(snapshot_dir);
	struct dirent *entry;

	if (!dir)
		return;
	while ((entry = readdir(dir))) {
		char path[SNAPSHOT_PATH_BYTES];

		if (fnmatch(LEFTOVER_PATTERN, entry->d_name, 0) != 0)
			continue;
		snprintf(path, sizeof(path), "%s/%s", snapshot_dir, entry->d_name);
		sweep_folder(path);
	}
	closedir(dir);
}

/* --- MAKING ----------------------------------------------------------------------------------- */

static enum err digest_begin(struct snapshot *snapshot)
{
	snapshot->digest = EVP_MD_CTX_new();
	if (snapshot->digest && EVP_DigestInit_ex(snapshot->digest, EVP_sha256(), NULL))
		return ERR_OK;
	return fault(ERR_NOMEM, "the digest of a snapshot");
}

static void snapshot_work(struct loop_job *job) /* pool thread */
{
	struct snapshot *snapshot = container_of(job, struct snapshot, job);
	const struct rpc_config *config = &rpc_of(snapshot->call)->config;
	enum err e = ERR_OK;

	if (!snapshot->image)
		e = digest_begin(snapshot);
	if (!e && !snapshot->image)
		e = etcd_image_open(config->store, config->snapshot_dir, &snapshot->image);
	if (!e)
		e = etcd_image_next(snapshot->image, &snapshot->piece);
	if (!e && !EVP_DigestUpdate(snapshot->digest, snapshot->piece.data, snapshot->piece.size))
		e = fault(ERR_NOMEM, "the digest of a snapshot");
	snapshot->err = e;
}

static void snapshot_made(struct loop_job *job);

static enum err make_piece(struct snapshot *snapshot)
{
	enum err e;

	snapshot->job = (struct loop_job){.work = snapshot_work, .done = snapshot_made};
	call_hold(snapshot->call);
	e = loop_offload(call_loop(snapshot->call), &snapshot->job);
	if (e)
		call_release(snapshot->call);
	else
		snapshot->state = SNAPSHOT_MAKING;
	return e;
}

static void snapshot_close(struct snapshot *snapshot)
{
	if (snapshot->state == SNAPSHOT_CLOSED)
		return;
	snapshot->state = SNAPSHOT_CLOSED;
	loop_timer_stop(&snapshot->deadline);
	etcd_image_close(snapshot->image);
	EVP_MD_CTX_free(snapshot->digest);
	rpc_job_give(rpc_of(snapshot->call));
}

/* --- SENDING ---------------------------------------------------------------------------------- */

/* `blob` bytes follow the returned place. */
static uint8_t *put_message_head(uint8_t *to, uint64_t remaining_bytes, size_t blob)
{
	to = pb_put_uint(to, SNAPSHOT_REMAINING_BYTES, remaining_bytes);
	return pb_put_message(to, SNAPSHOT_BLOB, blob);
}

static enum err send_blob(struct snapshot *snapshot, struct bytes blob)
{
	struct bytes version = bytes_of_string(snapshot->version);
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);
	uint64_t remaining = (uint64_t)(snapshot->total_bytes - snapshot->sent_bytes);
	uint8_t *to;

	if (!buffer_reserve(&out, pb_uint_size(SNAPSHOT_REMAINING_BYTES, remaining) +
					  pb_message_size(SNAPSHOT_BLOB, blob.size) +
					  pb_bytes_size(SNAPSHOT_VERSION, version)))
		return fault(ERR_NOMEM, "a blob of a snapshot");
	to = put_message_head(buffer_end(&out), remaining, blob.size);
	to = pb_put_raw(to, blob);
	to = pb_put_bytes(to, SNAPSHOT_VERSION, version);
	out.size = (size_t)(to - buffer_end(&out));
	call_send(snapshot->call, &out);
	return ERR_OK;
}

static enum err send_next(struct snapshot *snapshot)
{
	struct bytes *piece = &snapshot->piece;
	size_t size = piece->size < SNAPSHOT_BLOB_BYTES ? piece->size : SNAPSHOT_BLOB_BYTES;
	enum err e;

	snapshot->sent_bytes += (int64_t)size;
	e = send_blob(snapshot, bytes_of(piece->data, size));
	*piece = bytes_of(piece->data + size, piece->size - size);
	return e;
}

static enum err send_digest(struct snapshot *snapshot)
{
	uint8_t digest[EVP_MAX_MD_SIZE];
	unsigned size;

	if (!EVP_DigestFinal_ex(snapshot->digest, digest, &size))
		return fault(ERR_NOMEM, "the digest of a snapshot");
	return send_blob(snapshot, bytes_of(digest, size));
}

static void mark_work(struct loop_job *job) /* pool thread */
{
	const struct snapshot *snapshot = container_of(job, struct snapshot, job);

	datadir_mark_backup(rpc_of(snapshot->call)->config.snapshot_dir);
}

static void mark_done(struct loop_job *job)
{
	call_release(container_of(job, struct snapshot, job)->call);
}

/* For the age of the newest backup.  Without memory it is there all the same, and an older one is
 * told. */
static void mark_backup(struct snapshot *snapshot)
{
	snapshot->job = (struct loop_job){.work = mark_work, .done = mark_done};
	call_hold(snapshot->call);
	if (loop_offload(call_loop(snapshot->call), &snapshot->job))
		call_release(snapshot->call);
}

static void snapshot_finish(struct snapshot *snapshot)
{
	enum err e = send_digest(snapshot);

	snapshot_close(snapshot);
	if (e) {
		call_fail(snapshot->call, e);
		return;
	}
	log_info("successfully sent database snapshot to client",
		 LOG_INT("total-bytes", snapshot->total_bytes),
		 LOG_STRING("storage-version", snapshot->version));
	mark_backup(snapshot);
	call_finish(snapshot->call, STATUS_OK, NULL);
}

void maintenance_snapshot_writable(struct call *call)
{
	struct snapshot *snapshot = call_state(call);
	enum err e = ERR_OK;

	if (snapshot->state != SNAPSHOT_SENDING)
		return;
	while (!e && !call_is_full(call) && snapshot->piece.size)
		e = send_next(snapshot);
	if (!e && snapshot->piece.size)
		return;
	if (!e && snapshot->sent_bytes == snapshot->total_bytes) {
		snapshot_finish(snapshot);
		return;
	}
	if (!e)
		e = make_piece(snapshot);
	if (e) {
		snapshot_close(snapshot);
		call_fail(call, e);
	}
}

/* While the pool thread works, snapshot_made() closes. */
static void snapshot_expire(struct loop_timer *timer)
{
	struct snapshot *snapshot = container_of(timer, struct snapshot, deadline);

	if (snapshot->state == SNAPSHOT_SENDING)
		snapshot_close(snapshot);
	call_fail(snapshot->call, ERR_TIMEOUT);
}

static void snapshot_begin(struct snapshot *snapshot)
{
	snapshot->total_bytes = etcd_image_bytes(snapshot->image);
	snapshot->version = downgrade_version(&rpc_of(snapshot->call)->cluster);
	log_info("sending database snapshot to client",
		 LOG_INT("total-bytes", snapshot->total_bytes),
		 LOG_STRING("storage-version", snapshot->version));
	snapshot->deadline.fn = snapshot_expire;
	loop_timer_start(call_loop(snapshot->call), &snapshot->deadline,
			 range_time_ms((uint64_t)snapshot->total_bytes), 0);
}

static void snapshot_made(struct loop_job *job)
{
	struct snapshot *snapshot = container_of(job, struct snapshot, job);
	struct call *call = snapshot->call;

	if (snapshot->err || call_is_ended(call)) {
		snapshot_close(snapshot);
		call_fail(call, snapshot->err);
	} else {
		if (!snapshot->total_bytes)
			snapshot_begin(snapshot);
		snapshot->state = SNAPSHOT_SENDING;
		maintenance_snapshot_writable(call);
	}
	call_release(call);
}

static bool has_leader(const struct rpc_server *server)
{
	const struct lead_port *lead = &server->config.lead;

	return !lead->who || lead->who(lead->context) < LEAD_NOBODY;
}

void maintenance_snapshot(struct call *call, struct bytes message)
{
	struct snapshot *snapshot = call_state(call);
	enum err e;

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	if (rpc_of(call)->config.is_stand_in) {
		call_fail(call, ERR_DAMAGED);
		return;
	}
	if (!rpc_job_take(rpc_of(call))) {
		call_fail(call, ERR_TOO_MANY_REQUESTS);
		return;
	}
	if (!has_leader(rpc_of(call)))
		log_warn("this member has no leader and may be behind, so the snapshot may lack"
			 " acknowledged writes. Take the backup on the leader");
	snapshot->call = call;
	e = make_piece(snapshot);
	if (e) {
		snapshot_close(snapshot);
		call_fail(call, e);
	}
}

void maintenance_snapshot_end(struct call *call)
{
	struct snapshot *snapshot = call_state(call);

	if (snapshot->state == SNAPSHOT_SENDING)
		snapshot_close(snapshot);
}
