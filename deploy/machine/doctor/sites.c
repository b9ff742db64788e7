/* SPDX-License-Identifier: Apache-2.0 */
/* sites.c - checks the route from a site to each of its hubs, and a hub's own port for sites. */
#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/system/bounded.h"
#include "shim/base/plural.h"

#include "shim/app/cli/location.h"
#include "shim/base/slice.h"
#include "shim/base/small_file.h"
#include "shim/net/connect.h"
#include "shim/net/host_port.h"
#include "sync/enrol/address_book.h"
#include "sync/enrol/box.h"
#include "sync/enrol/join_failure.h"
#include "sync/host/join_call.h"
#include "sync/link/proxy.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define CONNECT_TIMEOUT_S 5
#define CHILD_TIMEOUT_S (2 * CONNECT_TIMEOUT_S + 1) /* The lookup gets that time too. */
#define SECONDS_PER_DAY 86400

/* --- the route to a hub ----------------------------------------------------------------------- */

struct route_check {
	const struct doctor *doctor;
	const char *address;
	const char *ca; /* PEM */
};

/* A service rarely has the environment of the shell in which `kedge doctor` runs. */
static void use_server_environment(pid_t server)
{
	static const char *const names[] = {"HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"};
	struct buffer all = BUFFER_INIT(MIB);
	char path[64];

	snprintf(path, sizeof(path), "/proc/%d/environ", (int)server);
	if (small_file_take(open(path, O_RDONLY | O_CLOEXEC), &all) ||
	    !buffer_append(&all, bytes_of("", 1))) {
		buffer_fini(&all);
		return;
	}
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		const char *text = (const char *)buffer_bytes(&all).data, *end = text + all.size;
		size_t size = strlen(names[i]);

		unsetenv(names[i]);
		for (; text < end; text += strlen(text) + 1)
			if (!strncmp(text, names[i], size) && text[size] == '=')
				setenv(names[i], text + size + 1, 0);
	}
	buffer_fini(&all);
}

/* Runs in a child process, and writes its report to out_fd. */
static int check_route(void *context, int out_fd)
{
	const struct route_check *check = context;
	const struct config *config = check->doctor->config;
	char report[ENROL_PROBLEM_BYTES];
	bool ok;

	if (check->doctor->server)
		use_server_environment(check->doctor->server);
	proxy_configure(config->sync_proxy, config->sync_proxy_credentials_file);
	ok = join_check_route(CONNECT_TIMEOUT_S * (int64_t)1000, check->address, check->ca, report);
	return dprintf(out_fd, "%s", report) < 0 || !ok;
}

/* A failure has the form "STEP failed: CAUSE. REMEDY". */
static void report_failure(struct doctor *doctor, const char *subject, const char *before,
			   const char *failure)
{
	const char *remedy = strstr(failure, ". ");
	size_t size = remedy ? (size_t)(remedy - failure) : strlen(failure);

	findings_say(doctor->findings, FINDING_WRONG, subject,
		     remedy ? remedy + strspn(remedy, ". ")
			    : "Check the logs of this site and of the hub",
		     "%s: %.*s", before, (int)size, failure);
}

static bool look_at_route(struct doctor *doctor, const char *address, const char *ca,
			  bool is_fallback)
{
	struct route_check check = {.doctor = doctor, .address = address, .ca = ca};
	struct buffer out = BUFFER_INIT(ENROL_PROBLEM_BYTES);
	int result = bounded_run(CHILD_TIMEOUT_S, check_route, &check, &out);
	char report[ENROL_PROBLEM_BYTES];

	snprintf(report, sizeof(report), "%.*s", (int)out.size,
		 (const char *)buffer_bytes(&out).data);
	buffer_fini(&out);
	if (!result)
		findings_say(doctor->findings, FINDING_OK, "hub", NULL, "%s is %s", address,
			     report);
	else if (is_fallback)
		findings_say(doctor->findings, FINDING_NOTE, "hub",
			     "This is normal for a former address, and for the follower of a pair. "
			     "Otherwise, check sync-advertise at the hub",
			     "the fallback address %s is unreachable: %s", address, report);
	else
		report_failure(
			doctor, "hub", address,
			report[0] ? report
				  : "the route check did not finish. Run `kedge doctor` again");
	return !result;
}

static json_t *read_status(void)
{
	static const char *const words[] = {"/proc/self/exe", "status", "--output", "json", NULL};
	struct buffer out = BUFFER_INIT(MIB);
	json_t *status = NULL;

	if (!bounded_command(CONNECT_TIMEOUT_S, words, &out))
		status = json_loadb((const char *)buffer_bytes(&out).data, out.size, 0, NULL);
	buffer_fini(&out);
	return status;
}

/* Only the running server can test admission: a second link would displace its own. */
static void look_at_admission(struct doctor *doctor, const json_t *status)
{
	const char *step = json_string_value(json_object_get(status, "failed-step"));
	const char *text = json_string_value(json_object_get(status, "hub"));

	if (step && text)
		report_failure(doctor, "hub", "the running server is disconnected", text);
}

/* --- the site --------------------------------------------------------------------------------- */

