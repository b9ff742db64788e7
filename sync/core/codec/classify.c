/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/classify.h"

#include "shim/base/slice.h"
#include "sync/core/codec/scalar.h"
#include "sync/core/codec/type.h"

/* The numbers are from generated.proto in k8s.io/api/coordination/v1 and in
 * k8s.io/apimachinery/pkg/apis/meta/v1. */
struct field_name {
	const char *name;
	uint32_t number;
};

static const struct field_name metadata = {"metadata", 1};
static const struct field_name managed_fields = {"managedFields", 17};
static const struct field_name managed_time = {"time", 4};
static const struct field_name spec = {"spec", 2};
static const struct field_name holder_identity = {"holderIdentity", 1};
static const struct field_name lease_duration = {"leaseDurationSeconds", 2};
static const struct field_name renew_time = {"renewTime", 4};

struct lease_comparison {
	struct work work;
	const struct format *format;
};

/* The fields of the same structure, or the elements of the same list, in the two values. */
struct field_versions {
	struct items old;
	struct items new;
};

static bool is_type(const struct type *type, const char *api_version, const char *kind)
{
	return slice_is(type->known.api_version, api_version) && slice_is(type->known.kind, kind);
}

bool classify_has_type(struct bytes value, const char *api_version, const char *kind,
		       struct arena *arena)
{
	struct work work = {.arena = arena};
	struct items fields;
	struct type type;

	return type_find(&work, value, NULL, &type, &fields) && is_type(&type, api_version, kind);
}

static const struct item *find(const struct lease_comparison *comparison,
			       const struct items *fields, struct field_name field)
{
	return items_find(fields, comparison->format->format, field.name, field.number);
}

/* Compares the fields in order.  A field that is skipped must be in both versions. */
static bool is_equal_except(const struct lease_comparison *comparison,
			    const struct field_versions *fields, const struct field_name *skipped,
			    size_t skipped_count)
{
	if (fields->old.count != fields->new.count)
		return false;
	for (size_t i = 0; i < fields->old.count; i++) {
		const struct item *old = &fields->old.list[i], *new = &fields->new.list[i];
		bool is_equal = bytes_equal(old->whole, new->whole);

		for (size_t j = 0; j < skipped_count && !is_equal; j++)
			is_equal = old == find(comparison, &fields->old, skipped[j]) &&
				   new == find(comparison, &fields->new, skipped[j]);
		if (!is_equal)
			return false;
	}
	return true;
}

/* Protobuf allows a field to occur twice.  Its item then has the value of the first occurrence
 * only, and a change in the second would go unnoticed. */
static bool read_struct(struct lease_comparison *comparison, const struct item *field,
			struct items *ret_fields)
{
	return field && field->value.size &&
	       field->value.data + field->value.size == field->whole.data + field->whole.size &&
	       comparison->format->read_fields(&comparison->work, field->value, ret_fields);
}

static bool descend(struct lease_comparison *comparison, const struct field_versions *outer,
		    struct field_name field, struct field_versions *ret_inner)
{
	return read_struct(comparison, find(comparison, &outer->old, field), &ret_inner->old) &&
	       read_struct(comparison, find(comparison, &outer->new, field), &ret_inner->new);
}

static bool is_spec_renewed(struct lease_comparison *comparison, const struct field_versions *lease)
{
	const struct item *holder, *old_time, *new_time;
	struct field_versions fields;
	struct bytes name;

	if (!descend(comparison, lease, spec, &fields) ||
	    !is_equal_except(comparison, &fields, &renew_time, 1))
		return false;
	holder = find(comparison, &fields.new, holder_identity);
	old_time = find(comparison, &fields.old, renew_time);
	new_time = find(comparison, &fields.new, renew_time);
	return holder && comparison->format->read_text(holder->value, &name) && name.size &&
	       old_time && new_time && !bytes_equal(old_time->whole, new_time->whole);
}

static bool has_one_new_time_at_most(struct lease_comparison *comparison,
				     const struct field_versions *entries)
{
	size_t changed = 0;

	if (entries->old.count != entries->new.count)
		return false;
	for (size_t i = 0; i < entries->old.count; i++) {
		const struct item *old = &entries->old.list[i], *new = &entries->new.list[i];
		struct field_versions fields;

		if (bytes_equal(old->whole, new->whole))
			continue;
		if (changed++ || !read_struct(comparison, old, &fields.old) ||
		    !read_struct(comparison, new, &fields.new) ||
		    !is_equal_except(comparison, &fields, &managed_time, 1))
			return false;
	}
	return true;
}

static bool is_metadata_renewed(struct lease_comparison *comparison,
				const struct field_versions *lease)
{
	const struct format *format = comparison->format;
	const struct item *old, *new;
	struct field_versions fields, entries;

	if (!descend(comparison, lease, metadata, &fields) ||
	    !is_equal_except(comparison, &fields, &managed_fields, 1))
		return false;
	old = find(comparison, &fields.old, managed_fields);
	new = find(comparison, &fields.new, managed_fields);
	if (!old || !new)
		return true; /* The comparison above has shown that neither version has the list. */
	return format->read_inside(&comparison->work, old, true, &entries.old) &&
	       format->read_inside(&comparison->work, new, true, &entries.new) &&
	       has_one_new_time_at_most(comparison, &entries);
}

bool classify_is_lease_renewal(struct bytes old, struct bytes value, struct arena *arena)
{
	struct lease_comparison comparison = {.work = {.arena = arena}};
	const struct field_name changing[] = {metadata, spec};
	struct type old_type, type;
	struct field_versions lease;

	if (!type_find(&comparison.work, old, NULL, &old_type, &lease.old) ||
	    !type_find(&comparison.work, value, NULL, &type, &lease.new) ||
	    !bytes_equal(old_type.column, type.column) ||
	    !is_type(&type, "coordination.k8s.io/v1", "Lease"))
		return false;
	comparison.format = format_of(type.known.format);
	return is_equal_except(&comparison, &lease, changing, 2) &&
	       is_spec_renewed(&comparison, &lease) && is_metadata_renewed(&comparison, &lease);
}

static int32_t read_duration(const struct lease_comparison *reading, const struct items *fields)
{
	const struct item *field = find(reading, fields, lease_duration);
	const enum object_format format = reading->format->format;
	int64_t seconds;

	if (!field ||
	    !scalar_read_number(format, format == OBJECT_PROTO ? field->whole : field->value,
				&seconds))
		return 0;
	return seconds > 0 && seconds <= INT32_MAX ? (int32_t)seconds : 0;
}

bool classify_read_lease(struct bytes value, struct arena *arena, struct lease_spec *ret_spec)
{
	struct lease_comparison reading = {.work = {.arena = arena}};
	const struct item *holder, *renewed;
	struct items lease, fields;
	struct bytes name;
	struct type type;

	*ret_spec = (struct lease_spec){0};
	if (!type_find(&reading.work, value, NULL, &type, &lease) ||
	    !is_type(&type, "coordination.k8s.io/v1", "Lease"))
		return !reading.work.no_memory;
	reading.format = format_of(type.known.format);
	if (!read_struct(&reading, find(&reading, &lease, spec), &fields))
		return !reading.work.no_memory;
	holder = find(&reading, &fields, holder_identity);
	renewed = find(&reading, &fields, renew_time);
	ret_spec->duration_seconds = read_duration(&reading, &fields);
	if (holder && reading.format->read_text(holder->value, &name))
		ret_spec->holder = name;
	if (renewed)
		ret_spec->renew_time = renewed->value;
	return true;
}
