/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/refusal.h"

#include "sync/host/dates.h"
#include "sync/host/internal.h"

#include <stdio.h>
#include <string.h>

void refusal_note(struct sync_daemon *daemon, const char *text)
{
	const char *step = links_failed_step(daemon->links);

	/* The text of an earlier step, such as TLS, is this site's own guess. */
	if (!strcmp(text, LINK_LINKED))
		daemon->refusal[0] = 0;
	else if ((!step || !strcmp(step, "admission")) && link_refusal_is_permanent(text))
		snprintf(daemon->refusal, sizeof(daemon->refusal), "%s", text);
}

const char *refusal_text(struct sync_daemon *daemon)
{
	const struct renewal *renewal = &daemon->renewal;

	if (daemon->is_hub || sync_daemon_is_elsewhere(daemon) || links_count(daemon->links))
		return NULL;
	if (daemon->refusal[0])
		return daemon->refusal;
	/* An expired certificate fails in TLS, so only its renewal gets an answer from the hub. */
	if (renewal->was_refused && daemon->identity.expires_s < daemon_wall_s() &&
	    link_refusal_is_permanent(renewal->problem))
		return renewal->problem;
	return NULL;
}
