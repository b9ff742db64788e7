/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/result_check.h"

#include "deploy/machine/setup/programs.h"
#include "deploy/machine/system/k3s_settings.h"
#include "shim/base/clock.h"
#include "shim/store/internal.h"
#include "sync/core/object/object_json.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* --- kedge ------------------------------------------------------------------------------------ */

static bool check_option(const struct config *wanted, const struct config *result,
			 enum config_option option)
{
	char requested[HOST_VALUE_BYTES], value[HOST_VALUE_BYTES], where[PATH_MAX];

	config_text(wanted, option, requested, sizeof(requested));
	config_text(result, option, value, sizeof(value));
	if (wanted->origins[option].from == CONFIG_FROM_DEFAULT || !strcmp(requested, value))
		return true;
	config_where(result, option, where, sizeof(where));
	return setup_fail(
		"%s would be %s instead of %s, because of %s. Remove that line, or change "
		"the options of this command",
		config_flag(option), value, requested, where);
}

/* Pod access that the command was not asked for may stay as it is, but must not change. */
static bool check_other_pod_access(struct setup *setup, const struct config *result)
{
	char where[PATH_MAX];

	if (!strcmp(result->pod_access, "off"))
		return true;
	config_where(result, CONFIG_pod_access, where, sizeof(where));
	if (strcmp(result->pod_access, setup->config.pod_access) != 0 ||
	    strcmp(result->pod_access_namespaces, setup->config.pod_access_namespaces) != 0)
		return setup_fail(
			"the hub would get the Pod access \"%s\" in the namespaces \"%s\", "
			"because of %s. Remove that line, or pass --pod-access",
			result->pod_access, result->pod_access_namespaces, where);
	setup_say(
		setup, SETUP_CHOICES,
		"The hub keeps the Pod access \"%s\" from %s. To close it, add `--pod-access off`.",
		result->pod_access, where);
	return true;
}

bool result_check_kedge(struct setup *setup, const struct managed_files *files)
{
	const struct bytes text = managed_files_text(files, SETUP_DROP_IN);
	struct config wanted = {0}, result = {0};
	struct findings findings = {0};
	bool ok = (config_init(&wanted) && config_init(&result) &&
		   config_load_planned(&wanted, NULL, SETUP_DROP_IN, text, &findings) &&
		   config_load_planned(&result, SERVICE_CONFIG_FILE, SETUP_DROP_IN, text,
				       &findings)) ||
		  setup_fail("cannot load the resulting configuration. Run `kedge config check`");

	for (enum config_option option = 0; ok && option < CONFIG_OPTION_COUNT; option++)
		ok = check_option(&wanted, &result, option);
	if (ok && wanted.origins[CONFIG_pod_access].from == CONFIG_FROM_DEFAULT)
		ok = check_other_pod_access(setup, &result);
	findings_fini(&findings);
	config_fini(&wanted);
	config_fini(&result);
	return ok;
}

static int64_t changed_ns(const char *path)
{
	struct stat file;

	return stat(path, &file) ? 0 : file.st_ctim.tv_sec * NS_PER_SECOND + file.st_ctim.tv_nsec;
}

/* Each start of the server writes its lock file. */
bool result_note_stale_server(struct setup *setup, bool limits_hub)
{
	char lock[PATH_MAX];
	int64_t started_ns;
	bool is_stale;

	if (!limits_hub && !invocation_has(setup->call, "--hub-manages") &&
	    !invocation_has(setup->call, "--pod-access"))
		return true;
	snprintf(lock, sizeof(lock), "%s/" STORE_LOCK_NAME, setup->config.data_dir);
	started_ns = changed_ns(lock);
	is_stale = changed_ns(SERVICE_CONFIG_FILE ".d") > started_ns ||
		   changed_ns(setup->config.sync_rules) > started_ns;
	for (size_t i = 0; i < setup->config.drop_ins.gl_pathc; i++)
		is_stale |= changed_ns(setup->config.drop_ins.gl_pathv[i]) > started_ns;
	return !is_stale || unit_note_change(setup, "kedge");
}

/* --- k3s -------------------------------------------------------------------------------------- */

static bool has_effect(const struct k3s_settings *result, const char *name, const json_t *wanted)
{
	const json_t *values = json_object_get(result->values, name);

	for (size_t i = json_array_size(values); i > 0; i--) {
		if (object_json_is(json_array_get(values, i - 1), "value",
				   object_json_text(wanted, "value")))
			return true;
		if (!k3s_settings_is_list(name))
			break;
	}
	return false;
}

/* An operator may override the tuning, and may use other files that exist.  The datastore, the
 * virtual IP and a token that this run was given must take effect. */
static bool may_override(const struct setup *setup, const struct k3s_settings *result,
			 const char *name)
{
	char path[HOST_VALUE_BYTES];

	if (!strcmp(name, "token-file") &&
	    (setup->call->argument || invocation_has(setup->call, "--k3s-token-file")))
		return false;
	if (strstr(name, "file"))
		return k3s_settings_get(result, name, path) && !access(path, R_OK);
	return strcmp(name, "datastore-endpoint") != 0 && strcmp(name, "tls-san") != 0;
}

/* No message has a value, because that may contain a password. */
static bool check_k3s_setting(struct setup *setup, const struct k3s_settings *result,
			      const char *name, const json_t *wanted)
{
	const char *source = k3s_settings_source(result, name);
	const char *remedy = k3s_settings_is_list(name)
				     ? "To keep both, add a + to the end of that key"
				     : "To use the value of kedge, remove the setting there";
	bool is_kept = true;

	for (size_t i = 0; i < json_array_size(wanted); i++)
		is_kept &= has_effect(result, name, json_array_get(wanted, i));
	if (is_kept)
		return true;
	if (!source[0])
		source = "a later file in config.yaml.d";
	if (!may_override(setup, result, name))
		return setup_fail("%s replaces the %s that k3s needs. %s", source, name, remedy);
	setup_say(setup, SETUP_CHOICES,
		  "The %s that kedge writes for k3s has no effect, because %s replaces it. %s.",
		  name, source, remedy);
	return true;
}

static bool check_k3s_files(const struct k3s_settings *result)
{
	if (result->is_invalid)
		return setup_fail("%s is not a valid YAML configuration of k3s. Correct that file",
				  result->error);
	if (result->error[0])
		return setup_fail("cannot read the settings of k3s from %s", result->error);
	if (strcmp(result->file, K3S_CONFIG_FILE) != 0)
		return setup_fail(
			"k3s reads %s, so it would ignore the settings of kedge. Move that "
			"file to " K3S_CONFIG_FILE
			", and remove its path from the flags and variables of k3s.service",
			result->file);
	return true;
}

bool result_check_k3s(struct setup *setup, const struct managed_files *files)
{
	const struct bytes text = managed_files_text(files, K3S_CONFIG_DROP_IN);
	struct k3s_settings wanted = {0}, result;
	const char *name;
	json_t *values;
	bool ok;

	k3s_settings_merge(&wanted, K3S_CONFIG_DROP_IN, text);
	k3s_settings_load(&result, "", "k3s", &text);
	ok = check_k3s_files(&result);
	json_object_foreach(wanted.values, name, values) ok =
		ok && check_k3s_setting(setup, &result, name, values);
	k3s_settings_fini(&wanted);
	k3s_settings_fini(&result);
	return ok;
}
