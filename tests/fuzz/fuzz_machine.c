/* SPDX-License-Identifier: Apache-2.0 */
/* The parsers of set-up tokens, of other programs' output, and of local files (see parsers.h).
 *
 * No program runs: each one prints the input.  Files are opened in a temporary directory, whatever
 * their paths.  Each function states its invariants. */
#include "tests/fuzz/parsers.h"

#include "deploy/machine/doctor/lasting.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/setup/distribution.h"
#include "deploy/machine/setup/installed_files.h"
#include "deploy/machine/setup/k3s_config.h"
#include "deploy/machine/setup/k3s_token.h"
#include "deploy/machine/setup/pair_changes.h"
#include "deploy/machine/setup/pair_steps.h"
#include "deploy/machine/setup/vrrp_listener.h"
#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/k3s_guard.h"
#include "deploy/machine/system/systemctl.h"
#include "deploy/machine/system/upgrade_source.h"
#include "deploy/machine/upgrade/host.h"
#include "deploy/machine/upgrade/packages.h"
#include "deploy/machine/upgrade/status.h"
#include "shim/app/commands/snapshot_series.h"
#include "shim/app/config/config_internal.h"
#include "shim/app/runtime/crash_loop.h"
#include "shim/app/runtime/recorded_findings.h"
#include "shim/base/clock.h"
#include "shim/base/crc32c.h"
#include "shim/base/pasted.h"
#include "shim/base/utf8.h"
#include "shim/repair/repair_log.h"
#include "shim/store/files/set_aside.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <fcntl.h>

/* The public functions around these parsers need a cluster, a repository or a site's identity. */
#include "deploy/machine/setup/k3s_token.c"	 /* NOLINT(bugprone-suspicious-include) */
#include "deploy/machine/upgrade/packages.c"	 /* NOLINT(bugprone-suspicious-include) */
#include "sync/enrol/site_keys.c"		 /* NOLINT(bugprone-suspicious-include) */
#include "sync/twin/apiserver/apiserver_audit.c" /* NOLINT(bugprone-suspicious-include) */

#define NOW_S 1000000

static char root[FUZZ_PATH_BYTES];
static const char *program_output = "";
static bool has_reason; /* setup_fail() was called */
static char audit_detail[FIELD_BYTES];
static EVP_PKEY *site_key;

static void remove_root(void)
{
	fuzz_folder_remove(root);
}

int LLVMFuzzerInitialize(int *arg_count, char ***args)
{
	(void)arg_count, (void)args;
	fuzz_quiet();
	fuzz_folder_make(root);
	atexit(remove_root);
	site_key = key_make();
	return 0;
}

/* --- the simulated machine -------------------------------------------------------------------- */

static const char *in_root(const char *path, char moved[PATH_MAX])
{
	const char *slash = strrchr(path, '/');

	snprintf(moved, PATH_MAX, "%s/%s", root, slash ? slash + 1 : path);
	return strcmp(path, root) ? moved : root;
}

WRAP(open, int, const char *path, int flags, ...)
{
	char moved[PATH_MAX];

	return __real_open(in_root(path, moved), flags, 0600);
}

WRAP(host_file_read, bool, const char *path, char text[HOST_FILE_BYTES])
{
	char moved[PATH_MAX];

	return __real_host_file_read(in_root(path, moved), text);
}

WRAP(access, int, const char *path, int mode)
{
	return strcmp(path, "/run/systemd/system") ? __real_access(path, mode) : 0;
}

WRAP(bounded_command, int, int seconds, const char *const *words, struct buffer *out)
{
	(void)seconds, (void)words;
	return !buffer_append(out, bytes_of_string(program_output));
}

WRAP(upgrade_spawn, bool, struct upgrade_child *child, const char *const *words)
{
	(void)words;
	snprintf(child->output, sizeof(child->output), "%s", program_output);
	return true;
}

/* Only the system's network settings follow those of kedge in the configuration of apt. */
WRAP(upgrade_write_file, bool, const char *path, struct bytes contents, mode_t mode,
     char why[UPGRADE_TEXT_BYTES])
{
	bool is_copied = false;

	(void)path, (void)mode;
	while (contents.size) {
		struct bytes line = slice_cut(&contents, '\n');

		fuzz_must(!is_copied ||
			  !strncasecmp((const char *)line.data, "Acquire::http", 13) ||
			  !strncasecmp((const char *)line.data, "Acquire::ForceIP", 16));
		is_copied |= slice_skip(&line, "Acquire::Retries");
	}
	fuzz_must(is_copied);
	why[0] = 0;
	return true;
}

