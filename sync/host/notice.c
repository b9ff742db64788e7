/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/notice.h"

#include "shim/base/log.h"
#include "sync/host/journal_events.h"

/* Neither switch has a default: a new kind does not compile before it has its words. */
static const char *text_of(enum notice_kind kind)
{
	switch (kind) {
	case NOTICE_PEER_READY:
		return "sync: handshake with the peer completed";
	case NOTICE_PEER_REFUSED:
		return "sync: refused the peer";
	case NOTICE_INCARNATION:
		return "sync: this site started a new incarnation";
	case NOTICE_CLOCK_AHEAD:
		return "sync: the peer's clock is wrong";
	case NOTICE_SESSION_DONE:
		return "sync: full resync completed";
	case NOTICE_SESSION_BROKEN:
		return "sync: full resync was interrupted; the next one continues it";
	case NOTICE_NO_ROOM:
		return "sync: not enough disk space or quota; the full resync waits for room";
	case NOTICE_BARRIER:
		return "sync: the positions of other peers are invalid; each needs a full resync";
	case NOTICE_WILDCARD_RELAYED:
		return "sync: forwarding the changes from a full resync to other peers";
	case NOTICE_SIBLINGS:
		return "sync: conflicting writes; a rule selected the effective value";
	case NOTICE_CLOSED:
		return "sync: a write superseded a value that its client had not seen";
	case NOTICE_UID_CONFLICT:
		return "sync: two objects with the same name were created concurrently";
	case NOTICE_ADOPTED:
		return "sync: adopted an identical object with the same name";
	case NOTICE_HELD:
		return "sync: a change is pending approval; see `kedge pending list`";
	case NOTICE_BAD_MESSAGE:
		return "sync: the peer sent a malformed message";
	case NOTICE_AFTER_CUT:
		return "sync: received all changes that the peer made while disconnected";
	case NOTICE_COMPLETED:
		return "sync: completed a deletion whose last finalizers were removed at different "
		       "sites";
	case NOTICE_RULES_DIFFER:
		return "sync: the peer has different rules";
	case NOTICE_COVER:
		return "sync: the set of replicated namespaces has changed";
	case NOTICE_ROLLBACK:
		return "sync: rolling back the changes made after the restored backup";
	case NOTICE_TOO_LARGE:
		return "sync: a key is too large";
	case NOTICE_DECIDED:
		return "sync: applied an operator's decision";
	case NOTICE_BASE_UNKNOWN:
		return "sync: cannot apply a delta; the whole value is sent instead";
	case NOTICE_IGNORED:
		return "sync: a change from the peer is not applied";
	case NOTICE_ALLOCATED_TWICE:
		return "sync: two Services have the same node port or cluster IP; change one";
	case NOTICE_RESENT:
		return "sync: a rollback may have undone a deletion; see `kedge conflicts list`";
	case NOTICE_JOURNAL_FULL:
		return "sync: the conflict journal is full; dropped its oldest values";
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
	case NOTICE_IGNORED:
	case NOTICE_KINDS:
		break;
	case NOTICE_PEER_REFUSED:
	case NOTICE_INCARNATION:
	case NOTICE_CLOCK_AHEAD:
	case NOTICE_HELD:
	case NOTICE_RULES_DIFFER:
	case NOTICE_NO_ROOM:
	case NOTICE_ROLLBACK:
	case NOTICE_TOO_LARGE:
	case NOTICE_ALLOCATED_TWICE:
	case NOTICE_RESENT:
	case NOTICE_JOURNAL_FULL:
		return LOG_WARN;
	case NOTICE_BAD_MESSAGE:
		return LOG_ERROR;
	}
	return LOG_INFO;
}

void notice_log(const struct notice *notice, const char *site, const char *peer)
{
	if (notice->kind == NOTICE_RESENT)
		journal_events_count(JOURNAL_RESENT);
	if (notice->kind == NOTICE_JOURNAL_FULL)
		journal_events_count(JOURNAL_OVERFLOW);
	log_at(level_of(notice->kind), text_of(notice->kind), LOG_STRING("site", site),
	       LOG_STRING("peer", peer), LOG_BYTES("key", notice->key),
	       LOG_STRING("why", notice->text ? notice->text : ""));
}
