/* SPDX-License-Identifier: Apache-2.0 */
/* The field numbers are from generated.proto in k8s.io/api and k8s.io/apimachinery. */
#include "sync/core/codec/lifecycle.h"

#include "shim/base/slice.h"
#include "sync/core/codec/peek.h"
#include "sync/core/codec/scalar.h"
#include "sync/core/codec/type.h"

struct lifecycle_reader {
	struct work work;
	const struct format *format;
};

static struct items fields_of(struct lifecycle_reader *reader, const struct item *item)
{
	struct items fields;

	return item && item->value.size &&
			       reader->format->read_fields(&reader->work, item->value, &fields)
		       ? fields
		       : (struct items){0};
}

static const struct item *find(const struct lifecycle_reader *reader, struct items fields,
			       const char *name, uint32_t number)
{
	return items_find(&fields, reader->format->format, name, number);
}

static struct bytes find_text(const struct lifecycle_reader *reader, struct items fields,
			      const char *name, uint32_t number)
{
	const struct item *item = find(reader, fields, name, number);
	struct bytes text;

	return item && reader->format->read_text(item->value, &text) ? text : bytes_of(NULL, 0);
}

static int64_t find_number(const struct lifecycle_reader *reader, struct items fields,
			   const char *name, uint32_t number)
{
	const struct item *item = find(reader, fields, name, number);
	enum object_format format = reader->format->format;
	int64_t value;

	if (!item ||
	    !scalar_read_number(format, format == OBJECT_PROTO ? item->whole : item->value, &value))
		return 0;
	return value;
}

static struct items elements_of(struct lifecycle_reader *reader, const struct item *list)
{
	struct items elements;

	if (!list || !reader->format->read_inside(&reader->work, list, true, &elements))
		return (struct items){0};
	return elements;
}

/* OwnerReference and ObjectReference have the same numbers for these fields. */
static struct object_reference read_reference(const struct lifecycle_reader *reader,
					      struct items fields, struct bytes namespace)
{
	const struct item *controller = find(reader, fields, "controller", 6);

	return (struct object_reference){
		.api_version = find_text(reader, fields, "apiVersion", 5),
		.kind = find_text(reader, fields, "kind", 1),
		.namespace = namespace,
		.name = find_text(reader, fields, "name", 3),
		.uid = find_text(reader, fields, "uid", 4),
		.is_controller = controller && item_is_true(reader->format, controller),
	};
}

static void read_metadata(struct lifecycle_reader *reader, struct items metadata,
			  struct lifecycle *object)
{
	struct items owners = elements_of(reader, find(reader, metadata, "ownerReferences", 13));

	object->name = find_text(reader, metadata, "name", 1);
	object->namespace = find_text(reader, metadata, "namespace", 3);
	object->uid = find_text(reader, metadata, "uid", 5);
	object->is_terminating = find(reader, metadata, "deletionTimestamp", 9) != NULL;
	if (owners.count)
		object->owners = work_alloc(&reader->work, owners.count * sizeof(*object->owners));
	for (size_t i = 0; object->owners && i < owners.count; i++)
		object->owners[object->owner_count++] = read_reference(
			reader, fields_of(reader, &owners.list[i]), object->namespace);
}

static struct bytes find_entry(struct lifecycle_reader *reader, const struct item *map,
			       const char *name)
{
	struct bytes text = {0};
	struct items entries;

	if (!map || !reader->format->read_inside(&reader->work, map, false, &entries))
		return text;
	for (size_t i = 0; i < entries.count; i++)
		if (slice_is(entries.list[i].name, name) &&
		    peek_entry(reader->format->format, entries.list[i].whole, reader->work.arena,
			       &text))
			reader->work.no_memory = true;
	return text;
}

static bool mentions(struct bytes text, const char *word)
{
	return text.size && memmem(text.data, text.size, word, strlen(word));
}

/* Every manifest of a volume has access modes.  `kubectl apply` may have taken over a volume that
 * another manager created, and then owns only its annotation and the fields that it changed. */
static bool has_policy_of_manifest(struct items managers)
{
	for (size_t i = 0; i < managers.count; i++) {
		struct bytes fields = managers.list[i].whole;

		if (mentions(fields, "f:persistentVolumeReclaimPolicy") &&
		    (mentions(fields, "f:accessModes") ||
		     mentions(fields, "f:kubectl.kubernetes.io/last-applied-configuration")))
			return true;
	}
	return false;
}

static void read_volume(struct lifecycle_reader *reader, struct items fields,
			struct lifecycle *volume)
{
	struct items metadata = fields_of(reader, find(reader, fields, "metadata", 1));
	struct items spec = fields_of(reader, find(reader, fields, "spec", 2));
	struct items status = fields_of(reader, find(reader, fields, "status", 3));
	struct items claim = fields_of(reader, find(reader, spec, "claimRef", 4));
	const struct item *annotations = find(reader, metadata, "annotations", 12);
	struct bytes phase = find_text(reader, status, "phase", 1);

