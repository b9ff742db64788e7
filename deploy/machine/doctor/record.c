/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/record.h"

#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/doctor/lasting.h"
#include "deploy/machine/doctor/shop_check.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/systemctl.h"
#include "shim/app/cli/location.h"
#include "shim/app/runtime/recorded_findings.h"
#include "shim/base/slice.h"
#include "shim/base/small_file.h"
#include "shim/base/stream.h"
#include "shim/base/version.h"
#include "shim/metrics/version.h"
#include "shim/output/machine_report.h"
#include "sync/core/object/object_json.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHECKS_TIMEOUT_S 45
#define MEMORY_NAME "memory.json"
#define MACHINE_ID_BYTES 8

/* --- the settings ----------------------------------------------------------------------------- */

static bool replace(char **setting, const char *value)
{
	char *copy = strdup(value);

	if (!copy)
		return false;
	free(*setting);
	*setting = copy;
	return true;
}

static bool make_absolute(char **path)
{
	char directory[PATH_MAX], whole[2 * PATH_MAX];

	if (!**path || **path == '/' || !getcwd(directory, sizeof(directory)))
		return true;
	snprintf(whole, sizeof(whole), "%s/%s", directory, *path);
	return replace(path, whole);
}

/* A syntax error hides all settings from the parser, but not from a search of the text. */
static bool salvage(const struct config *config, enum config_option option, char **setting,
		    const char *fallback)
{
	char pattern[PATH_MAX], value[HOST_VALUE_BYTES];

	snprintf(pattern, sizeof(pattern), "%s{,.d/*.yaml}", config->file);
	return config->origins[option].from ||
	       replace(setting,
		       host_setting_find(pattern, config_flag(option), value) ? value : fallback);
}

bool record_complete_config(struct config *config, bool is_valid)
{
	json_t *previous = is_valid ? NULL : recorded_findings_load(NULL);
	bool ok = true;

	if (previous) {
		config->sync_metered = json_is_true(json_object_get(previous, "metered"));
		ok = replace(&config->data_dir, object_json_text(previous, "data-dir")) &&
		     replace(&config->control_socket,
			     object_json_text(previous, "control-socket")) &&
		     replace(&config->sync_proxy, object_json_text(previous, "sync-proxy")) &&
		     replace(&config->sync_proxy_credentials_file,
			     object_json_text(previous, "sync-proxy-credentials-file"));
	} else if (!is_valid && config->file) {
		ok = salvage(config, CONFIG_data_dir, &config->data_dir, SERVICE_DATA_DIR) &&
		     salvage(config, CONFIG_sync_proxy, &config->sync_proxy, "") &&
		     salvage(config, CONFIG_sync_proxy_credentials_file,
			     &config->sync_proxy_credentials_file, "");
	}
	json_decref(previous);
	return ok && make_absolute(&config->data_dir) && make_absolute(&config->control_socket);
}

static void set_text(json_t *object, const char *name, const char *text)
{
	if (text[0])
		json_object_set_new(object, name, out_json_text(bytes_of_string(text)));
}

static void put_settings(const struct machine_survey *survey, json_t *record)
{
	const json_t *unit = json_object_get(survey->units, "kedge.service");
	const struct config *config = survey->config;
	char value[PATH_MAX];

	survey_control_socket(config, value, sizeof(value));
	set_text(record, "control-socket", value);
	set_text(record, "data-dir", config->data_dir);
	json_object_set_new(record, "metered", json_boolean(config->sync_metered));
	set_text(record, "sync-proxy", config->sync_proxy);
	set_text(record, "sync-proxy-credentials-file", config->sync_proxy_credentials_file);
	if (systemctl_variable(unit, "HTTPS_PROXY", value) ||
	    systemctl_variable(unit, "https_proxy", value))
		set_text(record, "https-proxy", value);
	if (systemctl_variable(unit, "NO_PROXY", value) ||
	    systemctl_variable(unit, "no_proxy", value))
		set_text(record, "no-proxy", value);
}

/* --- the report ------------------------------------------------------------------------------- */

/* Clones of an image can share /etc/machine-id, but not their hardware and Node names. */
static void put_identity(const char *data_dir, json_t *report)
{
	static const char *const files[] = {"/etc/machine-id", "/sys/class/dmi/id/product_uuid",
					    "/sys/firmware/devicetree/base/serial-number"};
	struct buffer all = BUFFER_INIT((size_t)4 * PATH_MAX);
	uint8_t digest[SHA256_DIGEST_LENGTH];
	char text[HOST_VALUE_BYTES];

	k3s_node_name(text);
	set_text(report, "machine", text);
	buffer_append_format(&all, "kedge %s %s", text, data_dir);
	for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
		if (small_file_read(files[i], text, sizeof(text)) > 0)
			buffer_append_format(&all, " %s", text);
	SHA256(buffer_bytes(&all).data, all.size, digest);
	slice_hex(digest, MACHINE_ID_BYTES, text);
	set_text(report, "machine-id", text);
	set_text(report, "version", KEDGE_VERSION);
	buffer_fini(&all);
}

