/* SPDX-License-Identifier: Apache-2.0 */
/* hello.c - who is at the other end of a connection: which version of kedge, and which life of the
 * box.  One that was started anew takes the place of the life before.  But two may live at once:
 * where a disk was copied as an image, or a token used twice, another machine has the same key.
 * Who came first stays, for the boxes would change places with each beat. */
#include "shim/base/limits.h"
#include "shim/base/version.h"
#include "shim/net/tcp.h"
#include "shim/pair/line_internal.h"

#include <stdio.h>

#define WAITING_BYTES (64 * KIB) /* in the kernel: a beat overtakes the rest */
#define ALIVE_BEATS 4		 /* who was heard so lately has not been started anew since */
#define TAKEN_BEATS 6		 /* ... so after these it is another machine */
#define TAKEN_REST_BEATS 16	 /* between two that have to do with each other */

void hello_say(struct wire *wire)
{
	struct talk *talk = wire->owner;
	struct line *line = talk->line;
	Kedge__Pair__PairLine words = KEDGE__PAIR__PAIR_LINE__INIT;
	Kedge__Pair__PairHello hello = KEDGE__PAIR__PAIR_HELLO__INIT;
	char version[64];

	snprintf(version, sizeof(version), "%s", KEDGE_VERSION);
	hello.version = line->config.version ? line->config.version : LINE_VERSION;
	hello.oldest = line->config.version ? line->config.version : LINE_VERSION_OLDEST;
	hello.life = line->life;
	hello.kedge = version;
	words.hello = &hello;
	tcp_set_waiting_bytes(wire->fd, WAITING_BYTES);
	pthread_mutex_lock(&line->lock);
	line_say(talk, &words);
	pthread_mutex_unlock(&line->lock);
}

/* --- another life ----------------------------------------------------------------------------- */

static bool is_other(const struct talk *talk, uint64_t life)
{
	return talk->is_greeted && talk->life != life;
}

static bool another_lives(const struct line *line, uint64_t life)
{
	list_for_each (node, &line->talks) {
		const struct talk *talk = container_of(node, struct talk, node);

		if (is_other(talk, life) && talk->heard_at + ALIVE_BEATS >= line->number)
			return true;
	}
	return false;
}

static void refuse(struct talk *talk)
{
	struct line *line = talk->line;
	Kedge__Pair__PairLine words = KEDGE__PAIR__PAIR_LINE__INIT;

	words.is_taken = true;
	pthread_mutex_lock(&line->lock);
	line_say(talk, &words);
	pthread_mutex_unlock(&line->lock);
	line_problem(line, talk->address,
		     "refused a second machine that has the other member's key");
	if (line->config.on_twin)
		line->config.on_twin(line->config.context, false);
	line_drop(talk);
}

void hello_heed_taken(struct talk *talk)
{
	struct line *line = talk->line;

	if (!line->taken_at || line->number > line->taken_last + TAKEN_REST_BEATS)
		line->taken_at = line->number;
	line->taken_last = line->number;
	line_problem(line, talk->address,
		     "the other member is connected to another machine that has this member's key");
	if (line->number >= line->taken_at + TAKEN_BEATS && line->config.on_twin)
		line->config.on_twin(line->config.context, true);
}

bool line_is_taken(const struct line *line)
{
	return line->taken_at && line->number <= line->taken_last + TAKEN_REST_BEATS;
}

static void drop_former_life(struct line *line, uint64_t life)
{
	list_for_each_safe (node, after, &line->talks) {
		struct talk *talk = container_of(node, struct talk, node);

		if (is_other(talk, life))
			line_drop(talk);
	}
}

/* --- the first message ------------------------------------------------------------------------ */

void hello_heed(struct talk *talk, const Kedge__Pair__PairHello *hello)
{
	struct line *line = talk->line;
	char why[192];

	if (hello->version < LINE_VERSION_OLDEST || hello->oldest > LINE_VERSION) {
		snprintf(why, sizeof(why),
			 "the other member runs kedge %.40s, which is too %s for this member."
			 " Install the same version on both",
			 hello->kedge, hello->oldest > LINE_VERSION ? "new" : "old");
		line_problem(line, talk->address, why);
		line_drop(talk);
		return;
	}
	if (another_lives(line, hello->life)) {
		refuse(talk);
		return;
	}
	drop_former_life(line, hello->life);
	talk->is_greeted = true;
	talk->life = hello->life;
	talk->heard_at = line->number;
	talk->confirmed = line->confirmed = line->number; /* counting begins */
	talk->wire->message_bytes_max = LINE_MESSAGE_BYTES_MAX;
	if (talk->dialled >= 0)
		line->others[talk->dialled].failures = 0;
	line_say_beat(talk);
}

/* Only who has shown the other box's key can say so: whoever calls here in error, a probe or a box
 * of another pair, refuses the certificate of this one before that. */
bool hello_is_unknown(const struct talk *talk, const char *why)
{
	return talk->wire->is_secure && strstr(why, "bad certificate");
}

const char *hello_in_words(const struct talk *talk, const char *why)
{
	if (hello_is_unknown(talk, why))
		return "the other member does not know this member's key: this member was replaced"
		       " or belongs to another pair. Run `kedge pair leave` here. To join again, "
		       "use"
		       " a token from `kedge pair replace` on the other member";
	if (strstr(why, "bad certificate"))
		return "the caller rejected this member's certificate: it belongs to another pair "
		       "or"
		       " is not a kedge member";
	if (strstr(why, "certificate rejected"))
		return "the certificate at this address is not the other member's: that machine was"
		       " replaced or belongs to another pair. Run `kedge pair leave` there. To let "
		       "it"
		       " join again, use a token from `kedge pair replace` on this member";
	return why;
}
