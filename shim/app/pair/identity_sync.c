/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/identity_sync.h"

#include "shim/base/log.h"
#include "sync/enrol/identity_bundle.h"
#include "sync/enrol/site_keys.h"

#include <stdlib.h>

/* The first byte of a message. */
#define MESSAGE_REQUEST 1
#define MESSAGE_IDENTITY 2
#define MESSAGE_READS_KEYS 3 /* precedes the others since 0.6.0; see site_keys_note_peer() */

/* For how long the pair must have been in sync before a member restarts for a new identity. */
#define OPERATOR_WAIT_S 60 /* the operator is about to restart the member that has joined */
#define RECOVERY_WAIT_S 5  /* that has happened, and clients are renewing their leader leases */
#define LEADER_EXTRA_S 3   /* if both members must restart, the follower is first */
/* An identity that arrives earlier than this came with the connection, so the peer uses it. */
#define CONNECTED_S 2

struct identity_sync {
	const char *data_dir;
	struct transport *transport;
	enum pair_role role;
	uint64_t session; /* in which `agreed` was exchanged; 0: none */
	struct buffer agreed;
	uint64_t reads_keys_session; /* in which the peer last sent MESSAGE_READS_KEYS */
	bool is_peer_excluded;
	bool must_restart; /* the stored identity differs from that of the running server */
	bool awaits_operator;
	bool has_served;    /* this process may have clients */
	uint64_t settled_s; /* time in sync since the latest change of the role or the identity */
};

static bool leads(enum pair_role role)
{
	return role == PAIR_DEGRADED || role == PAIR_LEADER || role == PAIR_HANDING_OVER;
}

static void plan_restart(struct identity_sync *sync)
{
	if (sync->must_restart)
		return;
	sync->must_restart = true;
	sync->awaits_operator = sync->settled_s >= CONNECTED_S;
	sync->settled_s = 0;
}

static enum err send_frame(struct identity_sync *sync, uint8_t kind, struct bytes bundle)
{
	struct buffer message = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX + 1);
	bool ok = buffer_append(&message, bytes_of(&kind, 1)) && buffer_append(&message, bundle);
	enum err e =
		ok ? transport_send(sync->transport, 0, TRANSPORT_IDENTITY, buffer_bytes(&message))
		   : fault(ERR_NOMEM, "the sync identity for the other member");

	identity_bundle_fini(&message);
	return e;
}

static enum err send_message(struct identity_sync *sync, uint8_t kind, struct bytes bundle)
{
	enum err e = sync->is_peer_excluded
			     ? ERR_STOPPED
			     : send_frame(sync, MESSAGE_READS_KEYS, bytes_of(NULL, 0));

	return e ? e : send_frame(sync, kind, bundle);
}

/* --- sending ---------------------------------------------------------------------------------- */

static bool gather(const struct identity_sync *sync, struct buffer *bundle)
{
	char problem[ENROL_PROBLEM_BYTES] = "";

	*bundle = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	if (!identity_bundle_gather(sync->data_dir, bundle, problem))
		return true;
	log_error("pair: cannot read the sync identity to send it to the other member",
		  LOG_STRING("error", problem));
	identity_bundle_fini(bundle);
	return false;
}

/* Records the bundle that both members are believed to have, and takes its memory. */
static void agree(struct identity_sync *sync, uint64_t session, struct buffer *bundle)
{
	identity_bundle_fini(&sync->agreed);
	sync->agreed = *bundle;
	sync->session = session;
}

static bool is_agreed(const struct identity_sync *sync, struct bytes bundle)
{
	struct bytes agreed = buffer_bytes(&sync->agreed);

	return leads(sync->role) ? bytes_equal(bundle, agreed)
				 : identity_bundle_same_site(bundle, agreed);
}

/* The leader sends every change.  The follower sends only a new site identity that an operator
 * created there. */
static void send_identity(struct identity_sync *sync)
{
	uint64_t session = sync->transport ? transport_session(sync->transport) : 0;
	bool is_known = session && session == sync->session, is_leader = leads(sync->role);
	struct buffer bundle;

	if (!session || (!is_known && !is_leader) || !gather(sync, &bundle))
		return;
	if ((is_known && is_agreed(sync, buffer_bytes(&bundle))) ||
	    send_message(sync, MESSAGE_IDENTITY, buffer_bytes(&bundle))) {
		identity_bundle_fini(&bundle);
		return;
	}
	if (!is_leader)
		plan_restart(sync);
	agree(sync, session, &bundle);
}

