/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/pods.h"

#include "shim/app/runtime/pod_socket.h"
#include "shim/base/exit.h"
#include "shim/base/log.h"
#include "shim/pair/pair.h"
#include "sync/service/pod_access.h"

enum err pods_configure(struct program *program, const struct config *config)
{
	struct access_settings settings = {.is_server_set =
						   config->origins[CONFIG_pod_access_server].from !=
						   CONFIG_FROM_DEFAULT,
					   .has_credential = config->sync_api_credential};

	if (!program->sync)
		return ERR_OK;
	if (api_server_parse(config->pod_access_server, &settings.server))
		settings.policy.level = access_level_parse(config->pod_access);
	snprintf(settings.policy.namespaces, sizeof(settings.policy.namespaces), "%s",
		 config->pod_access_namespaces);
	snprintf(settings.token_dir, sizeof(settings.token_dir), "%s",
		 config->pod_access_token_dir);
	return pod_access_configure(program->sync, &settings);
}

static void on_call(void *context, struct control_call *call, char **words, int word_count)
{
	struct pod_client client = {.uid = control_peer(call).uid, .pid = control_peer(call).pid};
	struct program *program = context;
	struct pair_status pair = {0};

	if (!pod_socket_parse(words, word_count, &client.site, &client.request)) {
		control_answer(call, EXIT_USAGE,
			       BYTES_LITERAL("kedge: this socket serves only `kedge twin SITE`\n"));
		return;
	}
	if (program->pair)
		pair_get_status(program->pair, &pair);
	client.other_member = host_port_split(bytes_of_string(pair.transport.address)).host;
	client.fd = control_take_socket(call);
	if (client.fd < 0)
		control_answer(call, EXIT_FAILED, BYTES_LITERAL("kedge: too many open files\n"));
	else
		pod_access_open(program->sync, &client);
}

void pods_listen(struct program *program, const char *control_path)
{
	char path[PATH_MAX], problem[CONTROL_PROBLEM_BYTES] = "";
	const struct control_config config = {.loop = program_control_loop(program),
					      .path = path,
					      .on_call = on_call,
					      .context = program};
	enum err e;

	if (!program->sync)
		return;
	pod_socket_path(control_path, path);
	e = control_new(&config, &program->pod_socket, problem);
	if (e)
		log_error("cannot create the socket for pod access; kubectl logs and exec will not "
			  "work in twins",
			  LOG_STRING("error", problem));
	if (e && e != ERR_NO_SPACE) /* After a full disk, the self-check creates the socket. */
		control_stop(program->pod_socket);
}
