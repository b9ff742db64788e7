/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/decision_audit.h"

#include "shim/base/audit.h"
#include "sync/host/site.h"

#include <inttypes.h>
#include <stdio.h>

void decision_audit(void *context, const struct held_decision *decision)
{
	const struct sync_site *site = context;
	char detail[128];
	struct audit_entry entry = {
		.verb = decision->rejects ? "hub reject" : "hub approve",
		.object = decision->set.key,
		.user = site->config.is_hub ? site->name : "hub",
		.authenticated_by = "certificate",
		.result = decision->outcome == HELD_APPLIED ? NULL
							    : held_outcome_name(decision->outcome),
		.detail = detail,
	};

	if (!list_is_empty(&site->conns))
		entry.source =
			link_peer(container_of(site->conns.prev, struct sync_conn, node)->link)
				->address;
	snprintf(detail, sizeof(detail),
		 "ID %016" PRIx64 ", applied to %" PRId64 " of %" PRId64 " changes",
		 decision->set.id, decision->applied, decision->set.count);
	audit_put(&entry);
}
