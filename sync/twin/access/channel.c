/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/channel.h"

/* The window grows and shrinks at these delays, which are in addition to the round trip. */
#define GROW_MS 250
#define SHRINK_MS 600

static void send_message(struct access_channel *channel, const struct access_message *message)
{
	channel->host.send(channel->host.context, message);
}

void access_channel_init(struct access_channel *channel, const struct access_channel_host *host)
{
	*channel = (struct access_channel){.host = *host};
	list_init(&channel->sessions);
}

bool access_channel_has_room(const struct access_channel *channel, struct access_error *error)
{
	return channel->session_count < ACCESS_SESSIONS_MAX ||
	       access_fail(error, HTTP_STATUS_TOO_MANY_REQUESTS,
			   "the site has reached its limit of %d open sessions. End another logs, "
			   "exec or port-forward command",
			   ACCESS_SESSIONS_MAX);
}

/* --- the end of a session --------------------------------------------------------------------- */

static void close_session(struct access_session *session, const struct access_error *error)
{
	list_remove(&session->node);
	session->channel->session_count--;
	buffer_fini(&session->unwritten);
	session->ops->close(session, error);
}

void access_channel_fini(struct access_channel *channel)
{
	static const struct access_error broken = {
		.status = HTTP_STATUS_SERVICE_UNAVAILABLE,
		.text = "the connection between the site and the hub ended. The command may have "
			"started, "
			"so check its effect before you repeat it"};

	list_for_each_safe (node, next, &channel->sessions)
		close_session(container_of(node, struct access_session, node), &broken);
}

void access_channel_refuse(struct access_channel *channel, uint64_t id,
			   const struct access_error *error)
{
	send_message(channel, &(struct access_message){.session = id,
						       .step = ACCESS_END,
						       .status = error->status,
						       .data = bytes_of_string(error->text)});
}

void access_session_end(struct access_session *session, const struct access_error *error)
{
	static const struct access_error none;

	if (!session->has_peer_ended)
		access_channel_refuse(session->channel, session->id, error ? error : &none);
	close_session(session, error);
}

/* --- sending ---------------------------------------------------------------------------------- */

static size_t smaller(size_t a, size_t b)
{
	return a < b ? a : b;
}

static struct access_session *next_sender(struct access_channel *channel)
{
	list_for_each (node, &channel->sessions) {
		struct access_session *session = container_of(node, struct access_session, node);

		if (session->is_readable && session->credit && !session->has_peer_ended)
			return session;
	}
	return NULL;
}

static void send_data(struct access_session *session, struct bytes data)
{
	struct access_channel *channel = session->channel;

	session->credit -= data.size;
	session->sent_bytes += data.size;
	channel->in_flight_bytes += data.size;
	list_remove(&session->node);
	list_append(&channel->sessions, &session->node);
	send_message(channel, &(struct access_message){.session = session->id, .data = data});
}

/* Lets the sessions send in turn until the window is full. */
static void fill_window(struct access_channel *channel)
{
	size_t size_max = smaller(ACCESS_DATA_BYTES_MAX, channel->window.size / 2);
	struct access_session *session;
	uint8_t data[ACCESS_DATA_BYTES_MAX];

	while (channel->in_flight_bytes < channel->window.size &&
	       (session = next_sender(channel))) {
		ssize_t size =
			session->ops->read(session, data, smaller(size_max, session->credit));

		if (size > 0)
			send_data(session, bytes_of(data, (size_t)size));
		else if (size == ACCESS_AGAIN)
			session->is_readable = false;
		else
			access_session_end(session, NULL);
	}
}

static void pump(struct access_channel *channel)
{
	size_t before = channel->in_flight_bytes;

	fill_window(channel);
	if (!channel->timed.size && channel->in_flight_bytes > before) {
		channel->timed =
			(struct timed_batch){channel->in_flight_bytes, channel->host.now_ms()};
		channel->timed_bytes_left = channel->in_flight_bytes;
	}
	list_for_each (node, &channel->sessions) {
		struct access_session *session = container_of(node, struct access_session, node);

		if (session->is_accepted)
			session->ops->wait(session, !session->is_readable, session->unwritten.size);
	}
}

/* --- receiving -------------------------------------------------------------------------------- */

/* Returns the number of bytes that have left the buffer.  A failed write does not end the session,
 * because the last output and the exit status of a command may still be unread. */
