/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/k3s_guard.h"

#include "deploy/machine/system/unit_file.h"
#include "shim/base/user_path.h"
#include "shim/output/out.h"
#include "sync/core/object/object_json.h"

#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OR_ACCEPT ". To use the current settings instead, run `kedge setup k3s`"
#define OR_LEAVE ". To leave kedge on purpose, delete " K3S_GUARD_FILE

bool k3s_is_guarded(void)
{
	char unit[HOST_FILE_BYTES];

	return user_path_exists(K3S_GUARD_FILE) && host_file_read(K3S_UNIT_DROP_IN, unit) &&
	       strstr(unit, K3S_GUARD_COMMAND);
}

bool k3s_guard_lacks_program(void)
{
	char unit[HOST_FILE_BYTES];
	char *command =
		host_file_read(K3S_UNIT_DROP_IN, unit) ? strstr(unit, K3S_GUARD_COMMAND) : NULL;
	const char *space;

	if (!command)
		return false;
	command[strcspn(command, " ")] = 0;
	space = strrchr(unit, ' ');
	return space && space[1] == '/' && access(space + 1, X_OK);
}

/* --- tokens ----------------------------------------------------------------------------------- */

static bool take_token(const char *text, const char *hash, char ret_token[HOST_VALUE_BYTES])
{
	char token[HOST_VALUE_BYTES];

	if (sscanf(text, "%1023s", token) != 1 || !k3s_token_has_hash(token, hash))
		return false;
	memcpy(ret_token, token, strlen(token) + 1);
	return true;
}

static bool read_token(const char *path, const char *hash, char ret_token[HOST_VALUE_BYTES])
{
	char text[HOST_FILE_BYTES];

	return host_file_read(path, text) && take_token(text, hash, ret_token);
}

bool k3s_token_of_server(const struct k3s_server *k3s, char ret_token[HOST_VALUE_BYTES])
{
	char path[K3S_PATH_BYTES];

	snprintf(path, sizeof(path), "%s/server/token", k3s->data_dir);
	return read_token(path, "", ret_token);
}

bool k3s_token_find_kept(const char *hash, char ret_token[HOST_VALUE_BYTES])
{
	glob_t files = {0};
	bool found = false;

	(void)glob(K3S_TOKEN_FILE "*", 0, NULL, &files);
	for (size_t i = 0; !found && i < files.gl_pathc; i++)
		found = read_token(files.gl_pathv[i], hash, ret_token);
	globfree(&files);
	return found;
}

/* The new token can be in a place that the old one overrides, so this tries every value. */
static bool find_configured(const char *hash, char ret_token[HOST_VALUE_BYTES])
{
	json_t *unit = unit_file_load("", "k3s"), *tokens, *files;
	struct k3s_settings settings;
	bool found = false;

	k3s_settings_load(&settings, "", "k3s", &(struct bytes){0});
	tokens = json_object_get(settings.values, "token");
	files = json_object_get(settings.values, "token-file");
	for (size_t i = 0; i < json_array_size(tokens); i++)
		found |= take_token(object_json_text(json_array_get(tokens, i), "value"), hash,
				    ret_token);
	for (size_t i = 0; i < json_array_size(files); i++)
		found |= read_token(object_json_text(json_array_get(files, i), "value"), hash,
				    ret_token);
	found |= take_token(object_json_text(unit, "variables.K3S_TOKEN.value"), hash, ret_token);
	k3s_settings_fini(&settings);
	json_decref(unit);
	return found;
}

bool k3s_token_find(const struct k3s_server *k3s, const char *hash,
		    char ret_token[HOST_VALUE_BYTES])
{
	char token[HOST_VALUE_BYTES];

	return (k3s_token_of_server(k3s, token) && take_token(token, hash, ret_token)) ||
	       find_configured(hash, ret_token) || k3s_token_find_kept(hash, ret_token);
}

bool k3s_token_file_is_foreign(void)
{
	char path[HOST_VALUE_BYTES];

	return k3s_setting("k3s", "token-file", path) && strcmp(path, K3S_TOKEN_FILE) != 0;
}

/* --- settings --------------------------------------------------------------------------------- */

/* Of equal values, only the last one counts.  A saved list thus stays the same when it is restored
 * next to a file that appends to it. */
static json_t *plain_value(const json_t *values)
{
	json_t *list = json_array(), *single;

	for (size_t i = 0; i < json_array_size(values); i++) {
		const char *text = object_json_text(json_array_get(values, i), "value");
		json_t *value = out_json_text(bytes_of_string(text));

		for (size_t j = 0; j < json_array_size(list); j++)
			if (json_equal(json_array_get(list, j), value))
				json_array_remove(list, j);
		json_array_append_new(list, value);
	}
	if (json_array_size(list) > 1)
		return list;
	single = json_incref(json_array_get(list, 0));
	json_decref(list);
	return single;
}

/* The token is left out, because it is compared with the datastore instead.  So are the settings
 * that `kedge k3s network` adds for one start. */
static json_t *plain_settings(const struct bytes *drop_in)
{
	json_t *plain = json_object(), *values;
	struct k3s_settings settings;
	const char *name;

	k3s_settings_load(&settings, "", "k3s", drop_in);
	json_object_foreach(settings.values, name, values)
	{
		if (strcmp(name, "token") != 0 && strcmp(name, "token-file") != 0 &&
		    !strstr(k3s_settings_source(&settings, name), "-kedge-network.yaml"))
			json_object_set_new(plain, name, plain_value(values));
	}
	k3s_settings_fini(&settings);
	return plain;
}