WRAP(setup_fail, bool, const char *format, ...)
{
	has_reason = format[0];
	return false;
}

WRAP(audit_put, void, const struct audit_entry *entry)
{
	fuzz_must(entry->verb[0]);
	snprintf(audit_detail, sizeof(audit_detail), "%s", entry->detail);
}

/* These steps of the plan examine the machine's network, cluster and datastore. */
#define WRAP_STEP(name, ...) \
	WRAP(name, bool, __VA_ARGS__) \
	{ \
		return setup && plan; \
	}
WRAP_STEP(k3s_config_plan, const struct setup *setup, struct machine_plan *plan)
WRAP_STEP(pair_steps_load, const struct setup *setup, struct machine_plan *plan)
WRAP_STEP(pair_steps_plan, struct setup *setup, struct machine_plan *plan)
WRAP_STEP(pair_changes_plan, struct setup *setup, struct machine_plan *plan)

/* --- set-up ----------------------------------------------------------------------------------- */

/* The server starts with the drop-in file, and no text adds a line to it or to apt's files. */
static void check_plan(struct setup *setup, const struct machine_plan *plan)
{
	static struct managed_files files;
	const struct site_options *options = &plan->options;
	struct findings findings = {0};
	struct bytes drop_in;

	fuzz_must(options->vrrp_id >= 0 && options->vrrp_id <= (int)VRRP_ID_MAX);
	fuzz_must(!strpbrk(options->hub_manages, "\n\"'"));
	fuzz_must(!plan->upgrades.url[0] || plan->upgrades.keyring.size);
	fuzz_must(!strpbrk(plan->upgrades.url, " \n") && !strpbrk(plan->upgrades.login, " \n") &&
		  !strpbrk(plan->upgrades.password, " \n"));
	/* A skipped step refuses any other address. */
	if (options->virtual_ip &&
	    inet_pton(AF_INET, options->virtual_ip, &(struct in_addr){0}) < 1)
		return;
	files.count = 0;
	site_options_describe(setup, options, "6443", &files);
	drop_in = managed_files_text(&files, SETUP_DROP_IN);
	fuzz_must(!drop_in.size || config_read_yaml(&setup->config, drop_in, &findings));
	findings_fini(&findings);
	managed_files_fini(&files);
}

static void make_plan(const struct invocation *call)
{
	static struct machine_plan plan;
	struct setup setup = {.call = call, .has_systemd = true};
	struct findings findings = {0};

	has_reason = false;
	plan.is_member = true;
	plan.distribution = &distribution_k3s;
	fuzz_must(
		config_init(&setup.config) &&
		config_read_yaml(
			&setup.config,
			BYTES_LITERAL(
				"cert-dir: /tls\nadvertise-client-urls: https://127.0.0.1:2379\n"),
			&findings));
	findings_fini(&findings);
	if (machine_plan_make(&setup, &plan))
		check_plan(&setup, &plan);
	else
		fuzz_must(has_reason);
	machine_plan_fini(&plan);
	config_fini(&setup.config);
}

/* The JSON of a set-up token.  The target adds the checksum. */
static void check_token(struct bytes json)
{
	struct buffer token = BUFFER_INIT(PASTED_BYTES_MAX);

	if (pasted_encode(&token, SETUP_TOKEN_PREFIX, json) &&
	    buffer_append(&token, bytes_of("", 1)))
		make_plan(&(struct invocation){.argument = (char *)buffer_bytes(&token).data});
	buffer_fini(&token);
}

/* The files of an earlier set-up, with form feeds between them. */
static void check_options(struct bytes text)
{
	fuzz_file_write(basename(SITE_OPTIONS_FILE), slice_cut(&text, '\f'));
	fuzz_file_write(basename(UPGRADE_SOURCE_FILE), slice_cut(&text, '\f'));
	fuzz_file_write(basename(UPGRADE_AUTH_FILE), slice_cut(&text, '\f'));
	fuzz_file_write(basename(UPGRADE_KEY_FILE), text);
	make_plan(&(struct invocation){0});
}

/* A file in the place of a managed one.  A "+" stands for the correct first line.  Set-up replaces
 * or removes only a file with that line. */
