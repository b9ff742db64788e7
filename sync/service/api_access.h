/* SPDX-License-Identifier: Apache-2.0 */
/* api_access.h - keeps a site's credential for its own API server, and lends it to the engine.
 *
 * The leader stores an approved CertificateSigningRequest for a new key, and the controller manager
 * signs it.  The leader then saves key and certificate in its data directory, and deletes the
 * request.  The request has a fixed name, so at most one exists.  An unsigned request is replaced
 * only if it disappears or the engine restarts.
 *
 * The CA, the port and the certificate come only from rows that were written at the site and did
 * not replicate.  docs/reference/security-details.md has the reasons.
 *
 * Ownership: a part of struct sync_service.  Threads: the daemon's loop. */
#ifndef SYNC_SERVICE_API_ACCESS_H
#define SYNC_SERVICE_API_ACCESS_H

#include "shim/output/out.h"
#include "sync/apiclient/client.h"
#include "sync/core/engine/engine.h"
#include "sync/host/daemon.h"

struct problems;

/* A put or a deletion of the request. */
struct api_request_write {
	bool is_busy;
	struct arena arena;
	struct request request;
	struct op op;
	struct loop_task done;
};

struct api_access {
	bool is_configured;
	bool is_loaded; /* The file has been read, or removed if the credential is off. */
	struct api_credential current;
	struct api_credential requested; /* has a key while this member's request is stored */
	int64_t request_ms;		 /* when the last request was written */
	int64_t pause_ms;		 /* between that request and the next */
	int64_t expected_until_ms;
	int64_t ready_ms;	/* when the credential was last usable, or not needed */
	bool encrypts_requests; /* stays set, because Kubernetes deletes the evidence */
	struct api_request_write write;

	/* What the store contained at the revision `head`, which is 0 if it must be read again. */
	int64_t head;
	json_t *ca;
	bool lacks_ca; /* Its ConfigMap does not exist. */
	struct api_server server;
	const char *no_server;	/* why the API server cannot be called, or NULL */
	const char *no_request; /* why no request may be stored, or NULL */
	bool has_request;

	struct api_client client;
};

/* Call this every second, also at a follower.  It does nothing at a hub. */
void api_access_tick(struct sync_daemon *daemon);
/* Call this after the options have changed. */
void api_access_configured(struct sync_daemon *daemon);
/* Sets the hooks of a site's engine, and none at a hub. */
void api_access_extend_host(struct engine_host *host);
/* This is sync_site_config.stopped.  It drops a call in progress. */
void api_access_stop(void *daemon);
/* See engine_host.api_state. */
enum api_state api_access_state(struct sync_daemon *daemon, const char **ret_why);
/* See engine_host.lacks_control_plane. */
bool api_access_lacks_control_plane(void *context);
void api_access_add_problem(struct sync_daemon *daemon, struct problems *problems);
/* Adds nothing at a hub or at a follower. */
void api_access_put_status(struct sync_daemon *daemon, struct out *out);
void api_access_fini(struct api_access *api);

#endif