json_t *k3s_user_config(void)
{
	return plain_settings(&(struct bytes){0});
}

static bool add_file(json_t *inputs, const char *name, const char *path)
{
	struct stat file;

	return !stat(path, &file) &&
	       !json_object_set_new(
		       inputs, name,
		       json_pack("[II]", (json_int_t)file.st_size, (json_int_t)file.st_mtime));
}

json_t *k3s_start_inputs(void)
{
	json_t *inputs = plain_settings(NULL), *unit = unit_file_load("", "k3s"), *variable;
	const char *program =
		json_string_value(json_array_get(json_object_get(unit, "command"), 0));
	const char *name;

	json_object_foreach(json_object_get(unit, "variables"), name, variable)
	{
		if (strcmp(name, "K3S_TOKEN") != 0)
			json_object_set_new(inputs, name,
					    out_json_text(bytes_of_string(
						    object_json_text(variable, "value"))));
	}
	(void)add_file(inputs, "registries.yaml", K3S_REGISTRIES);
	if (!program || (program[0] == '/' && !add_file(inputs, "the program", program))) {
		json_decref(inputs);
		inputs = NULL;
	}
	json_decref(unit);
	return inputs;
}

static bool find_unmatched(json_t *one, const json_t *other, char ret_name[K3S_NAME_BYTES])
{
	const char *name;
	json_t *value;

	json_object_foreach(one, name, value)
	{
		if (!json_equal(value, json_object_get(other, name))) {
			snprintf(ret_name, K3S_NAME_BYTES, "%s", name);
			return true;
		}
	}
	return false;
}

bool k3s_find_change(json_t *old, json_t *new, char ret_name[K3S_NAME_BYTES])
{
	return find_unmatched(old, new, ret_name) || find_unmatched(new, old, ret_name);
}

/* --- the verdict ------------------------------------------------------------------------------ */

/* A migration to kedge leaves an older database in place, which does not count. */
static bool has_new_database(const struct k3s_server *k3s)
{
	struct stat database, saved;
	char path[PATH_MAX];

	if (k3s_embedded_etcd(k3s, path))
		return true;
	snprintf(path, sizeof(path), "%s/server/db/state.db", k3s->data_dir);
	return !stat(path, &database) &&
	       (stat(K3S_SAVED_SETTINGS, &saved) || database.st_ctime >= saved.st_mtime);
}

static struct k3s_verdict refuse(const char *cause, const char *detail, const char *remedy)
{
	struct k3s_verdict verdict = {.course = K3S_MUST_NOT_START, .remedy = remedy};

	snprintf(verdict.cause, sizeof(verdict.cause), "%s%s", cause, detail);
	return verdict;
}

/* With other settings, such as `disable` or `cluster-cidr`, a server would change the cluster. */
static struct k3s_verdict judge_reinstalled(void)
{
	json_t *saved = json_load_file(K3S_SAVED_SETTINGS, 0, NULL), *current = k3s_user_config();
	struct k3s_verdict verdict = {.course = K3S_MAY_REJOIN};
	char name[K3S_NAME_BYTES];

	if (!saved)
		verdict = refuse(
			"it has lost its datastore-endpoint, and its earlier settings are unknown",
			"", "restore any settings of your own, and run `kedge setup k3s`");
	else if (k3s_find_change(saved, current, name))
		verdict = refuse("it was reinstalled with another value of its setting ", name,
				 "restore the earlier settings, for example with `install -D -m "
				 "600 " K3S_SAVED_SETTINGS
				 " /etc/rancher/k3s/config.yaml`" OR_ACCEPT);
	else if (user_path_exists(K3S_SAVED_REGISTRIES) && !user_path_exists(K3S_REGISTRIES))
		verdict = refuse("it was reinstalled without ", K3S_REGISTRIES,
				 "run `install -D -m 600 " K3S_SAVED_REGISTRIES " " K3S_REGISTRIES
				 "`" OR_ACCEPT);
	json_decref(saved);
	json_decref(current);
	return verdict;
}

struct k3s_verdict k3s_guard_judge(const struct k3s_server *k3s)
{
	const bool has_drop_in = user_path_exists(K3S_CONFIG_DROP_IN);
	char invalid[K3S_PATH_BYTES] = "";

	/* k3s itself decides about a file that kedge cannot parse. */
	k3s_find_syntax_error(k3s, invalid);
	if (k3s_has_endpoint(k3s) || (has_drop_in && invalid[0]))
		return (struct k3s_verdict){.course = K3S_HAS_ENDPOINT};
	if (has_new_database(k3s) && has_drop_in)
		return (struct k3s_verdict){.course = K3S_HAS_LEFT};
	if (has_new_database(k3s))
		return refuse("it would use a database of its own instead of kedge", "",
			      "follow the runbook KedgeKubernetesUsesOtherStore" OR_LEAVE);
	if (has_drop_in)
		return refuse("it has no datastore-endpoint, and would serve an empty or outdated "
			      "cluster",
			      "",
			      "delete " K3S_CONFIG_DROP_IN ", and run `kedge setup k3s`" OR_LEAVE);
	return judge_reinstalled();
}