static void check_managed(struct bytes text)
{
	static struct managed_files files;
	const bool is_forged = slice_skip(&text, "+");
	struct buffer old = BUFFER_INIT(MIB);
	struct bytes body = text;
	char path[PATH_MAX], line[128];
	bool is_own;

	if (!is_forged)
		slice_cut(&body, '\n');
	snprintf(line, sizeof(line),
		 "# Written by `kedge setup`, which refuses to overwrite edits. Checksum: %08x\n",
		 crc32c(0, body));
	fuzz_must(buffer_append_format(&old, "%s", is_forged ? line : ""));
	fuzz_must(buffer_append(&old, text));
	fuzz_file_write("managed", buffer_bytes(&old));
	buffer_fini(&old);
	is_own = body.size && (is_forged || slice_skip(&text, line));
	files.count = 0;
	managed_files_add(&files, in_root("managed", path), NULL);
	fuzz_must((managed_files_check(&files) && files.list[0].differs) == is_own);
	managed_file_print(&files.list[0], "new\n");
	fuzz_must(managed_files_check(&files) == is_own);
	fuzz_must(!is_own || files.list[0].differs != slice_is(body, "new\n"));
	managed_files_fini(&files);
}

static bool is_word_of(const char *word, const char *text)
{
	return word[0] && !strpbrk(word, " \t\r\n") && strstr(text, word);
}

/* The record of an installation.  Its directories are put into units without quotes. */
static void check_installed(char *text)
{
	struct installation found = {0};

	fuzz_file_write(basename(TMPFILES_FILE), bytes_of_string(text));
	if (installed_files_read_record(&found))
		fuzz_must(is_word_of(found.recorded_directory, text) &&
			  is_word_of(found.unit_directory, text));
}

/* The file of --k3s-token-file.  The token is never a mere part of the file's text. */
static void check_k3s_token(struct bytes text)
{
	struct buffer utf8 = BUFFER_INIT(HOST_VALUE_BYTES);
	char token[HOST_VALUE_BYTES];
	size_t visible = 0;

	has_reason = false;
	fuzz_file_write("token", text);
	if (!read_token("token", token)) {
		fuzz_must(has_reason);
		return;
	}
	fuzz_must(buffer_append(&utf8, text) && encoding_decode(&utf8));
	text = buffer_bytes(&utf8);
	for (size_t i = 0; i < text.size; i++)
		visible += !isspace(text.data[i]);
	fuzz_must(visible && visible == strlen(token) && !plain_acts(bytes_of_string(token)));
	fuzz_must(memmem(text.data, text.size, token, visible));
	buffer_fini(&utf8);
}

/* A drop-in file of k3s.  A setting has one line, and a comment sets nothing. */
static void check_drop_in(char *text)
{
	const bool is_comment = text[0] == '#' && !strchr(text, '\n');
	char file[HOST_FILE_BYTES], value[HOST_VALUE_BYTES];

	fuzz_file_write(basename(K3S_UNIT_DROP_IN), bytes_of_string(text));
	fuzz_must(host_file_read(K3S_UNIT_DROP_IN, file));
	for (const char *rest = file; (rest = host_setting_next(rest, "leader-elect", value));)
		fuzz_must(!is_comment && value[0] && !strchr(value, '\n') && strstr(text, value));
	if (k3s_guard_lacks_program())
		fuzz_must(!is_comment && strstr(text, K3S_GUARD_COMMAND));
}

/* An IP packet.  Its ID is used as an index, and it does not affect the packet after it. */
static void check_vrrp(struct bytes packet)
{
	static const uint8_t last[32] = {0x45, [20] = 0x31, 7, [25] = 100, [28] = 10, 0, 0, 1};
	struct vrrp_listener listener = {0};
	struct vrrp_advertisement seen;
	int fds[2];

	fuzz_must(!socketpair(AF_UNIX, SOCK_DGRAM, 0, fds));
	listener.packet_fd = fds[0];
	listener.group_fd = fds[1];
	listener.end_ns = clock_now_ns(&clock_system) + 3600 * NS_PER_SECOND;
	fuzz_must(send(fds[1], packet.data, packet.size, 0) >= 0);
	fuzz_must(send(fds[1], last, sizeof(last), 0) > 0);
	do
		fuzz_must(vrrp_listener_next(&listener, &seen) && seen.router_id <= VRRP_ID_MAX);
	while (recv(fds[0], &(char){0}, 1, MSG_PEEK | MSG_DONTWAIT) > 0);
	fuzz_must(seen.router_id == 7 && seen.interval_cs == 100);
	fuzz_must(!strcmp(seen.address, "10.0.0.1"));
	vrrp_listener_close(&listener);
}

