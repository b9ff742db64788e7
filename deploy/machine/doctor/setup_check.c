/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/setup_check.h"

#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/k3s_address.h"
#include "deploy/machine/system/k3s_guard.h"
#include "deploy/machine/system/systemctl.h"
#include "deploy/machine/system/upgrade_source.h"
#include "shim/base/user_path.h"
#include "sync/core/object/object_json.h"

#include <string.h>

static void report_gap(const struct machine_survey *survey, const char *text)
{
	findings_say(survey->findings, FINDING_WARNING, "set-up",
		     "repeat `kedge setup k3s`, which keeps your options", "%s", text);
}

/* A mask is the documented way to turn a timer off. */
static bool lacks_timer(const struct machine_survey *survey, const char *name)
{
	const json_t *timer = json_object_get(survey->units, name);
	const enum unit_state state = systemctl_state(timer);

	return state != UNIT_UNKNOWN && !object_json_is(timer, "LoadState", "masked") &&
	       (state != UNIT_RUNNING || systemctl_is_disabled(timer));
}

static void check_upgrades(const struct machine_survey *survey)
{
	if (!survey->is_service || !user_path_exists(UPGRADE_SOURCE_FILE))
		return;
	if (!user_path_exists(UPGRADE_KEY_FILE))
		findings_report(survey->findings,
				VERDICT(MACHINE_CHECK, "upgrades", GRACE_CHANGE_S,
					"run `kedge setup k3s --upgrade-key FILE`"),
				"the hub cannot upgrade this machine, because " UPGRADE_KEY_FILE
				" is missing");
	else if (lacks_timer(survey, UPGRADE_TIMER))
		findings_report(survey->findings,
				VERDICT(MACHINE_CHECK, "upgrades", GRACE_CHANGE_S,
					"run `systemctl enable --now " UPGRADE_TIMER "`"),
				"the hub cannot upgrade this machine, because " UPGRADE_TIMER
				" is off");
}

void setup_check(const struct machine_survey *survey)
{
	char unit[HOST_FILE_BYTES], address[HOST_VALUE_BYTES];

	check_upgrades(survey);
	/* The regular checks leave the rest out, so that an upgrade raises no alert. */
	if (survey->memory || !survey->is_set_up || !host_file_read(K3S_UNIT_DROP_IN, unit))
		return;
	if (!k3s_is_guarded() || k3s_guard_lacks_program())
		report_gap(survey, "a reinstalled k3s would start an empty cluster, and a rotated "
				   "token could keep k3s from starting");
	else if (systemctl_state(json_object_get(survey->units, "k3s.service")) == UNIT_RUNNING &&
		 !user_path_exists(K3S_RUNNING_INPUTS))
		findings_say(survey->findings, FINDING_WARNING, "set-up",
			     "run `systemctl restart k3s`, on one machine at a time",
			     "k3s still runs with the settings of an older set-up");
	if (!strstr(unit, K3S_NETWORK_COMMAND))
		report_gap(survey, "k3s is not prepared to start without a default route");
	if (lacks_timer(survey, K3S_RENEW_TIMER))
		report_gap(survey, K3S_RENEW_TIMER " is off, so nothing restarts k3s before its "
						   "certificates expire");
	if (host_setting_find(SITE_OPTIONS_FILE, "virtual-ip", address) &&
	    !user_path_exists(KEEPALIVED_UNIT_DROP_IN))
		report_gap(survey,
			   "keepalived would not return after a crash, and with DHCP, the Pod "
			   "network could bind to the virtual IP");
}
