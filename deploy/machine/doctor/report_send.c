/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/report_send.h"

#include "deploy/machine/doctor/promotion_relay.h"
#include "deploy/machine/doctor/report_pace.h"
#include "deploy/machine/system/accounts.h"
#include "shim/app/cli/location.h"
#include "shim/app/cli/ownership.h"
#include "shim/app/cli/verb.h"
#include "shim/app/runtime/join_proxy.h"
#include "shim/app/runtime/recorded_findings.h"
#include "shim/base/crc32c.h"
#include "shim/base/exit.h"
#include "shim/base/problem_table.h"
#include "shim/base/version.h"
#include "shim/output/machine_report.h"
#include "shim/pair/state.h"
#include "shim/store/files/data_files.h"
#include "sync/enrol/address_book.h"
#include "sync/enrol/box.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define CALL_MS 15000
#define MORE_ADDRESSES_S 10 /* after this time, the remaining addresses wait for the next run */

/* The places at its site that a machine holds.  A single server holds both. */
enum { PLACE_UNKNOWN = 0, PLACE_FIRST = 1, PLACE_SECOND = 2 };

/* The contents of the file sender/state, which is valid for one version, identity and boot. */
struct sender_state {
	uint32_t checksum; /* of the version, the identity and the pace */
	uint32_t address;  /* the index of the hub's address that is tried first */
	struct report_pace pace;
};

struct report_sender {
	json_t *recorded;
	const char *data_dir;
	struct enrol_identity identity;
	struct address_book book;
	struct enrol_credentials pem;
	int places;
	int state_fd;
	struct sender_state state;
	const char *result;
	char problem[PROBLEM_BYTES];
};

static const char *const outcome_names[] = {[REPORT_SENT] = "sent",
					    [REPORT_REFUSED] = "refused",
					    [REPORT_REVOKED] = "revoked",
					    [REPORT_UNREACHABLE] = "unreachable"};

/* --- the identity and the route --------------------------------------------------------------- */

static int places_of(const char *data_dir)
{
	char why[ENROL_PROBLEM_BYTES];
	struct member_record member;
	int places = PLACE_UNKNOWN;

	if (box_is_out(data_dir, time(NULL), why))
		return PLACE_UNKNOWN;
	if (!data_roles_of(data_dir).is_member)
		return PLACE_FIRST | PLACE_SECOND;
	if (pair_state_read(data_dir, &member) && !member.is_refused && !member.is_unknown)
		places = member.index ? PLACE_SECOND : PLACE_FIRST;
	OPENSSL_cleanse(&member, sizeof(member));
	return places;
}

/* On a machine that has not joined a hub, the identity stays zeroed. */
static enum err load_identity(struct report_sender *sender)
{
	struct enrol_self *self = NULL;
	enum err e = enrol_self_open(sender->data_dir, &self, sender->problem);

	if (e || !self)
		return e;
	enrol_self_identity(self, &sender->identity);
	address_book_load(sender->data_dir, &sender->identity, &sender->book);
	if (!enrol_self_credentials(self, &sender->pem))
		e = problem_say(sender->problem, ERR_NOMEM, "out of memory");
	enrol_self_close(self);
	sender->places = places_of(sender->data_dir);
	return e;
}

static const char *recorded_option(const struct report_sender *sender, const char *name)
{
	const char *value = machine_report_text(sender->recorded, name);

	return value[0] ? value : NULL;
}

static bool configure_route(struct report_sender *sender)
{
	const char *proxy = recorded_option(sender, "https-proxy");
	const char *exceptions = recorded_option(sender, "no-proxy");

	if (proxy)
		setenv("HTTPS_PROXY", proxy, 1);
	if (exceptions)
		setenv("NO_PROXY", exceptions, 1);
	return join_proxy_configure(recorded_option(sender, "sync-proxy"),
				    recorded_option(sender, "sync-proxy-credentials-file"),
				    SERVICE_CONFIG_FILE, sender->problem);
}

/* --- privileges and the state ----------------------------------------------------------------- */

