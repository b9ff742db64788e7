/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/apiserver_audit.h"

#include "shim/app/cli/verb.h"
#include "shim/base/audit.h"
#include "shim/base/audit_file.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/base/slice.h"
#include "shim/net/query.h"
#include "sync/core/object/object_json.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define FILE_MEGABYTES 10
#define FLEET_BACKUPS 9
#define TWIN_BACKUPS 1 /* A hub can serve hundreds of twins. */
#define FIELD_BYTES 1024

/* A request that fails authentication is in no group, so strangers cannot flood the log.  A session
 * is recorded when it begins. */
const char apiserver_audit_policy[] =
	"apiVersion: audit.k8s.io/v1\n"
	"kind: Policy\n"
	"omitStages: [RequestReceived]\n"
	"rules:\n"
	"- {level: None, users: ['system:apiserver']}\n"
	"- level: None\n"
	"  resources: [{group: authentication.k8s.io}, {group: authorization.k8s.io}]\n"
	"- level: Metadata\n"
	"  userGroups: ['system:authenticated', 'system:unauthenticated']\n"
	"  resources:\n"
	"  - resources: [pods/exec, pods/attach, pods/portforward, pods/log, '*/proxy']\n"
	"  - {group: twins.kedge.dev, resources: [sites/proxy]}\n"
	"  omitStages: [ResponseComplete]\n"
	"- level: Metadata\n"
	"  userGroups: ['system:authenticated', 'system:unauthenticated']\n"
	"  verbs: [create, update, patch, delete, deletecollection]\n";

/* --- one event -------------------------------------------------------------------------------- */

/* The separator is left out at the start of the field, and before an empty text. */
static void append(char field[FIELD_BYTES], const char *separator, const char *text)
{
	size_t size = strlen(field);

	if (text && text[0])
		snprintf(field + size, FIELD_BYTES - size, "%s%s", size ? separator : "", text);
}

/* GitOps tools make many dry runs.  Only the certain ones count: the body of a deletion overrides
 * its query, a subresource may ignore the query, and Go discards one with very many parameters. */
static bool is_dry_run(const json_t *event, const char *query)
{
	char parameters[FIELD_BYTES];

	return !strstr(object_json_text(event, "verb"), "delete") &&
	       !object_json_at(event, "objectRef.subresource") &&
	       snprintf(parameters, sizeof(parameters), "&%s&", query) < FIELD_BYTES &&
	       strstr(parameters, "&dryRun=All&");
}

/* For a request that the fleet forwards, finds its path at the twin up to the subresource that
 * opens a session.  An object with such a name and a path that cannot be decoded count too, which
 * is simpler than a guess at what the twin makes of them. */
static bool find_session(const json_t *event, char ret_path[FIELD_BYTES])
{
	static const char *const names[] = {"/exec/", "/attach/", "/portforward/", "/log/",
					    "/proxy/"};
	struct bytes rest =
		slice_until(bytes_of_string(object_json_text(event, "requestURI")), '?');
	size_t prefix = strlen("/apis/twins.kedge.dev/v1alpha1/sites//proxy") +
			strlen(object_json_text(event, "objectRef.name"));
	char path[FIELD_BYTES], text[PARAMETER_BYTES];

	for (size_t size = 0; rest.size;) {
		struct bytes part = slice_cut(&rest, '/');

		if (!query_decode((const char *)part.data, part.size, false, text) ||
		    size + strlen(text) + 1 >= FIELD_BYTES)
			return true;
		size += (size_t)snprintf(path + size, FIELD_BYTES - size, "%s/", text);
		for (size_t i = 0; size > prefix && i < sizeof(names) / sizeof(*names); i++) {
			const char *at_twin = path + prefix, *found = strstr(at_twin, names[i]);

			if (found)
				return snprintf(ret_path, FIELD_BYTES, "%.*s",
						(int)(found + strlen(names[i]) - 1 - at_twin),
						at_twin);
		}
	}
	return false;
}

/* The twin records the requests that the fleet forwards, but it sees neither those that are refused
 * nor who has impersonated its user.  Logs and WebSockets have the verb of a read. */
static bool is_left_to_twin(const json_t *event, int code, char ret_session[FIELD_BYTES])
{
	bool is_read;

	if (!object_json_is(event, "objectRef.apiGroup", "twins.kedge.dev"))
		return false;
	is_read = !find_session(event, ret_session) && object_json_is(event, "verb", "get");
	return code != 403 && (is_read || !object_json_at(event, "impersonatedUser"));
}

/* The event's other addresses are from the client's headers. */
static const char *find_source(const struct apiserver_audit *audit, const json_t *event,
			       char memory[INET6_ADDRSTRLEN])
{
	const struct apiserver_front *front = &audit->front;
	const json_t *sources = object_json_at(event, "sourceIPs");
	const char *seen = json_string_value(json_array_get(sources, json_array_size(sources) - 1));

	return seen && front->name_client && front->name_client(front->context, seen, memory)
		       ? memory
		       : seen;
}

