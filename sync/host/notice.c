/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/notice.h"

#include "shim/base/log.h"
#include "shim/base/loss_note.h"
#include "sync/host/journal_events.h"

#include <stdio.h>

static const char *const texts[NOTICE_KINDS] = {
	[NOTICE_PEER_READY] = "sync: handshake with the peer completed",
	[NOTICE_PEER_REFUSED] = "sync: refused the peer",
	[NOTICE_INCARNATION] = "sync: this site started a new incarnation",
	[NOTICE_CLOCK_AHEAD] = "sync: the peer's clock is wrong",
	[NOTICE_SESSION_DONE] = "sync: full resync completed",
	[NOTICE_SESSION_BROKEN] = "sync: full resync was interrupted; the next one continues it",
	[NOTICE_REVEAL_FAILED] = "sync: cannot write the rest of a full resync; trying again",
	[NOTICE_NO_ROOM] = "sync: not enough disk space or quota; the full resync waits for space",
	[NOTICE_BARRIER] =
		"sync: the positions of other peers are invalid; each needs a full resync",
	[NOTICE_WILDCARD_RELAYED] =
		"sync: forwarding the changes from a full resync to other peers",
	[NOTICE_SIBLINGS] = "sync: conflicting writes; a rule selected the effective value",
	[NOTICE_CLOSED] = "sync: a write superseded a value that its client had not seen",
	[NOTICE_UID_CONFLICT] = "sync: two objects with the same name were created concurrently",
	[NOTICE_ADOPTED] = "sync: adopted an identical object with the same name",
	[NOTICE_HELD] = "sync: a change is pending approval; see `kedge pending list`",
	[NOTICE_BAD_MESSAGE] = "sync: the peer sent a malformed message",
	[NOTICE_AFTER_CUT] = "sync: received all changes that the peer made while disconnected",
	[NOTICE_COMPLETED] =
		"sync: completed a deletion whose finalizers different sites had removed",
	[NOTICE_RULES_DIFFER] = "sync: the peer has different rules",
	[NOTICE_COVER] = "sync: the set of replicated namespaces has changed",
	[NOTICE_ROLLBACK] = "sync: rolling back the changes made after the restored backup",
	[NOTICE_TOO_LARGE] = "sync: a key is too large",
	[NOTICE_DECIDED] = "sync: applied an operator's decision",
	[NOTICE_BASE_UNKNOWN] = "sync: cannot apply a delta; the whole value is sent instead",
	[NOTICE_IGNORED] = "sync: a change from the peer is not applied",
	[NOTICE_ALLOCATED_TWICE] =
		"sync: two Services have the same node port or cluster IP; change one",
	[NOTICE_MAY_BE_OLDER] =
		"sync: replaced a lost value with the peer's version, which may be older",
	[NOTICE_OWNER_LOST] = "sync: keeping an object whose owner or claim is lost",
	[NOTICE_OWNERS_BACK] = "sync: lost objects are back; kube-controller-manager must restart",
	[NOTICE_RESENT] = "sync: a resent write may undo a deletion; see `kedge conflicts list`",
	[NOTICE_JOURNAL_FULL] =
		"sync: the conflict journal is full; dropped values of its largest keys",
	[NOTICE_DELETED_DROPPED] = "sync: dropping deleted objects early, for lack of space",
	[NOTICE_MISMATCH] = "sync: a key differs at the peer because a database is damaged",
	[NOTICE_ADMITTED] = "sync: a pending change has passed the site's admission",
	[NOTICE_COMBINED] = "sync: combined the concurrent changes of the site and its twin",
};

/* The switch has no default, so the compiler reports a new kind, which also needs a text. */
static enum log_level level_of(enum notice_kind kind)
{
	switch (kind) {
	case NOTICE_WILDCARD_RELAYED:
	case NOTICE_ADOPTED:
	case NOTICE_BASE_UNKNOWN:
		return LOG_DEBUG;
	case NOTICE_PEER_READY:
	case NOTICE_COMBINED:
	case NOTICE_ADMITTED:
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
	case NOTICE_REVEAL_FAILED:
	case NOTICE_NO_ROOM:
	case NOTICE_ROLLBACK:
	case NOTICE_TOO_LARGE:
	case NOTICE_ALLOCATED_TWICE:
	case NOTICE_MAY_BE_OLDER:
	case NOTICE_OWNER_LOST:
	case NOTICE_OWNERS_BACK:
	case NOTICE_RESENT:
	case NOTICE_JOURNAL_FULL:
	case NOTICE_DELETED_DROPPED:
		return LOG_WARN;
	case NOTICE_BAD_MESSAGE:
	case NOTICE_MISMATCH:
		return LOG_ERROR;
	}
	return LOG_INFO;
}

void notice_record_loss(const struct notice *notice, const char *data_dir)
{
	char line[KIB];

	if (notice->kind == NOTICE_MAY_BE_OLDER)
		loss_note_add(data_dir, "lost values were replaced with versions from a sync peer "
					"that may be older. The log names the keys");
	if (notice->kind != NOTICE_OWNER_LOST)
		return;
	loss_note_add(data_dir, "objects whose owner or claim is lost were kept. Create it again, "
				"or delete them. The log names all of them, and the first are:");
	snprintf(line, sizeof(line), "  %.*s: %s", (int)notice->key.size,
		 (const char *)notice->key.data, notice->text);
	loss_note_add_detail(data_dir, line);
}

void notice_log(const struct notice *notice, const char *site, const char *peer)
{
	if (notice->kind == NOTICE_RESENT)
		journal_events_count(JOURNAL_RESENT);
	if (notice->kind == NOTICE_JOURNAL_FULL)
		journal_events_count(JOURNAL_OVERFLOW);
	log_at(level_of(notice->kind), texts[notice->kind], LOG_STRING("site", site),
	       LOG_STRING("peer", peer), LOG_BYTES("key", notice->key),
	       LOG_STRING("why", notice->text ? notice->text : ""));
}