/* --- the output of programs ------------------------------------------------------------------- */

/* The output for two units, a form feed, and the environment file `env`.  The first unit gets no
 * state from the second, and a variable has one line of the input. */
static void check_systemctl(char *text)
{
	char *output = strsep(&text, "\f"), *second = strstr(output, "\n\n"), value[PATH_MAX];
	json_t *units;

	fuzz_file_write("env", bytes_of_string(text ? text : ""));
	program_output = output;
	units = systemctl_show(WORDS("a", "b"));
	fuzz_must(json_object_size(units) == 2);
	if (second)
		*second = 0;
	if (systemctl_state(json_object_get(units, "a")) == UNIT_RUNNING)
		fuzz_must(strstr(output, "State=active") || strstr(output, "State=reloading"));
	if (systemctl_variable(json_object_get(units, "a"), "FUZZED", value))
		fuzz_must(!strchr(value, '\n') &&
			  (strstr(output, value) || (text && strstr(text, value))));
	json_decref(units);
}

/* The output of dpkg-query, apt-config and apt-cache.  No package passes without a checksum. */
static void check_packages(char *output)
{
	struct installed_package package;
	char why[UPGRADE_TEXT_BYTES] = "";

	program_output = output;
	packages_query(&package);
	fuzz_must(strstr(output, package.version) && !strpbrk(package.version, " \n"));
	fuzz_must(!package.is_configured || package.version[0]);
	fuzz_must(!package.is_held || strstr(output, "status=h"));
	fuzz_must(packages_check("1.0.0", why) ? strstr(output, "\nSHA256:") != NULL : why[0]);
}

/* The output of `apt-get -s`, whose first line is a progress message.  An upgrade is refused if and
 * only if it would install another package. */
static void check_apt_plan(char *output)
{
	struct bytes rest = bytes_of_string(output);
	char why[UPGRADE_TEXT_BYTES] = "";
	bool has_other = false;

	for (slice_cut(&rest, '\n'); rest.size; slice_cut(&rest, '\n'))
		if (slice_skip(&rest, "Inst ") && rest.size)
			has_other |= !slice_skip(&rest, "kedge ");
	program_output = output;
	fuzz_must(check_dependencies(&(struct listed_package){0}, why) == !has_other);
	fuzz_must(!has_other || (why[0] && utf8_is_valid(bytes_of_string(why))));
}

/* What the hub gets of a journal is a few lines of UTF-8 without control characters. */
static void check_journal(char *output)
{
	char message[UPGRADE_TEXT_BYTES] = "";
	struct bytes rest;

	upgrade_quote(message, output, 3);
	rest = bytes_of_string(message);
	fuzz_must(utf8_is_valid(rest));
	for (int lines = 0; rest.size; lines++)
		fuzz_must(lines <= 3 && !plain_acts(slice_cut(&rest, '\n')));
}

/* An audit event of an API server.  Only the query of a kedge command is recorded. */
static void check_event(const json_t *event)
{
	audit_detail[0] = 0;
	record(&(struct apiserver_audit){.own_agent = "kedge"}, event);
	if (audit_detail[0] && !object_json_at(event, "impersonatedUser") &&
	    !object_json_is(event, "objectRef.apiGroup", "commands.kedge.dev"))
		fuzz_must(!strcmp(audit_detail, "fleet"));
}

/* --- local files ------------------------------------------------------------------------------ */

/* A form feed stands for a key.  No damage after the first key loses that key. */
static void check_keys(struct bytes input)
{
	const bool begins_with_key = input.size && input.data[0] == '\f';
	struct buffer text = BUFFER_INIT(MIB);
	struct site_keys keys = {.count = 0};

	fuzz_must(buffer_append(&text, slice_cut(&input, '\f')));
	for (int i = 0; i <= ENROL_KEYS_MAX && (!i || input.size); i++)
		fuzz_must(key_print(site_key, &text) &&
			  buffer_append(&text, slice_cut(&input, '\f')));
	parse(buffer_bytes(&text), &keys);
	fuzz_must(keys.count <= ENROL_KEYS_MAX && (keys.count >= 2 || keys.is_corrupt));
	fuzz_must(!begins_with_key || (keys.count && !site_keys_find(&keys, site_key)));
	site_keys_fini(&keys);
	buffer_fini(&text);
}

/* An order file, which gets its checksum after a "+".  It hides no snapshot, and rewriting it keeps
 * their order and protection. */