static json_t *check_in_child(void *context)
{
	struct machine_survey *survey = context;

	shop_check(survey);
	return json_pack("{so sO sO*}", "findings", verdicts_encode(survey->findings), "memory",
			 survey->memory, "status", survey->status);
}

static json_t *make_report(struct machine_survey *survey, int64_t now_s)
{
	json_t *result = bounded_json(CHECKS_TIMEOUT_S, check_in_child, survey), *report, *clean;
	struct lasting lasting = {.now_s = now_s, .since = json_object(), .reported = json_array()};
	const json_t *status = json_object_get(result, "status");
	const json_t *pair = json_object_get(status, "pair-status");
	json_t *last = recorded_findings_load(survey->config->data_dir);

	json_object_update(survey->memory, json_object_get(result, "memory"));
	verdicts_decode(json_object_get(result, "findings"), survey->findings);
	if (!result)
		findings_report(survey->findings,
				VERDICT(MACHINE_CHECK, "checks", 0,
					"check the disk with `dmesg`, and the load and the free "
					"memory of the machine"),
				"the checks of this machine did not finish");
	lasting.previous = json_object_get(survey->memory, "since");
	lasting_add_findings(&lasting, survey->findings);
	lasting_add_problems(&lasting, status, survey->config->data_dir);
	if (lasting_finish(&lasting, status, object_json_at(last, "report.findings")) && result)
		pair = json_object_get(last, "report");
	json_object_set_new(survey->memory, "since", lasting.since);
	report = json_pack("{so sO* sO*}", "findings", lasting.reported, "waiting",
			   json_object_get(pair, "waiting"), "promotion",
			   json_object_get(pair, "promotion"));
	put_identity(survey->config->data_dir, report);
	clean = machine_report_clean(report);
	json_decref(report);
	json_decref(result);
	json_decref(last);
	return clean;
}

/* --- the files -------------------------------------------------------------------------------- */

/* Root must not write where another user could place links. */
static int open_directory(const struct service_user *user)
{
	const char *path = recorded_findings_directory();
	struct stat found;
	int fd;

	umask(022);
	if (mkdir(path, 0755) && errno != EEXIST)
		return -1;
	fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -1;
	if (fstat(fd, &found) || found.st_uid != geteuid() ||
	    (!geteuid() && (found.st_mode & (S_IWGRP | S_IWOTH))) ||
	    (!mkdirat(fd, "sender", 0700) && !geteuid() &&
	     fchownat(fd, "sender", user->uid, user->gid, AT_SYMLINK_NOFOLLOW))) {
		close(fd);
		errno = EPERM;
		return -1;
	}
	return fd;
}

/* Only `group` may read the file, because the URL of a proxy can contain a password. */
static bool save(int directory, const char *name, const json_t *json, gid_t group)
{
	char *text = json_dumps(json, JSON_COMPACT), part[32];
	int fd, error;
	bool ok;

	snprintf(part, sizeof(part), "%d.part", (int)getpid());
	fd = openat(directory, part, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0640);
	ok = text && fd >= 0 && (geteuid() || !fchown(fd, 0, group)) &&
	     stream_write(fd, bytes_of_string(text)) && !renameat(directory, part, directory, name);
	error = errno;
	if (fd >= 0)
		close(fd);
	if (!ok)
		unlinkat(directory, part, 0);
	free(text);
	errno = error;
	return ok;
}

static json_t *load_memory(const char *data_dir)
{
	json_t *memory, *owner = json_pack("[sso]", KEDGE_VERSION, version_build(),
					   out_json_text(bytes_of_string(data_dir)));
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" MEMORY_NAME, recorded_findings_directory());
	memory = json_load_file(path, 0, NULL);
	if (json_equal(json_object_get(memory, "owner"), owner)) {
		json_decref(owner);
		return memory;
	}
	json_decref(memory);
	return json_pack("{so}", "owner", owner);
}

json_t *record_run(struct machine_survey *survey)
{
	int directory = open_directory(&survey->user), error = 0;
	json_int_t now_s = recorded_findings_now_s();
	json_t *record;

	if (directory < 0)
		return NULL;
	survey->memory = load_memory(survey->config->data_dir);
	record = survey->memory ? json_pack("{sI so}", "uptime-s", now_s, "report",
					    make_report(survey, now_s))
				: NULL;
	put_settings(survey, record);
	if (!save(directory, RECORDED_FINDINGS_NAME, record, survey->user.gid) ||
	    !save(directory, MEMORY_NAME, survey->memory, 0)) {
		error = record ? errno : ENOMEM;
		json_decref(record);
		record = NULL;
	}
	json_decref(survey->memory);
	survey->memory = NULL;
	close(directory);
	errno = error;
	return record;
}
