/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/refusal.h"

#include "sync/enrol/box.h"
#include "sync/host/dates.h"
#include "sync/host/internal.h"

#include <stdio.h>

void refusal_note(struct sync_daemon *daemon, const char *text)
{
	char why[ENROL_PROBLEM_BYTES];

	if (links_count(daemon->links))
		daemon->refusal[0] = 0;
	else if (links_are_revoked(daemon->links))
		snprintf(daemon->refusal, sizeof(daemon->refusal), "%s", text);
	else if (box_is_out(daemon->data_dir, daemon_wall_s(), why)) /* a restarted duplicate */
		snprintf(daemon->refusal, sizeof(daemon->refusal), "%s", why);
}

const char *refusal_text(struct sync_daemon *daemon)
{
	const struct renewal *renewal = &daemon->renewal;

	if (daemon->is_hub || sync_daemon_is_elsewhere(daemon) || links_count(daemon->links))
		return NULL;
	if (daemon->refusal[0])
		return daemon->refusal;
	/* An expired certificate fails in TLS, so only its renewal gets an answer from the hub. */
	if (renewal->was_revoked && daemon->identity.expires_s < daemon_wall_s())
		return renewal->problem;
	return NULL;
}