static uint32_t flush(struct access_session *session)
{
	struct bytes all = buffer_bytes(&session->unwritten);
	size_t done = 0;

	while (done < all.size && !session->discards) {
		ssize_t size =
			session->ops->write(session, bytes_of(all.data + done, all.size - done));

		if (size == ACCESS_AGAIN)
			break;
		session->discards = !size;
		done += (size_t)size;
	}
	if (session->discards)
		done = all.size;
	if (done)
		memmove(session->unwritten.data + BUFFER_HEADROOM, all.data + done,
			all.size - done);
	session->unwritten.size -= done;
	return (uint32_t)done;
}

/* Data for a session that has ended is acknowledged too, because it occupies the peer's window. */
static void receive_data(struct access_channel *channel, struct access_session *session,
			 const struct access_message *message)
{
	static const struct access_error overrun = {
		.status = HTTP_STATUS_BAD_GATEWAY,
		.text = "the peer sent data that the session could not accept"};
	struct access_message ack = {.session = message->session,
				     .step = ACCESS_ACK,
				     .received = (uint32_t)message->data.size};

	if (session && session->is_accepted && buffer_append(&session->unwritten, message->data)) {
		session->received_bytes += message->data.size;
		ack.credit = flush(session);
	} else if (session) {
		access_session_end(session, &overrun);
	}
	send_message(channel, &ack);
}

static void receive_ack(struct access_channel *channel, struct access_session *session,
			const struct access_message *ack)
{
	channel->in_flight_bytes -= smaller(ack->received, channel->in_flight_bytes);
	channel->timed_bytes_left -= smaller(ack->received, channel->timed_bytes_left);
	if (!channel->timed_bytes_left)
		pace_answered(&channel->window, &channel->timed, channel->host.now_ms());
	if (session)
		session->credit += smaller(ack->credit, ACCESS_CREDIT_BYTES - session->credit);
}

static void receive_end(struct access_session *session, const struct access_message *end)
{
	struct access_error error = {.status = end->status};

	session->has_peer_ended = true;
	if (end->data.size)
		memcpy(error.text, end->data.data, smaller(end->data.size, sizeof(error.text) - 1));
	if (end->status || !session->unwritten.size)
		close_session(session, end->status ? &error : NULL);
}

static struct access_session *find_session(struct access_channel *channel, uint64_t id)
{
	list_for_each (node, &channel->sessions) {
		struct access_session *session = container_of(node, struct access_session, node);

		if (session->id == id && !session->has_peer_ended)
			return session;
	}
	return NULL;
}

void access_channel_receive(struct access_channel *channel, const struct access_message *message)
{
	struct access_session *session = find_session(channel, message->session);

	if (message->step == ACCESS_DATA) {
		receive_data(channel, session, message);
	} else if (message->step == ACCESS_ACK) {
		receive_ack(channel, session, message);
	} else if (message->step == ACCESS_END && session) {
		receive_end(session, message);
	} else if (message->step == ACCESS_ACCEPT && session && !session->is_accepted &&
		   session->ops->accepted) {
		session->is_accepted = true;
		session->ops->accepted(session);
	}
	pump(channel);
}

/* --- calls from the owner of a session -------------------------------------------------------- */

void access_session_add(struct access_session *session, struct access_channel *channel, uint64_t id)
{
	/* The speed of the link may have changed since the last session. */
	if (!channel->session_count++) {
		pace_init(&channel->window, ACCESS_WINDOW_BYTES_FIRST, ACCESS_WINDOW_BYTES_MAX);
		channel->window.grow_ms = GROW_MS;
		channel->window.shrink_ms = SHRINK_MS;
	}
	session->channel = channel;
	session->id = id;
	session->credit = ACCESS_CREDIT_BYTES;
	session->unwritten = BUFFER_INIT(ACCESS_CREDIT_BYTES);
	list_append(&channel->sessions, &session->node);
}

void access_session_open(struct access_session *session, struct access_channel *channel,
			 const struct access_request *request)
{
	access_session_add(session, channel, ++channel->last_id);
	send_message(channel, &(struct access_message){.session = session->id,
						       .step = ACCESS_OPEN,
						       .request = *request});
}

void access_session_accept(struct access_session *session)
{
	session->is_accepted = true;
	send_message(session->channel,
		     &(struct access_message){.session = session->id, .step = ACCESS_ACCEPT});
	access_session_ready(session);
}

void access_session_ready(struct access_session *session)
{
	struct access_channel *channel = session->channel;
	const struct access_message ack = {
		.session = session->id, .step = ACCESS_ACK, .credit = flush(session)};

	session->is_readable = true;
	if (session->has_peer_ended && !session->unwritten.size)
		close_session(session, NULL);
	else if (ack.credit)
		send_message(channel, &ack);
	pump(channel);
}