	volume->claim = read_reference(reader, claim, find_text(reader, claim, "namespace", 2));
	volume->reclaim_policy = find_text(reader, spec, "persistentVolumeReclaimPolicy", 5);
	volume->is_retained = slice_is(volume->reclaim_policy, "Retain");
	volume->is_released = slice_is(phase, "Released") || slice_is(phase, "Failed");
	volume->kept_until = find_entry(reader, annotations, KEPT_UNTIL_ANNOTATION);
	volume->is_installed =
		find_entry(reader, annotations, "meta.helm.sh/release-name").size ||
		find_entry(reader, find(reader, metadata, "labels", 11), "kedge.dev/placement")
			.size;
	volume->has_policy_of_manifest = has_policy_of_manifest(
		elements_of(reader, find(reader, metadata, "managedFields", 17)));
}

static void read_set(struct lifecycle_reader *reader, struct items spec, struct lifecycle *set)
{
	struct items templates = elements_of(reader, find(reader, spec, "volumeClaimTemplates", 4));
	struct items ordinals = fields_of(reader, find(reader, spec, "ordinals", 11));

	set->replicas = find_number(reader, spec, "replicas", 1);
	set->first_ordinal = find_number(reader, ordinals, "start", 1);
	set->has_retention_policy = find(reader, spec, "persistentVolumeClaimRetentionPolicy", 10);
	if (templates.count)
		set->templates =
			work_alloc(&reader->work, templates.count * sizeof(*set->templates));
	for (size_t i = 0; set->templates && i < templates.count; i++) {
		struct items template = fields_of(reader, &templates.list[i]);
		struct items metadata = fields_of(reader, find(reader, template, "metadata", 1));

		set->templates[set->template_count++] = find_text(reader, metadata, "name", 1);
	}
}

static void read_spec(struct lifecycle_reader *reader, struct bytes kind, struct items fields,
		      struct lifecycle *lifecycle)
{
	const struct item *spec = find(reader, fields, "spec", 2);

	if (slice_is(kind, "PersistentVolume"))
		read_volume(reader, fields, lifecycle);
	else if (slice_is(kind, "StatefulSet"))
		read_set(reader, fields_of(reader, spec), lifecycle);
	else if (slice_is(kind, "PersistentVolumeClaim"))
		lifecycle->volume = find_text(reader, fields_of(reader, spec), "volumeName", 3);
}

/* See the token controller, and checkLeftoverEndpoints() of the endpoints controller. */
static void read_principal(struct lifecycle_reader *reader, struct items metadata,
			   struct lifecycle *object)
{
	if (slice_is(object->kind, "Secret"))
		object->principal = (struct object_reference){
			.kind = BYTES_LITERAL("ServiceAccount"),
			.name = find_entry(reader, find(reader, metadata, "annotations", 12),
					   "kubernetes.io/service-account.name")};
	else if (slice_is(object->kind, "Endpoints"))
		object->principal = (struct object_reference){.kind = BYTES_LITERAL("Service"),
							      .name = object->name};
}

enum err lifecycle_read(struct bytes value, struct arena *arena, struct lifecycle *ret_lifecycle)
{
	struct lifecycle_reader reader = {.work.arena = arena};
	struct lifecycle lifecycle = {0};
	struct items fields, metadata;
	struct type type;

	if (value.size && type_find(&reader.work, value, NULL, &type, &fields)) {
		reader.format = format_of(type.known.format);
		lifecycle.is_claim = slice_is(type.known.kind, "PersistentVolumeClaim");
		lifecycle.kind = type.known.kind;
		metadata = fields_of(&reader, find(&reader, fields, "metadata", 1));
		read_metadata(&reader, metadata, &lifecycle);
		read_principal(&reader, metadata, &lifecycle);
		read_spec(&reader, type.known.kind, fields, &lifecycle);
	}
	if (reader.work.no_memory)
		return fault(ERR_NOMEM, "the metadata of a value of %zu bytes", value.size);
	*ret_lifecycle = lifecycle;
	return ERR_OK;
}

/* Such a claim is named POD-VOLUME.  A StatefulSet's claim can be owned by a Pod too, but is named
 * TEMPLATE-POD. */
bool lifecycle_is_ephemeral(const struct lifecycle *claim)
{
	struct bytes name = claim->name, pod;

	if (!claim->is_claim || claim->owner_count != 1 || !slice_is(claim->owners->kind, "Pod"))
		return false;
	pod = claim->owners->name;
	return name.size > pod.size && name.data[pod.size] == '-' &&
	       bytes_equal(bytes_of(name.data, pod.size), pod) &&
	       !bytes_equal(bytes_of(name.data + name.size - pod.size, pod.size), pod);
}

enum err lifecycle_keep_reference(const struct object_reference *reference, struct arena *arena,
				  struct object_reference *ret_copy)
{
	*ret_copy = (struct object_reference){0};
	if (!arena_copy(arena, reference->namespace, &ret_copy->namespace) ||
	    !arena_copy(arena, reference->name, &ret_copy->name) ||
	    !arena_copy(arena, reference->uid, &ret_copy->uid))
		return fault(ERR_NOMEM, "a reference to an object");
	return ERR_OK;
}