static void name_object(const json_t *reference, char object[FIELD_BYTES])
{
	append(object, "", object_json_text(reference, "resource"));
	append(object, ".", object_json_text(reference, "apiGroup"));
	if (!object_json_is(reference, "resource", "namespaces"))
		append(object, "/", object_json_text(reference, "namespace"));
	append(object, "/", object_json_text(reference, "name"));
	append(object, "/", object_json_text(reference, "subresource"));
}

static void record(const struct apiserver_audit *audit, const json_t *event)
{
	char object[FIELD_BYTES] = "", groups[FIELD_BYTES] = "", detail[FIELD_BYTES] = "";
	char result[FIELD_BYTES], session[FIELD_BYTES] = "", source[INET6_ADDRSTRLEN];
	const json_t *group_list = object_json_at(event, "user.groups");
	const char *mark = strchr(object_json_text(event, "requestURI"), '?');
	const char *query = mark ? mark + 1 : "";
	int code = (int)object_json_integer(event, "responseStatus.code");
	struct audit_entry entry = {
		.verb = object_json_text(event, "verb"),
		/* For a command, audit_leave() names the Unix user, which says more. */
		.user = audit->hub_data_dir ? NULL : object_json_text(event, "user.username"),
		.groups = groups,
		.source = find_source(audit, event, source),
		.result = code >= 300 ? result : NULL,
		.detail = detail,
	};

	if (!entry.verb[0] || object_json_is(event, "userAgent", audit->own_agent) ||
	    is_dry_run(event, query) || (!audit->site && is_left_to_twin(event, code, session)))
		return;
	name_object(object_json_at(event, "objectRef"), object);
	entry.object = bytes_of_string(object);
	for (size_t i = 0; i < json_array_size(group_list); i++)
		append(groups, ",", json_string_value(json_array_get(group_list, i)));
	snprintf(result, sizeof(result), "%d", code);
	append(result, " ", object_json_text(event, "responseStatus.reason"));
	append(detail, "", audit->site ? "twin" : "fleet");
	append(detail, " ", audit->site);
	append(detail, ", as ", object_json_text(event, "impersonatedUser.username"));
	append(detail, ", ", session);
	/* The query of an approval or a reset names its revision or site. */
	if (object_json_is(event, "objectRef.apiGroup", "commands.kedge.dev"))
		append(detail, ", ", query);
	if (audit->hub_data_dir)
		audit_leave(audit->hub_data_dir, &entry);
	else
		audit_put(&entry);
}

/* --- the reader ------------------------------------------------------------------------------- */

static void *read_events(void *context)
{
	const struct apiserver_audit *audit = context;

	while (!feof(audit->events)) {
		char *line = NULL;
		json_t *event = NULL;

		if (getline(&line, &(size_t){0}, audit->events) > 0)
			event = json_loads(line, JSON_ALLOW_NUL, NULL);
		if (event)
			record(audit, event);
		json_decref(event);
		free(line);
	}
	return NULL;
}

/* Unlike a pipe, a socket can be shut down while another process still has it open. */
static int start_reader(struct apiserver_audit *audit)
{
	int ends[2], error;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
		return verb_cannot(strerror(errno), "start the audit log");
	audit->output_fd = ends[1];
	audit->events = fdopen(ends[0], "r");
	error = audit->events ? pthread_create(&audit->thread, NULL, read_events, audit) : ENOMEM;
	if (!error)
		return EXIT_OK;
	if (audit->events)
		fclose(audit->events);
	else
		close(ends[0]);
	close(ends[1]);
	audit->events = NULL;
	return verb_cannot(strerror(error), "start the audit log");
}

static int64_t number_or(const struct invocation *call, const char *flag, int64_t otherwise)
{
	return invocation_has(call, flag) ? invocation_number(call, flag) : otherwise;
}

int apiserver_audit_start(struct apiserver_audit *audit, const struct invocation *call)
{
	char path[PATH_MAX + 16], problem[AUDIT_PROBLEM_BYTES];
	struct audit_file_config file = {
		.path = invocation_text(call, "--audit-log-path"),
		.bytes_max = number_or(call, "--audit-log-maxsize", FILE_MEGABYTES) * MIB,
		.kept_max = number_or(call, "--audit-log-maxbackup",
				      audit->site ? TWIN_BACKUPS : FLEET_BACKUPS),
	};

	if (!file.path && !audit->dir)
		return audit->hub_data_dir ? start_reader(audit) : EXIT_OK;
	audit->hub_data_dir = NULL;
	if (!file.path) {
		snprintf(path, sizeof(path), "%s/audit.log", audit->dir);
		file.path = path;
		if (!audit_file_open(&file, problem))
			return start_reader(audit);
		plain_line(stderr, "kedge: warning: %s. Using standard output instead.", problem);
		file.path = "-";
	}
	if (!audit_file_open(&file, problem))
		return start_reader(audit);
	plain_line(stderr, "kedge: %s. Specify another --audit-log-path.", problem);
	return EXIT_FAILED;
}

void apiserver_audit_stop(struct apiserver_audit *audit)
{
	if (audit && audit->events) {
		shutdown(audit->output_fd, SHUT_WR);
		pthread_join(audit->thread, NULL);
		close(audit->output_fd);
		fclose(audit->events);
		audit->events = NULL;
	}
	audit_file_close();
}