/* --- receiving -------------------------------------------------------------------------------- */

static void receive_identity(struct identity_sync *sync, uint64_t session, struct bytes theirs)
{
	char problem[ENROL_PROBLEM_BYTES] = "";
	bool changed = false, is_another = false;
	struct buffer ours;

	if (!gather(sync, &ours))
		return;
	/* This member joined a hub before the members connected, so the pair adopts its
	 * identity. */
	if (ours.size && !theirs.size) {
		send_message(sync, MESSAGE_IDENTITY, buffer_bytes(&ours));
		agree(sync, session, &ours);
		return;
	}
	identity_bundle_fini(&ours);
	if (identity_bundle_take(sync->data_dir, theirs, &changed, &is_another, problem))
		log_error("pair: cannot store the sync identity received from the other member",
			  LOG_STRING("error", problem));
	if (!leads(sync->role)) /* the directory may be new */
		identity_bundle_follow(sync->data_dir, true);
	if (is_another) {
		log_info("pair: the pair's sync identity has changed; this member will restart to "
			 "use it");
		plan_restart(sync);
	}
	if (gather(sync, &ours))
		agree(sync, session, &ours);
}

static void receive(struct identity_sync *sync, uint64_t session, struct bytes bytes)
{
	if (bytes.size == 1 && bytes.data[0] == MESSAGE_READS_KEYS) {
		sync->reads_keys_session = session;
	} else if (bytes.size == 1 && bytes.data[0] == MESSAGE_REQUEST && leads(sync->role)) {
		sync->session = 0;
		send_identity(sync);
	} else if (bytes.size && bytes.data[0] == MESSAGE_IDENTITY) {
		receive_identity(sync, session, bytes_of(bytes.data + 1, bytes.size - 1));
	}
	site_keys_note_peer(sync->data_dir, sync->reads_keys_session != session);
}

static void on_message(void *context, uint64_t session, struct buffer *message)
{
	struct identity_sync *sync = context;

	if (!sync->is_peer_excluded)
		receive(sync, session, buffer_bytes(message));
	identity_bundle_fini(message);
	*message = BUFFER_INIT(0);
}

/* --- interface -------------------------------------------------------------------------------- */

struct transport_receiver identity_sync_receiver(struct identity_sync *sync)
{
	return (struct transport_receiver){on_message, sync};
}

void identity_sync_role(struct identity_sync *sync, enum pair_role role)
{
	if (role != sync->role) {
		sync->settled_s = 0;
		sync->awaits_operator = false;
	}
	sync->has_served |= leads(role);
	sync->role = role;
	if (leads(role) || role == PAIR_CATCHING_UP)
		identity_bundle_follow(sync->data_dir, !leads(role));
	if (leads(role))
		send_identity(sync);
	else if (role == PAIR_CATCHING_UP && sync->transport)
		send_message(sync, MESSAGE_REQUEST, bytes_of(NULL, 0));
}

enum err identity_sync_exclude_peer(struct identity_sync *sync, char problem[PROBLEM_BYTES])
{
	enum err e = site_keys_add(sync->data_dir, false, problem);

	sync->is_peer_excluded = !e;
	return e;
}

/* The restart waits until the pair is in sync, so that the peer can take over. */
bool identity_sync_tick(struct identity_sync *sync)
{
	uint64_t wait_s;

	send_identity(sync);
	if (sync->role != PAIR_LEADER && sync->role != PAIR_FOLLOWER)
		return false;
	if (sync->must_restart && !sync->has_served)
		return true;
	sync->has_served = true;
	sync->settled_s++;
	wait_s = sync->awaits_operator ? OPERATOR_WAIT_S : RECOVERY_WAIT_S;
	if (sync->role == PAIR_LEADER)
		wait_s += LEADER_EXTRA_S;
	return sync->must_restart && sync->settled_s > wait_s;
}

enum err identity_sync_new(const char *data_dir, struct identity_sync **ret_sync)
{
	struct identity_sync *sync = calloc(1, sizeof(*sync));

	if (!sync)
		return fault(ERR_NOMEM, "the pair's sync identity");
	sync->data_dir = data_dir;
	*ret_sync = sync;
	return ERR_OK;
}

void identity_sync_open(struct identity_sync *sync, struct transport *transport)
{
	sync->transport = transport;
}

void identity_sync_free(struct identity_sync *sync)
{
	if (!sync)
		return;
	identity_bundle_fini(&sync->agreed);
	free(sync);
}
