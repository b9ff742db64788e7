/* SPDX-License-Identifier: Apache-2.0 */
/* observe.c - Election.Observe, which streams each leader and its proclamations.
 *
 * The observer reads the oldest key, or waits for the first put if there is none.  It sends that
 * key, and then each put to it.  When the key is deleted, it starts again.  As in etcd, it can miss
 * a leader that comes and goes in between. */
#include "shim/rpc/lock.h"
#include "shim/rpc/wait_queue.h"

#include "api/proto/v3election.pb-c.h"

#include <assert.h>

struct observer {
	struct loopback client; /* must be the first member */
	struct bytes prefix;
	struct bytes end;
	struct buffer leader;  /* the key of the current leader */
	int64_t next_revision; /* where the watch of that key starts */
};

static_assert(sizeof(struct observer) <= LOCK_STATE_BYTES, "it must fit into the call's state");

static struct observer *observer_of(struct loopback *client)
{
	return container_of(client, struct observer, client);
}

static void find_leader(struct loopback *client);

static void send_leader(struct loopback *client, int64_t revision, const struct kv *kv)
{
	struct call *call = client->call;
	struct wire_header header = rpc_header(rpc_of(call), revision);
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);
	size_t header_size = wire_header_size(&header);
	size_t kv_size = wire_kv_size(kv);
	uint8_t *to;

	open_access_check(call); /* If this ends the call, the message below is not sent. */
	if (!buffer_reserve(&out, pb_message_size(1, header_size) + pb_message_size(2, kv_size))) {
		call_fail(call, fault(ERR_NOMEM, "a leader of %zu bytes", kv_size));
		return;
	}
	to = pb_put_message(buffer_end(&out), 1, header_size);
	to = wire_put_header(to, &header);
	to = pb_put_message(to, 2, kv_size);
	to = wire_put_kv(to, kv);
	out.size = (size_t)(to - buffer_end(&out));
	call_send(call, &out);
}

static bool on_leader_event(struct loopback *client, int64_t header_revision,
			    const struct event *event)
{
	if (event->type == EVENT_DELETE)
		return false;
	send_leader(client, header_revision, &event->kv);
	return true;
}

static void watch_leader(struct loopback *client)
{
	struct observer *observer = observer_of(client);

	if (!call_is_ended(client->call))
		loopback_watch(client,
			       &(struct watch_spec){.key = buffer_bytes(&observer->leader),
						    .start_revision = observer->next_revision},
			       on_leader_event, find_leader);
}

static void set_leader(struct loopback *client, int64_t revision, const struct kv *kv)
{
	struct observer *observer = observer_of(client);

	observer->next_revision = revision + 1;
	observer->leader.size = 0;
	if (buffer_append(&observer->leader, kv->key))
		send_leader(client, revision, kv);
	else
		call_fail(client->call, fault(ERR_NOMEM, "a leader's key"));
}

static bool on_first_put(struct loopback *client, int64_t header_revision,
			 const struct event *event)
{
	(void)header_revision;
	if (event->type == EVENT_DELETE)
		return true;
	set_leader(client, event->kv.mod_revision, &event->kv);
	return false;
}

static void on_first(struct loopback *client, const void *answer)
{
	const Etcdserverpb__RangeResponse *range = answer;
	const struct observer *observer = observer_of(client);
	const Mvccpb__KeyValue *first = range->n_kvs ? range->kvs[0] : NULL;

	if (call_is_ended(client->call))
		return;
	if (!first) {
		const struct watch_spec spec = {.key = observer->prefix,
						.end = observer->end,
						.start_revision = range->header->revision + 1};

		loopback_watch(client, &spec, on_first_put, watch_leader);
		return;
	}
	set_leader(client, range->header->revision,
		   &(const struct kv){.key = loopback_bytes(first->key),
				      .value = loopback_bytes(first->value),
				      .create_revision = first->create_revision,
				      .mod_revision = first->mod_revision,
				      .version = first->version,
				      .lease = first->lease});
	watch_leader(client);
}

static void find_leader(struct loopback *client)
{
	const struct observer *observer = observer_of(client);

	if (!call_is_ended(client->call))
		wait_queue_ask_first(client, observer->prefix, observer->end, on_first);
}

/* etcd closes the stream without an error. */
static void on_failure(struct loopback *client, const char *text)
{
	(void)text;
	call_finish(client->call, STATUS_OK, NULL);
}

void election_observe(struct call *call, struct bytes message)
{
	const V3electionpb__LeaderRequest *request =
		loopback_begin(call, &v3electionpb__leader_request__descriptor, message);
	struct observer *observer = call_state(call);

	if (!request || !wait_queue_prefix(call, loopback_bytes(request->name), &observer->prefix,
					   &observer->end))
		return;
	observer->leader = BUFFER_INIT(ANSWER_BYTES_MAX);
	observer->client.on_failure = on_failure;
	find_leader(&observer->client);
}

bool election_observe_is_permitted(struct call *call, const struct permission *permissions,
				   const struct asker *user)
{
	const struct observer *observer = call_state(call);

	return !permission_check_range(permissions, user, MAY_READ, observer->prefix,
				       observer->end);
}

void election_observe_writable(struct call *call)
{
	loopback_resume(call_state(call));
}

void election_observe_end(struct call *call)
{
	struct observer *observer = call_state(call);

	buffer_fini(&observer->leader);
	loopback_end(&observer->client);
}
