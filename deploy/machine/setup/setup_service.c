/* SPDX-License-Identifier: Apache-2.0 */
/* setup_service.c - `kedge setup server`, `witness`, `remove` and `show`. */
#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/setup/installed_files.h"
#include "deploy/machine/setup/nightly_snapshots.h"
#include "deploy/machine/setup/program_change.h"
#include "deploy/machine/setup/programs.h"
#include "deploy/machine/system/k3s_guard.h"
#include "shim/app/cli/verb.h"
#include "shim/app/config/embedded_files.h"

/* These commands upgrade kedge, so they must not succeed while another program keeps running. */
static bool check_program(struct setup *setup)
{
	const struct installation *installation = &setup->installation;

	if (installation->is_foreign && installation->has_program) {
		installed_files_report_overrides(setup);
		return installation->has_record || program_change_verify(setup, PACKAGED_PROGRAM);
	}
	return !installation->is_foreign ||
	       setup_fail("another copy of kedge is installed. If it is from a package, use the "
			  "package manager. If you have copied its units to " LOCAL_UNITS
			  ", delete those files and repeat the command");
}

bool setup_enable_checks(struct setup *setup)
{
	const char *obstacle = unit_obstacle(CHECK_TIMER);

	if (!obstacle)
		return unit_bring_up(setup, CHECK_TIMER);
	setup_say(setup, SETUP_CHOICES,
		  "Nothing checks whether Kubernetes works, because " CHECK_TIMER " is %s.",
		  obstacle);
	return true;
}

static bool start_server(struct setup *setup)
{
	struct managed_files files = {0};
	bool ok;

	nightly_snapshots_describe(setup, &files);
	ok = managed_files_check(&files) && installation_apply_server(setup) &&
	     managed_files_write(setup, &files) && units_reload(setup) &&
	     unit_bring_up(setup, "kedge") && nightly_snapshots_enable(setup) &&
	     setup_enable_checks(setup);
	managed_files_fini(&files);
	return ok;
}

/* An operator who prepares a migration needs the program while etcd is still serving. */
static bool install_beside_etcd(struct setup *setup)
{
	setup_say(setup, SETUP_NEXT_STEPS,
		  "kedge is neither started nor enabled, because " ETCD_PORT_IS_TAKEN
		  ". See " SETUP_MANUAL "how-to/migrate.md.");
	return installation_apply_stopped(setup);
}

int setup_server_run(const struct invocation *call)
{
	struct setup setup;
	const bool ok =
		setup_begin(&setup, call) && check_program(&setup) &&
		(installation_meets_etcd(&setup) ? install_beside_etcd : start_server)(&setup) &&
		installation_finish(&setup);

	if (ok && k3s_guard_lacks_program())
		setup_say(&setup, SETUP_NEXT_STEPS,
			  "Run `kedge setup k3s`, because the settings of k3s still name the old "
			  "path of kedge.");
	return setup_end(&setup, ok);
}

int setup_witness_run(const struct invocation *call)
{
	struct setup setup;
	const bool ok = setup_begin_without_server(&setup, call) && check_program(&setup) &&
			installation_apply(&setup, "kedge-witness.service") &&
			unit_bring_up(&setup, "kedge-witness") && installation_finish(&setup);

	if (ok)
		setup_say(&setup, SETUP_NEXT_STEPS,
			  "Copy /var/lib/kedge-witness/token to the first machine of each pair, "
			  "which needs it for --witness-token-file.");
	return setup_end(&setup, ok);
}

int setup_remove_run(const struct invocation *call)
{
	struct setup setup;
	bool ok = setup_begin_without_server(&setup, call);

	if (ok && !setup.installation.has_record) {
		verb_cannot("it has not installed itself on this machine. To remove a package, use "
			    "the package manager",
			    "remove kedge");
		ok = false;
	}
	ok = ok && installation_remove(&setup) &&
	     (!setup.installation.is_foreign || installation_finish(&setup));
	if (ok && !setup.installation.is_foreign)
		setup_say(&setup, SETUP_CHOICES,
			  "The data, /etc/kedge, the user kedge and the settings of k3s and "
			  "keepalived stay. A Kubernetes that uses this server has no datastore "
			  "until you repeat the set-up.");
	return setup_end(&setup, ok);
}

int setup_show_run(const struct invocation *call)
{
	const char *text = call->argument ? embedded_file_text(call->argument) : NULL;
	struct out out;

	if (text && !text[0])
		return verb_cannot(
			"there is no such file. To list the files, run `kedge setup show`",
			"show %s", call->argument);
	out_init(&out);
	for (const struct embedded_file *file = embedded_files; file->name; file++) {
		if (text && file->text != text)
			continue;
		if (call->format != OUTPUT_TEXT)
			out_json(&out, file->name, json_string(file->text));
		else if (text)
			fputs(text, stdout);
		else
			puts(file->name);
	}
	return verb_print(call, &out);
}
