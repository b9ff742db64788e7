/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/survey.h"

#include "deploy/machine/system/bounded.h"
#include "deploy/machine/system/systemctl.h"
#include "deploy/machine/system/upgrade_source.h"
#include "shim/app/cli/location.h"
#include "shim/app/runtime/control.h"
#include "sync/core/object/object_json.h"

#include <string.h>
#include <unistd.h>

#define STATUS_TIMEOUT_S 4

void survey_begin(struct machine_survey *survey)
{
	static const char *const units[] = {
		"kedge.service", "k3s.service", "keepalived.service", CHECK_TIMER, K3S_RENEW_TIMER,
		UPGRADE_TIMER,	 NULL};
	const struct config *config = survey->config;

	survey->is_service = config->file && !strcmp(config->file, SERVICE_CONFIG_FILE);
	survey->is_set_up = survey->is_service && !access(K3S_UNIT_DROP_IN, F_OK);
	survey->units = survey->is_service ? systemctl_show(units) : NULL;
	survey->user = service_user_find(json_object_get(survey->units, "kedge.service"),
					 config->data_dir);
}

void survey_fini(struct machine_survey *survey)
{
	json_decref(survey->units);
	json_decref(survey->status);
}

void survey_control_socket(const struct config *config, char *path, size_t path_bytes)
{
	if (config->control_socket[0])
		snprintf(path, path_bytes, "%s", config->control_socket);
	else
		snprintf(path, path_bytes, "%s/" CONTROL_SOCKET_NAME, config->data_dir);
}

static bool receive(void *answer, int exit_status, struct bytes part)
{
	return !exit_status && buffer_append(answer, part);
}

static json_t *ask_as_user(void *context)
{
	static const char *const words[] = {"status", "--output", "json"};
	struct buffer answer = BUFFER_INIT((size_t)CONTROL_ANSWER_BYTES_MAX);
	const struct machine_survey *survey = context;
	json_t *status = NULL, *part;
	char path[PATH_MAX];

	survey_control_socket(survey->config, path, sizeof(path));
	if (freopen("/dev/null", "w", stderr) && service_user_become(&survey->user) &&
	    !control_request(path, words, 3, receive, &answer))
		status = json_loadb((const char *)buffer_bytes(&answer).data, answer.size, 0, NULL);
	buffer_fini(&answer);
	if (!status)
		return NULL;
	part = json_pack("{sO* sO* sO* sO*}", "peers", json_object_get(status, "peers"), "revision",
			 json_object_get(status, "revision"), "problems",
			 json_object_get(status, "problems"), "pair-status",
			 json_object_get(status, "pair-status"));
	json_object_set(part, "version", json_object_get(status, "version"));
	json_object_set(part, "role", json_object_get(status, "role"));
	json_object_set(part, "database-bytes", json_object_get(status, "database-bytes"));
	json_decref(status);
	return part;
}

json_t *survey_ask_server(const struct machine_survey *survey)
{
	return bounded_json(STATUS_TIMEOUT_S, ask_as_user, (void *)survey);
}

bool survey_is_serving(const struct machine_survey *survey)
{
	return survey->status &&
	       !json_is_false(object_json_at(survey->status, "pair-status.serves"));
}

json_t *survey_cached(json_t *memory, const struct survey_step *step, int64_t now_s)
{
	const json_t *entry = json_object_get(memory, step->name);
	json_t *previous = json_object_get(entry, "result"), *result;
	int64_t changed_s = object_json_integer(entry, "changed-s");
	int64_t ran_s = object_json_integer(entry, "ran-s");
	bool is_same = entry && object_json_is(entry, "inputs", step->inputs);

	if (is_same && now_s - ran_s < ran_s - changed_s && now_s - ran_s < step->age_max_s)
		return json_incref(previous);
	result = step->run(step->context);
	if (!is_same || (previous && !result))
		changed_s = now_s;
	json_object_set_new(memory, step->name,
			    json_pack("{ss sI sI sO*}", "inputs", step->inputs, "changed-s",
				      (json_int_t)changed_s, "ran-s", (json_int_t)now_s, "result",
				      result));
	return result;
}