static void look_at_certificate(struct doctor *doctor, const struct enrol_identity *identity)
{
	long long days = (identity->expires_s - (int64_t)time(NULL)) / SECONDS_PER_DAY;

	if (days < 0)
		findings_say(doctor->findings, FINDING_WARNING, "site",
			     "Check this machine's clock. kedge renews the certificate when it "
			     "reaches the hub, for up to a year after expiry. After that, run "
			     "`kedge join --replace -`",
			     "the certificate of site %s expired %s ago", identity->name,
			     COUNTED(-days, "day"));
	else
		findings_say(doctor->findings, FINDING_OK, "site", NULL,
			     "the certificate of site %s is valid for %s and is renewed "
			     "automatically",
			     identity->name, COUNTED(days, "day"));
}

/* The server records in the data directory that the hub rejected it as a duplicate. */
static void look_at_duplicate(struct doctor *doctor)
{
	char why[ENROL_PROBLEM_BYTES];

	if (box_is_out(doctor->config->data_dir, (int64_t)time(NULL), why))
		findings_say(
			doctor->findings, FINDING_WRONG, "site",
			"Decide which of the two machines is the site, then follow the message",
			"%s", why);
}

static void look_at_site(struct doctor *doctor, struct enrol_self *self)
{
	struct enrol_credentials pem = {0};
	struct enrol_identity identity;
	struct address_book book;
	bool is_reachable = false;
	json_t *status;

	enrol_self_identity(self, &identity);
	if (!enrol_self_credentials(self, &pem))
		report_failure(doctor, "hub", "cannot check the route", "out of memory");
	address_book_load(doctor->config->data_dir, &identity, &book);
	for (size_t i = 0; pem.ca && i < book.all.count; i++)
		is_reachable |=
			look_at_route(doctor, book.all.at[i], pem.ca, i >= book.preferred_count);
	status = doctor->server ? read_status() : NULL;
	if (is_reachable)
		look_at_admission(doctor, status);
	look_at_certificate(doctor, &identity);
	look_at_duplicate(doctor);
	doctor_credentials(doctor, &identity, status);
	json_decref(status);
	enrol_credentials_fini(&pem);
}

static void look_at_join(struct doctor *doctor, bool is_site)
{
	const char *data_dir = doctor->config->data_dir;
	struct join_failure failure;
	bool has_failed = !is_site && join_failure_load(data_dir, (int64_t)time(NULL), &failure);

	if (has_failed && doctor->server)
		return; /* The server reports the failure among its problems. */
	if (has_failed)
		findings_say(doctor->findings, failure.is_refused ? FINDING_WRONG : FINDING_WARNING,
			     "join", failure.remedy, "this server has not joined its hub yet: %s",
			     failure.cause);
	else if (!access(SERVICE_TOKEN_FILE, F_OK) && location_is_of_service(data_dir))
		findings_say(doctor->findings, FINDING_WARNING, "join",
			     is_site ? "Delete the file"
				     : "Unless this machine is an image, run `systemctl start "
				       "kedge-join`",
			     SERVICE_TOKEN_FILE " exists, but %s",
			     is_site ? "this server is already a site"
				     : "no attempt to join has been recorded");
}

/* --- the hub's port --------------------------------------------------------------------------- */

/* Runs in a child process, and writes the cause of a failure to out_fd. */
static int connect_to(void *address, int out_fd)
{
	const char *why;

	if (connect_tcp(address, -1, &why) >= 0)
		return 0;
	dprintf(out_fd, "%s", why);
	return 1;
}

static void look_at_port(struct doctor *doctor)
{
	const struct host_port parts =
		host_port_split(bytes_of_string(doctor->config->sync_listen));
	bool is_any =
		!parts.host.size || slice_is(parts.host, "0.0.0.0") || slice_is(parts.host, "::");
	struct buffer why = BUFFER_INIT(PROBLEM_BYTES);
	char address[HOST_PORT_BYTES];

	if (is_any && parts.number >= 0)
		host_port_join("127.0.0.1", (unsigned)parts.number, address, sizeof(address));
	else
		snprintf(address, sizeof(address), "%s", doctor->config->sync_listen);
	if (!bounded_run(CONNECT_TIMEOUT_S, connect_to, address, &why))
		findings_say(doctor->findings, FINDING_OK, "sync-listen", NULL, "%s is reachable",
			     address);
	else
		findings_say(doctor->findings, FINDING_WRONG, "sync-listen",
			     "Check the server's log. Sites cannot connect until the hub listens",
			     "cannot connect to %s: %.*s%s", address, (int)why.size,
			     (const char *)buffer_bytes(&why).data, why.size ? "" : "no response");
	buffer_fini(&why);
}

void doctor_sites(struct doctor *doctor)
{
	const struct config *config = doctor->config;
	char problem[ENROL_PROBLEM_BYTES] = "";
	struct enrol_self *self = NULL;

	if (access(config->data_dir, X_OK))
		return; /* Another check reports this, or the directory does not exist yet. */
	if (enrol_self_open(config->data_dir, &self, problem))
		findings_say(doctor->findings, FINDING_WRONG, "site",
			     "Run `kedge site replace NAME` at the hub, then `kedge join --replace "
			     "-` at "
			     "this site",
			     "%s", problem);
	else if (self)
		look_at_site(doctor, self);
	look_at_join(doctor, self != NULL);
	enrol_self_close(self);
	if (config->sync_listen[0] && doctor->server)
		look_at_port(doctor);
}
