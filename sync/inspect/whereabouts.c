/* SPDX-License-Identifier: Apache-2.0 */
/* whereabouts.c - how far an object's newest state has come: to the peer, and to its clients.
 *
 *   delivered    the peer has taken in what was written here
 *   visible      ... and by the rules it is what both sides show
 *   held there   ... but gates of the peer hold it (gated.h), until a person or time ends it
 *   overruled    ... and another site's value is shown in some field
 *
 * Where the peer does not tell of its gates, the answer says that they may hold it. */
#include "sync/core/engine/gate/gated.h"
#include "sync/core/engine/peer/peer_lag.h"
#include "sync/inspect/internal.h"

/* The first field in which this site's value is not the one that is shown. */
static const struct choice *find_overruled(const struct choices *choices, const struct site *self,
					   size_t *ret_at)
{
	for (size_t i = 0; i < choices->count; i++)
		for (size_t j = 0; !choices->list[i].quiet && j < choices->list[i].count; j++)
			if (choices->list[i].rivals[j].reason != CHOICE_SHOWN &&
			    !memcmp(&choices->list[i].rivals[j].sibling->dot.actor.site, self,
				    sizeof(*self))) {
				*ret_at = j;
				return &choices->list[i];
			}
	return NULL;
}

/* The site's name selects it at a hub, and is harmless at the site itself. */
static void suggest_approval(struct reply *reply, struct bytes key)
{
	const struct actor self = engine_self(reply->inspect->config.engine);
	const char *site = reply_twin(reply)[0] ? reply_twin(reply) : reply_actor(reply, &self);
	const char *word = reply_word(reply, PLAIN_WORD, reply_key_text(reply, key));

	out_format(
		&reply->out, "text",
		"Run `kedge pending diff %s --site %s` and `kedge pending approve %s --site %s` on "
		"the peer.",
		word, site, word, site);
}

static void say_gated(struct reply *reply, const struct peer_lag *lag, struct bytes key)
{
	enum gated_state state;
	struct bytes why = {0};
	enum err e = gated_look(reply->inspect->config.engine, &lag->site, key, &reply->arena,
				&state, &why);

	if (reply_error(reply, e))
		return;
	if (state == GATED_UNKNOWN || (state == GATED_TOLD && !why.size)) {
		out_bytes(&reply->out, "state", BYTES_LITERAL("visible"));
		if (state == GATED_UNKNOWN)
			out_bytes(&reply->out, "unless",
				  BYTES_LITERAL(
					  "an approval gate at the peer may still hold the change. "
					  "Check with `kedge pending list` on the peer"));
		return;
	}
	reply->status = ANSWER_NOT_YET;
	if (state == GATED_ASKED)
		why = BYTES_LITERAL("the peer has not yet reported whether it applied the change");
	out_bytes(&reply->out, "state",
		  state == GATED_ASKED ? BYTES_LITERAL("delivered") : BYTES_LITERAL("held there"));
	out_bytes(&reply->out, "because", why);
	if (state == GATED_TOLD)
		suggest_approval(reply, key);
}

/* Whether this site's values are the ones that are shown; else the answer says which are. */
static bool is_chosen(struct reply *reply, const struct key_report *report)
{
	const struct actor self = engine_self(reply->inspect->config.engine);
	struct choices choices;
	const struct choice *choice;
	size_t at = 0;

	if (!reply_choices(reply, report, &choices))
		return false;
	choice = report->state.count ? find_overruled(&choices, &self.site, &at) : NULL;
	if (!choice)
		return true;
	out_bytes(&reply->out, "state", BYTES_LITERAL("overruled"));
	reply_out_column(reply, "column", choice->id);
	reply_out_dot(reply, "shown", &choice->rivals[0].sibling->dot);
	out_bytes(&reply->out, "because",
		  bytes_of_string(choice_reasons[choice->rivals[at].reason]));
	out_bytes(
		&reply->out, "text",
		BYTES_LITERAL(
			"`kedge conflicts explain KEY` shows why, and how to change the outcome."));
	return false;
}

static void say_not_delivered(struct reply *reply, const struct peer_lag *lag, bool is_taken)
{
	const char *why = "the peer is disconnected";

	if (!is_taken)
		why = "the hub does not replicate this namespace. Change that with `kedge site set "
		      "NAME --namespaces LIST` on the hub";
	else if (lag->is_linked)
		why = "the peer has not acknowledged it yet";
	reply->status = ANSWER_NOT_YET;
	out_bytes(&reply->out, "state", BYTES_LITERAL("not delivered"));
	out_bytes(&reply->out, "because", bytes_of_string(why));
}

static void look_for(struct reply *reply, bool wants_visible)
{
	struct inspect *inspect = reply->inspect;
	struct peer_lag lag = {.revision = -1};
	struct key_report report;
	bool is_known, is_taken, is_untold = false;
	enum err e = ERR_OK;

	if (!reply_find(reply, &report))
		return;
	is_known = engine_peer_lag(inspect->config.engine, &lag);
	if (is_known)
		e = engine_is_untold(inspect->config.engine, &inspect->reader, &lag, report.key,
				     &is_untold);
	if (e != ERR_COMPACTED && reply_error(reply, e))
		return;
	out_bytes(&reply->out, "key", reply_key_text(reply, report.key));
	if (is_known)
		out_bytes(&reply->out, "peer", bytes_of_string(reply_site(reply, &lag.site)));
	is_taken = !is_known || peer_lag_takes(inspect->config.engine, &lag, report.key);
	if (!is_known || e || is_untold || !is_taken) {
		say_not_delivered(reply, &lag, is_taken);
	} else if (!wants_visible) {
		out_bytes(&reply->out, "state", BYTES_LITERAL("delivered"));
	} else if (is_chosen(reply, &report)) {
		say_gated(reply, &lag, report.key);
	} else if (!reply_failed(reply)) {
		reply->status = ANSWER_OVERRULED;
	}
}

void wait_delivered(struct reply *reply)
{
	look_for(reply, false);
}

void wait_visible(struct reply *reply)
{
	look_for(reply, true);
}
