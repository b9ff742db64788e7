/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/pod_defaults.h"

#include "api/reader.h"
#include "sync/fleet/edit/wire_edit.h"

#define TOKEN_VOLUME "kube-api-access-kedge"
#define TOKEN_PATH "/var/run/secrets/kubernetes.io/serviceaccount"
#define TOKEN_SECONDS 3607

enum {
	POD_VOLUMES = 1,
	POD_CONTAINERS = 2,
	POD_ACCOUNT = 8,
	POD_OLD_ACCOUNT = 9,
	POD_PULL_SECRETS = 15,
	POD_INIT_CONTAINERS = 20,
	POD_PRIORITY_CLASS = 24,
	POD_PRIORITY = 25,
	POD_PREEMPTION = 31,
};

#define STRING(number, text) workspace_field(work, number, bytes_of_string(text))
#define MESSAGE(number, ...) workspace_field(work, number, WORKSPACE_JOIN(work, __VA_ARGS__))

static struct bytes token_volume(struct workspace *work)
{
	enum { SOURCE = 1, MODE = 2, DOWNWARD_API = 2, CONFIG_MAP = 3, TOKEN = 4, PROJECTED = 26 };
	struct bytes token = MESSAGE(TOKEN, STRING(1, ""), workspace_number(work, 2, TOKEN_SECONDS),
				     STRING(3, "token"));
	struct bytes authority = MESSAGE(CONFIG_MAP, MESSAGE(1, STRING(1, "kube-root-ca.crt")),
					 MESSAGE(2, STRING(1, "ca.crt"), STRING(2, "ca.crt")));
	struct bytes field = MESSAGE(2, STRING(1, "v1"), STRING(2, "metadata.namespace"));
	struct bytes downward = MESSAGE(DOWNWARD_API, MESSAGE(1, STRING(1, "namespace"), field));
	struct bytes projected =
		MESSAGE(PROJECTED, MESSAGE(SOURCE, token), MESSAGE(SOURCE, authority),
			MESSAGE(SOURCE, downward), workspace_number(work, MODE, 0644));

	return WORKSPACE_JOIN(work, STRING(1, TOKEN_VOLUME), MESSAGE(2, projected));
}

static struct bytes add_mount(struct workspace *work, struct bytes container, const void *context)
{
	enum { NAME = 1, READ_ONLY = 2, PATH = 3, MOUNTS = 9 };
	struct reader reader = reader_of(container);
	struct field field;

	(void)context;
	while (reader_next(&reader, &field))
		if (field.number == MOUNTS && field.type == FIELD_BYTES &&
		    slice_is(stored_proto_field(field.bytes, PATH), TOKEN_PATH))
			return container;
	return wire_edit_append(work, container, MOUNTS,
				WORKSPACE_JOIN(work, STRING(NAME, TOKEN_VOLUME),
					       workspace_number(work, READ_ONLY, 1),
					       STRING(PATH, TOKEN_PATH)));
}

static struct bytes add_token(struct workspace *work, struct bytes spec)
{
	struct bytes mounted = wire_edit_each(work, spec, POD_CONTAINERS, add_mount, NULL);

	mounted = wire_edit_each(work, mounted, POD_INIT_CONTAINERS, add_mount, NULL);
	if (mounted.size == spec.size)
		return spec;
	return wire_edit_append(work, mounted, POD_VOLUMES, token_volume(work));
}

struct bytes pod_defaults_account(struct workspace *work, struct bytes pod, const json_t *account)
{
	struct bytes spec = wire_edit_part(pod, WIRE_SPEC);
	json_t *json = stored_json(pod);
	const json_t *mounts = object_json_at(json, "spec.automountServiceAccountToken");
	const json_t *secrets = object_json_at(account, "imagePullSecrets");

	if (!stored_proto_field(spec, POD_ACCOUNT).size) {
		spec = wire_edit_set_text(work, spec, POD_ACCOUNT, "default");
		spec = wire_edit_set_text(work, spec, POD_OLD_ACCOUNT, "default");
	}
	if (!mounts)
		mounts = object_json_at(account, "automountServiceAccountToken");
	if (!json_is_false(mounts))
		spec = add_token(work, spec);
	if (json_array_size(object_json_at(json, "spec.imagePullSecrets")))
		secrets = NULL;
	for (size_t i = 0; i < json_array_size(secrets); i++)
		spec = wire_edit_append(
			work, spec, POD_PULL_SECRETS,
			STRING(1, object_json_text(json_array_get(secrets, i), "name")));
	json_decref(json);
	return wire_edit_with_part(work, pod, WIRE_SPEC, spec);
}

struct bytes pod_defaults_priority(struct workspace *work, struct bytes pod, const json_t *class)
{
	const char *preemption = object_json_text(class, "preemptionPolicy");
	struct bytes spec = wire_edit_part(pod, WIRE_SPEC);

	if (!class)
		return pod;
	spec = wire_edit_set_text(work, spec, POD_PRIORITY_CLASS,
				  object_json_text(class, "metadata.name"));
	spec = wire_edit_replace(
		work, spec, POD_PRIORITY,
		workspace_number(work, POD_PRIORITY, object_json_integer(class, "value")));
	if (preemption[0])
		spec = wire_edit_set_text(work, spec, POD_PREEMPTION, preemption);
	return wire_edit_with_part(work, pod, WIRE_SPEC, spec);
}