static void check_order(struct bytes text)
{
	const bool is_forged = slice_skip(&text, "+");
	struct buffer file = BUFFER_INIT(MIB);
	struct snapshot_series series, again;

	fuzz_must(buffer_append(&file, text));
	fuzz_must(!is_forged || buffer_append_format(&file, "crc32c %08x\n", crc32c(0, text)));
	fuzz_file_write("kedge-20270101T000000Z.db", BYTES_LITERAL(""));
	fuzz_file_write("kedge-20270102T000000Z.db", BYTES_LITERAL(""));
	fuzz_file_write(".kedge-order", buffer_bytes(&file));
	buffer_fini(&file);
	fuzz_must(snapshot_series_load(&series, root) && series.count == 2);
	fuzz_must(!is_forged || !series.is_order_unreadable);
	snapshot_series_write(&series);
	fuzz_must(snapshot_series_load(&again, root) && !again.is_order_unreadable);
	for (size_t i = 0; i < series.count; i++) {
		fuzz_must(!strcmp(series.list[i].name, again.list[i].name));
		fuzz_must(!series.list[i].is_protected || again.list[i].is_protected);
	}
	snapshot_series_fini(&series);
	snapshot_series_fini(&again);
}

/* Whatever the files contained, a new repair and a new crash are counted. */
static void check_counters(struct bytes text)
{
	char problem[PROBLEM_BYTES];
	struct crash_loop first, second;

	fuzz_file_write(REPAIR_LOG_NAME, text);
	fuzz_must(!repair_log_add(root, problem) && repair_log_count(root, 1) > 0);
	fuzz_file_write(CRASH_LOOP_NAME, text);
	crash_loop_begin(&first, root, false, NOW_S);
	crash_loop_begin(&second, root, false, NOW_S);
	fuzz_must(second.crashes == first.crashes + 1);
}

/* The name of a file in the data directory.  No database is set aside under that name. */
static void check_aside(char *name)
{
	char path[PATH_MAX], problem[PROBLEM_BYTES];

	if (!set_aside_is_name(name) || strlen(name) > NAME_MAX)
		return;
	fuzz_must(!strchr(name, '/'));
	fuzz_file_write(name, BYTES_LITERAL(""));
	fuzz_must(set_aside_path(root, "left", path, problem) || access(path, F_OK));
}

/* What `kedge doctor --record` keeps between its runs.  Findings pass between processes without a
 * change in their number or severity, and none is reported twice. */
static void check_findings(struct bytes text)
{
	struct lasting lasting = {NOW_S, NULL, json_object(), json_array()};
	struct findings findings = {0}, again = {0};
	json_t *loaded, *encoded;

	fuzz_file_write(RECORDED_FINDINGS_NAME, text);
	loaded = recorded_findings_load(NULL);
	verdicts_decode(json_object_get(loaded, "verdicts"), &findings);
	encoded = verdicts_encode(&findings);
	verdicts_decode(encoded, &again);
	fuzz_must(findings.count == again.count && findings.wrong_count == again.wrong_count);
	lasting.previous = json_object_get(loaded, "since");
	lasting_add_findings(&lasting, &findings);
	fuzz_must(json_array_size(lasting.reported) <= findings.count);
	(void)lasting_finish(&lasting, false, json_object_get(loaded, "reported"));
	json_decref(lasting.since);
	json_decref(lasting.reported);
	json_decref(encoded);
	json_decref(loaded);
	findings_fini(&findings);
	findings_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct fuzz_parser parsers[] = {
		{"token", .of_bytes = check_token},
		{"options", .of_bytes = check_options},
		{"vrrp", .of_bytes = check_vrrp},
		{"systemctl", .of_string = check_systemctl},
		{"packages", .of_string = check_packages},
		{"journal", .of_string = check_journal},
		{"event", .of_json = check_event},
		{"keys", .of_bytes = check_keys},
		{"order", .of_bytes = check_order},
		{"counters", .of_bytes = check_counters},
		{"aside", .of_string = check_aside},
		{"findings", .of_bytes = check_findings},
		{"managed", .of_bytes = check_managed},
		{"installed", .of_string = check_installed},
		{"k3s-token", .of_bytes = check_k3s_token},
		{"drop-in", .of_string = check_drop_in},
		{"apt-plan", .of_string = check_apt_plan},
		{0},
	};

	program_output = "";
	fuzz_parsers_run(parsers, bytes_of(data, size));
	fuzz_folder_empty(root);
	return 0;
}