/* A new certificate or new addresses thus end a back-off. */
static uint32_t state_checksum(const struct report_sender *sender)
{
	uint32_t sum = crc32c(0, bytes_of_string(KEDGE_VERSION));

	sum = crc32c(sum, bytes_of_string(sender->pem.certificate));
	for (size_t i = 0; i < sender->book.all.count; i++)
		sum = crc32c(sum, bytes_of_string(sender->book.all.at[i]));
	return crc32c(sum, bytes_of(&sender->state.pace, sizeof(sender->state.pace)));
}

static bool save_state(struct report_sender *sender)
{
	sender->state.checksum = state_checksum(sender);
	return pwrite(sender->state_fd, &sender->state, sizeof(sender->state), 0) ==
	       sizeof(sender->state);
}

/* The lock keeps the reports of two runs in order.  A sender that could not save its state would
 * call in each run, so the first write comes before the first call. */
static bool load_state(struct report_sender *sender, int directory)
{
	struct sender_state *state = &sender->state;

	if (faccessat(directory, "state", W_OK, 0) && errno == EACCES)
		unlinkat(directory, "state", 0); /* The data directory had another owner. */
	sender->state_fd =
		openat(directory, "state", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (sender->state_fd < 0 || flock(sender->state_fd, LOCK_EX))
		return false;
	if (read(sender->state_fd, state, sizeof(*state)) == sizeof(*state) &&
	    state->checksum == state_checksum(sender) &&
	    state->pace.called_s <= recorded_findings_now_s())
		return true;
	*state = (struct sender_state){0};
	return save_state(sender);
}

static enum err open_state_unprivileged(struct report_sender *sender)
{
	char path[PATH_MAX];
	enum err e = ERR_OK;
	int directory;

	snprintf(path, sizeof(path), "%s/sender", recorded_findings_directory());
	(void)mkdir(path, 0700);
	directory = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (directory >= 0 &&
	    !ownership_give_up_root(sender->data_dir, directory, accounts_user_named("kedge")))
		e = problem_say(sender->problem, ERR_STORAGE,
				"cannot give up root: %s. Run the command as the service user",
				strerror(errno));
	else if (directory < 0 || !load_state(sender, directory))
		e = problem_say(sender->problem, ERR_STORAGE,
				"cannot write to %.300s: %s. Run the command as root once", path,
				strerror(errno));
	if (directory >= 0)
		close(directory);
	return e;
}

/* --- the report ------------------------------------------------------------------------------- */

/* Old findings may be wrong by now, so the report says only that they are old. */
static json_t *report_new(const json_t *recorded, int64_t now_s)
{
	const struct problem_kind *stale = &problem_kinds[PROBLEM_CHECKS_STALE];
	int64_t checked_s = json_integer_value(json_object_get(recorded, "uptime-s"));
	json_t *report = machine_report_clean(json_object_get(recorded, "report"));

	if (checked_s <= now_s + 1 && checked_s >= now_s - RECORDED_FINDINGS_STALE_S)
		return report;
	json_object_del(report, "waiting");
	json_object_del(report, "omitted");
	if (!json_object_set_new(
		    report, "findings",
		    json_pack("[{ss ss ss ss ss}]", "alert", stale->name, "severity",
			      severity_name(stale->severity), "subject", "checks", "says",
			      "The checks of this machine have stopped, so its state is unknown.",
			      "do", stale->remedy)))
		return report;
	json_decref(report);
	return NULL;
}

/* Returns the best outcome of all addresses, and sets *ret_answer after REPORT_SENT. */
static enum report_outcome call_hub(struct report_sender *sender, const json_t *report,
				    json_t **ret_answer)
{
	int64_t until_s = recorded_findings_now_s() + MORE_ADDRESSES_S;
	struct buffer answer = BUFFER_INIT(LINK_ENROL_BYTES_MAX);
	char *request = json_dumps(report, JSON_COMPACT);
	enum report_outcome best = REPORT_UNREACHABLE;
	size_t count = sender->book.all.count, preferred_count = sender->book.preferred_count;
	/* Wrong fallbacks must not keep the sender from the first address for several runs. */
	size_t extra = count && sender->state.address % count >= preferred_count;

	for (size_t i = 0;
	     request && i < count + extra && (i <= extra || recorded_findings_now_s() < until_s);
	     i++) {
		size_t at = i < extra ? 0 : sender->state.address % count;
		const struct report_call call = {.address = sender->book.all.at[at],
						 .pem = &sender->pem,
						 .request = bytes_of_string(request),
						 .wait_ms = CALL_MS};
		char problem[PROBLEM_BYTES] = "";
		enum report_outcome outcome = join_call_report(&call, &answer, problem);

		if (outcome == REPORT_SENT || (outcome <= best && at < preferred_count)) {
			best = outcome;
			memcpy(sender->problem, problem, sizeof(problem));
		}
		if (outcome == REPORT_SENT)
			break;
		sender->state.address += i >= extra;
	}
	if (best == REPORT_SENT)
		*ret_answer =
			json_loadb((const char *)buffer_bytes(&answer).data, answer.size, 0, NULL);
	buffer_fini(&answer);
	free(request);
	return best;
}

static enum report_outcome deliver(struct report_sender *sender, json_t *report)
{
	json_t *answer = NULL;
	enum report_outcome outcome = call_hub(sender, report, &answer);

	promotion_relay(sender->recorded, answer);
	json_decref(answer);
	return outcome;
}

static enum err send_if_due(struct report_sender *sender, json_t *report)
{
	const struct report_occasion occasion = {
		.now_s = recorded_findings_now_s(),
		.digest = machine_report_digest(report) + (uint64_t)sender->places,
		.critical = machine_report_findings_mask(report, SEVERITY_CRITICAL),
		.warnings = machine_report_findings_mask(report, SEVERITY_WARNING),
		.is_metered = json_is_true(json_object_get(sender->recorded, "metered")),
		.is_waiting = json_object_get(report, "waiting") != NULL};
	enum report_outcome outcome;

	if (!report_pace_is_due(&sender->state.pace, &occasion)) {
		sender->result =
			occasion.digest == sender->state.pace.digest ? "unchanged" : "postponed";
		return ERR_OK;
	}
	if (!configure_route(sender))
		return ERR_MALFORMED;
	if (json_object_set_new(report, "places", json_integer(sender->places)) ||
	    json_object_set_new(report, "repeat-s", json_integer(report_pace_repeat_s(&occasion))))
		return problem_say(sender->problem, ERR_NOMEM, "out of memory");
	outcome = deliver(sender, report);
	sender->result = outcome_names[outcome];
	report_pace_note(&sender->state.pace, &occasion, outcome);
	if (!save_state(sender))
		return problem_say(sender->problem, ERR_STORAGE,
				   "cannot save the sender's state: %s", strerror(errno));
	return ERR_OK;
}

static enum err run(struct report_sender *sender)
{
	json_t *report = report_new(sender->recorded, recorded_findings_now_s());
	enum err e;

	if (!report)
		return problem_say(
			sender->problem, ERR_MALFORMED,
			"%.300s has no valid findings. Run `kedge doctor --record` first",
			recorded_findings_directory());
	sender->data_dir = machine_report_text(sender->recorded, "data-dir");
	e = load_identity(sender);
	if (!e && sender->identity.hub_count) {
		e = open_state_unprivileged(sender);
		if (!e)
			e = send_if_due(sender, report);
	}
	json_decref(report);
	return e;
}

int report_send_run(const struct invocation *call)
{
	struct report_sender sender = {
		.recorded = recorded_findings_load(NULL), .state_fd = -1, .result = "no-hub"};
	enum err e = run(&sender);
	struct out out;

	if (sender.state_fd >= 0)
		close(sender.state_fd);
	enrol_credentials_fini(&sender.pem);
	json_decref(sender.recorded);
	if (e)
		return verb_cannot(sender.problem, "send the findings to the hub");
	if (call->format == OUTPUT_TEXT)
		return EXIT_OK;
	out_init(&out);
	out_format(&out, "result", "%s", sender.result);
	if (sender.problem[0])
		out_bytes(&out, "because", bytes_of_string(sender.problem));
	return verb_print(call, &out);
}
