/* SPDX-License-Identifier: Apache-2.0 */
/* host.c - the engine's calls to its host: time, random numbers, notices and messages. */
#include "sync/core/engine/internal.h"
#include "sync/core/engine/window/heartbeat_delay.h"

#include <stdlib.h>

#define BUSY_LINK_MS_MAX 600000 /* after this time, a busy link no longer delays a timeout */
#define MESSAGE_ARENA_BYTES (64 * MIB)

int64_t engine_now(const struct engine *engine)
{
	return engine->config.host.now_ms(engine->config.host.context);
}

uint64_t engine_random(const struct engine *engine)
{
	return engine->config.host.random(engine->config.host.context);
}

void engine_notice(struct engine *engine, enum notice_kind kind, struct engine_peer *peer,
		   struct bytes key, const char *text)
{
	struct notice notice = {kind, peer, key, text};

	if (engine->config.host.notice)
		engine->config.host.notice(engine->config.host.context, &notice);
}

void engine_send_encoded(struct engine_peer *peer, struct bytes message)
{
	const struct engine_host *host = &peer->engine->config.host;

	peer->status.bytes_sent += message.size;
	host->send(host->context, peer, message);
}

enum err engine_send(struct engine_peer *peer, struct message *message)
{
	struct buffer buffer = BUFFER_INIT(MESSAGE_BYTES_MAX);
	enum err e = message_encode(message, &buffer);

	if (message->kind != MESSAGE_WINDOW && message->kind != MESSAGE_HEALTH)
		heartbeat_delay_end(peer->engine);
	if (!e)
		engine_send_encoded(peer, buffer_bytes(&buffer));
	else if (e != ERR_REQUEST_TOO_LARGE)
		engine_die(peer->engine, e);
	buffer_fini(&buffer);
	message_fini(message);
	return e;
}

static void refuse(struct engine_peer *peer, enum refusal why, uint64_t nonce, const char *text)
{
	struct message message = {.kind = MESSAGE_REFUSE};

	if (why != REFUSED_SESSION)
		engine_notice(peer->engine, NOTICE_PEER_REFUSED, peer, bytes_of(NULL, 0), text);
	message.as.refuse = (struct refuse){
		.why = why, .common = {.hash = nonce}, .text = bytes_of_string(text)};
	engine_send(peer, &message);
}

void engine_refuse(struct engine_peer *peer, enum refusal why, const char *text)
{
	refuse(peer, why, 0, text);
}

/* The nonce identifies the hello, so that a site does not act on the same refusal twice. */
void engine_refuse_clone(struct engine_peer *peer, uint64_t nonce)
{
	refuse(peer, REFUSED_CLONE, nonce,
	       "another running server has this site's identity. One of the two is a copy, and "
	       "continues under a new identity");
}

int64_t engine_waited_ms(struct engine_peer *peer, int64_t since_ms)
{
	const struct engine_host *host = &peer->engine->config.host;
	int64_t waited_ms = engine_now(peer->engine) - since_ms, quiet_ms;

	if (!host->quiet_ms || waited_ms > BUSY_LINK_MS_MAX)
		return waited_ms;
	quiet_ms = host->quiet_ms(host->context, peer);
	return quiet_ms < waited_ms ? quiet_ms : waited_ms;
}

/* --- received messages ------------------------------------------------------------------------ */

struct inbound *inbound_new(struct engine_peer *peer, struct bytes bytes)
{
	struct inbound *inbound = calloc(1, sizeof(*inbound));
	struct bytes copy;
	enum err e;

	if (!inbound)
		return NULL;
	inbound->owners = 1;
	arena_init(&inbound->arena, MESSAGE_ARENA_BYTES);
	e = arena_copy(&inbound->arena, bytes, &copy)
		    ? message_decode(copy, &inbound->arena, &inbound->message)
		    : ERR_NOMEM;
	if (!e)
		return inbound;
	engine_notice(peer->engine, NOTICE_BAD_MESSAGE, peer, bytes_of(NULL, 0), err_text(e));
	inbound_free(inbound);
	return NULL;
}

void inbound_free(struct inbound *inbound)
{
	if (!inbound || --inbound->owners)
		return;
	message_fini(&inbound->message);
	arena_fini(&inbound->arena);
	free(inbound);
}
