/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/definition_object.h"

#include "shim/base/slice.h"
#include "sync/core/reconcile/digest.h"

#include <stdio.h>
#include <string.h>

#define ANNOTATION "kedge.dev/definition"
#define DIGEST_BYTES 8

static void digest_text(struct bytes all, char text[2 * DIGEST_BYTES + 1])
{
	uint8_t digest[DIGEST_BYTES];

	digest_of(&all, 1, sizeof(digest), digest);
	slice_hex(digest, sizeof(digest), text);
}

static bool is_of(const json_t *object, const char *digest)
{
	const json_t *metadata = json_object_get(object, "metadata");
	const char *made_of = json_string_value(
		json_object_get(json_object_get(metadata, "annotations"), ANNOTATION));

	return made_of && !strcmp(made_of, digest);
}

/* An existing definition keeps its status: whether it is established, and which versions were
 * stored. */
static int fill(json_t *object, struct bytes text, const char *digest)
{
	json_t *spec = json_loadb((const char *)text.data, text.size, 0, NULL);
	json_t *status = json_pack("{s[] s{ss ss} s[s]}", "conditions", "acceptedNames", "plural",
				   "", "kind", "", "storedVersions", "v1alpha1");
	json_t *metadata = json_object_get(object, "metadata");
	int failed =
		json_object_set_new(object, "apiVersion", json_string("apiextensions.k8s.io/v1"));

	failed |= json_object_set_new(object, "kind", json_string("CustomResourceDefinition"));
	failed |= json_object_set_new(object, "spec", spec);
	if (json_object_get(object, "status"))
		json_decref(status);
	else
		failed |= json_object_set_new(object, "status", status);
	if (!json_object_get(metadata, "annotations"))
		failed |= json_object_set_new(metadata, "annotations", json_object());
	return failed | json_object_set_new(json_object_get(metadata, "annotations"), ANNOTATION,
					    json_string(digest));
}

enum err definition_object_write(const char *name, struct bytes spec,
				 const struct kube_birth *birth, struct bytes old,
				 struct buffer *value)
{
	char digest[2 * DIGEST_BYTES + 1];
	json_t *object = kube_object(old, name, birth);
	enum err e = ERR_OK;

	value->size = 0;
	digest_text(spec, digest);
	if (!is_of(object, digest))
		e = fill(object, spec, digest) ? fault(ERR_NOMEM, "a definition")
					       : kube_print(object, value);
	json_decref(object);
	return e;
}
