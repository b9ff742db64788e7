/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/notice.h"

#include "shim/base/log.h"

/* Neither switch has a default: a new kind does not compile before it has its words. */
static const char *text_of(enum notice_kind kind)
{
	switch (kind) {
	case NOTICE_PEER_READY:
		return "sync: peer is ready";
	case NOTICE_PEER_REFUSED:
		return "sync: peer was refused";
	case NOTICE_INCARNATION:
		return "sync: this site began a new incarnation";
	case NOTICE_CLOCK_AHEAD:
		return "sync: the peer's clock is wrong";
	case NOTICE_SESSION_DONE:
		return "sync: states were compared";
	case NOTICE_SESSION_BROKEN:
		return "sync: a comparison of states broke off, the next one goes on";
	case NOTICE_BARRIER:
		return "sync: cursors of other peers are void, they compare once";
	case NOTICE_WILDCARD_RELAYED:
		return "sync: what a comparison brought is told on";
	case NOTICE_SIBLINGS:
		return "sync: two sites wrote apart, a rule chose what is shown";
	case NOTICE_CLOSED:
		return "sync: a write superseded what its client had not seen";
	case NOTICE_UID_CONFLICT:
		return "sync: two objects of one name met";
	case NOTICE_ADOPTED:
		return "sync: an equal object of the same name was adopted";
	case NOTICE_HELD:
		return "sync: merged, but not shown; `kedge pending list` tells more";
	case NOTICE_BAD_MESSAGE:
		return "sync: a peer sent what cannot be understood";
	case NOTICE_AFTER_CUT:
		return "sync: all has come that was written while the link was cut";
	case NOTICE_COMPLETED:
		return "sync: a deletion whose last finalizers went at two sites was completed";
	case NOTICE_RULES_DIFFER:
		return "sync: the peer has different rules";
	case NOTICE_COVER:
		return "sync: other namespaces are taken from now on";
	case NOTICE_ROLLBACK:
		return "sync: a backup was restored to undo what came after it";
	case NOTICE_TOO_LARGE:
		return "sync: a key has more than the peer can take";
	case NOTICE_DECIDED:
		return "sync: a person decided";
	case NOTICE_BASE_UNKNOWN:
		return "sync: a delta did not fit, the value is sent whole";
	case NOTICE_KINDS:
		break;
	}
	return "";
}

static enum log_level level_of(enum notice_kind kind)
{
	switch (kind) {
	case NOTICE_WILDCARD_RELAYED:
	case NOTICE_ADOPTED:
	case NOTICE_BASE_UNKNOWN:
		return LOG_DEBUG;
	case NOTICE_PEER_READY:
	case NOTICE_SESSION_DONE:
	case NOTICE_SESSION_BROKEN:
	case NOTICE_BARRIER:
	case NOTICE_SIBLINGS:
	case NOTICE_CLOSED:
	case NOTICE_UID_CONFLICT:
	case NOTICE_AFTER_CUT:
	case NOTICE_COMPLETED:
	case NOTICE_COVER:
	case NOTICE_DECIDED:
	case NOTICE_KINDS:
		break;
	case NOTICE_PEER_REFUSED:
	case NOTICE_INCARNATION:
	case NOTICE_CLOCK_AHEAD:
	case NOTICE_HELD:
	case NOTICE_RULES_DIFFER:
	case NOTICE_ROLLBACK:
	case NOTICE_TOO_LARGE:
		return LOG_WARN;
	case NOTICE_BAD_MESSAGE:
		return LOG_ERROR;
	}
	return LOG_INFO;
}

void notice_log(const struct notice *notice, const char *site, const char *peer)
{
	log_at(level_of(notice->kind), text_of(notice->kind), LOG_STRING("site", site),
	       LOG_STRING("peer", peer), LOG_BYTES("key", notice->key),
	       LOG_STRING("why", notice->text ? notice->text : ""));
}
