/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/access/usage.h"

#include "shim/base/plain.h"

#include <inttypes.h>
#include <stdio.h>

#define CUT_MARK "..."

/* Escapes the parts, so that a NUL cannot hide the rest of a command. */
static void join(char *to, size_t to_bytes, struct bytes *parts, size_t count)
{
	size_t used = 0;

	for (size_t i = 0; i < count; i++) {
		used += plain_copy(to + used, to_bytes - strlen(CUT_MARK) - used, PLAIN_TEXT,
				   &parts[i]);
		if (parts[i].size) {
			memcpy(to + used, CUT_MARK, sizeof(CUT_MARK));
			return;
		}
	}
}

void access_usage_describe(struct access_usage *usage, const char *site,
			   const struct access_request *request)
{
	bool has_container = request->container.size;
	struct bytes object[] = {bytes_of_string(site), BYTES_LITERAL("/"), request->namespace,
				 BYTES_LITERAL("/"), request->pod};
	struct bytes detail[] = {
		bytes_of_string(has_container ? "container=" : ""), request->container,
		bytes_of_string(has_container && request->query.size ? "&" : ""), request->query};

	usage->verb = request->verb;
	join(usage->object, sizeof(usage->object), object, sizeof(object) / sizeof(*object));
	join(usage->detail, sizeof(usage->detail), detail, sizeof(detail) / sizeof(*detail));
}

static void put_entry(const struct access_usage *usage, const char *suffix, const char *detail,
		      const struct access_error *error)
{
	char verb[32];
	const struct audit_entry entry = {
		.verb = verb,
		.object = bytes_of_string(usage->object),
		.user = usage->user,
		.authenticated_by = usage->authenticated_by,
		.source = usage->source,
		.process = usage->process,
		.result = error ? error->text : NULL,
		.detail = detail,
	};

	snprintf(verb, sizeof(verb), "pod %s%s", access_verb_name(usage->verb), suffix);
	if (error && usage->summarizes_refusals)
		audit_refuse(&entry);
	else
		audit_put(&entry);
}

void access_usage_refused(const struct access_usage *usage, const struct access_error *error)
{
	usage->counters->refused++;
	put_entry(usage, "", usage->detail, error);
}

void access_usage_started(const struct access_usage *usage)
{
	usage->counters->started++;
	usage->counters->open++;
	put_entry(usage, "", usage->detail, NULL);
}

void access_usage_ended(const struct access_usage *usage, const struct access_session *session,
			const struct access_error *error)
{
	static const struct access_error canceled = {
		.text = "canceled before the response; the request may have reached the Pod"};
	char detail[80];

	if (!session->is_accepted) {
		access_usage_refused(usage, error ? error : &canceled);
		return;
	}
	usage->counters->open--;
	usage->counters->sent_bytes += (int64_t)session->sent_bytes;
	usage->counters->received_bytes += (int64_t)session->received_bytes;
	snprintf(detail, sizeof(detail), "%" PRIu64 " bytes sent, %" PRIu64 " received",
		 session->sent_bytes, session->received_bytes);
	put_entry(usage, " end", detail, error);
}
