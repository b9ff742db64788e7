/* SPDX-License-Identifier: Apache-2.0 */
/* receive.c - a message comes in and goes to whom it concerns. */
#include "sync/core/engine/decision/held_reporter.h"
#include "sync/core/engine/decision/lost_edit_sync.h"
#include "sync/core/engine/decision/site_holds.h"
#include "sync/core/engine/gate/gated.h"
#include "sync/core/engine/resync/answer.h"
#include "sync/core/engine/resync/asking.h"

#include <stdio.h>

#define SAID "the peer reports: "

static void heed_refusal(struct engine_peer *peer, const struct refuse *refuse)
{
	struct engine *engine = peer->engine;
	char text[512];

	if (refuse->why == REFUSED_SESSION) {
		if (ask_is_for(engine, peer))
			ask_end(engine);
		return;
	}
	snprintf(text, sizeof(text), SAID "%.*s",
		 (int)(refuse->text.size < sizeof(text) ? refuse->text.size : sizeof(text)),
		 refuse->text.size ? (const char *)refuse->text.data : "");
	engine_notice(engine, NOTICE_PEER_REFUSED, peer, bytes_of(NULL, 0), text);
	if (refuse->why == REFUSED_BOX && engine->config.host.is_kept_out)
		engine->config.host.is_kept_out(engine->config.host.context, peer,
						text + strlen(SAID));
	if (refuse->why == REFUSED_CLONE && refuse->common.hash == engine->nonce &&
	    !mistake(&engine->config.ledger, MISTAKE_NO_BUMP))
		heal_begin(engine, COMMON_ALL, 0, heal_is_copy);
}

static void hear_health(struct engine_peer *peer, const struct health *health)
{
	const struct engine_host *host = &peer->engine->config.host;

	reserve_receive_health(peer, health);
	/* A peer with an unfinished reveal does not complete the handshake, and says here why. */
	if (host->health && peer->is_known && !peer->status.is_displaced)
		host->health(host->context, peer, health);
}

static void receive_window_answer(struct engine_peer *peer, const struct message *message)
{
	if (!peer->is_ready)
		return;
	if (message->kind == MESSAGE_ACK)
		push_ack(peer, &message->as.ack);
	else
		push_retry(peer, &message->as.retry);
}

static void receive_segment(struct engine_peer *peer, const struct segment *segment)
{
	struct inbound *whole = transfer_receive(peer, segment);

	if (whole)
		receive_message(peer, whole);
	inbound_free(whole);
}

static void receive_compare(struct engine_peer *peer, const struct session_compare *compare)
{
	if (ask_is_for(peer->engine, peer) && ask_has(peer->engine, compare->session)) {
		ask_compare(peer, compare);
	} else {
		answer_compare(peer, compare);
		peer->transfers.differing_answer = peer->open.session;
	}
}

static void receive_fetch(struct engine_peer *peer, const struct session_fetch *fetch)
{
	answer_fetch(peer, fetch);
	peer->transfers.differing_answer = peer->open.session;
}

static void receive_held(struct engine_peer *peer, const struct message *message)
{
	if (!peer->is_ready)
		return;
	if (message->kind == MESSAGE_GATED)
		gated_receive(peer, &message->as.gated);
	else if (message->kind == MESSAGE_HELD_REPORT)
		site_holds_receive_report(peer, &message->as.held_report);
	else if (peer->engine->config.ledger.is_hub)
		site_holds_receive_outcome(peer, &message->as.held_decision);
	else
		held_reporter_receive(peer, &message->as.held_decision);
}

static void receive_access(struct engine_peer *peer, const struct access_message *message)
{
	const struct engine_host *host = &peer->engine->config.host;

	if (host->access)
		host->access(host->context, peer, message);
}

void receive_message(struct engine_peer *peer, struct inbound *inbound)
{
	struct message *message = &inbound->message;

	switch (message->kind) {
	case MESSAGE_HELLO:
		hello_receive(peer, &message->as.hello);
		break;
	case MESSAGE_WINDOW:
		pull_window(peer, inbound);
		break;
	case MESSAGE_ACK:
	case MESSAGE_RETRY:
		receive_window_answer(peer, message);
		break;
	case MESSAGE_SESSION_OPEN:
		answer_open(peer, &message->as.session_open);
		break;
	case MESSAGE_SESSION_OPENED:
		ask_opened(peer, &message->as.session_opened);
		break;
	case MESSAGE_SESSION_COMPARE:
		receive_compare(peer, &message->as.session_compare);
		break;
	case MESSAGE_SESSION_FETCH:
		receive_fetch(peer, &message->as.session_fetch);
		break;
	case MESSAGE_SESSION_PAGE:
		ask_page(peer, inbound);
		break;
	case MESSAGE_SESSION_CLOSE:
		answer_closed(peer, &message->as.session_close);
		break;
	case MESSAGE_SEGMENT:
		receive_segment(peer, &message->as.segment);
		break;
	case MESSAGE_SEGMENT_ACK:
		transfer_receive_ack(peer, &message->as.segment_ack);
		break;
	case MESSAGE_REFUSE:
		heed_refusal(peer, &message->as.refuse);
		break;
	case MESSAGE_HEALTH:
		hear_health(peer, &message->as.health);
		break;
	case MESSAGE_GATED:
	case MESSAGE_HELD_REPORT:
	case MESSAGE_HELD_DECISION:
		receive_held(peer, message);
		break;
	case MESSAGE_ACCESS:
		receive_access(peer, &message->as.access);
		break;
	case MESSAGE_LOST_EDITS:
		lost_edit_sync_receive(peer, message->as.lost_edits);
		break;
	case MESSAGE_ADMITTED:
		admitted_receive(peer, message->as.admitted);
		break;
	case MESSAGE_KINDS:
		break;
	}
}
