/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/rules/dependency.h"

#include "shim/base/slice.h"

/* The fleet's receipts are here.  A receipt proves that all earlier writes have arrived. */
#define KEDGE_NAMESPACE "kedge-system"

/* JSON encloses a string in quotes.  Protobuf and CBOR put its length before it, which CBOR
 * combines with the type if it is below 24, and for which protobuf needs two bytes from 128 on. */
static bool is_whole_string(struct bytes value, size_t at, size_t size)
{
	uint8_t before = at ? value.data[at - 1] : 0;

	if (before == '"' && at + size < value.size && value.data[at + size] == '"')
		return true;
	if (size < 24 && value.data[0] == 0xd9) /* the tag with which stored CBOR begins */
		return before == 0x40 + size || before == 0x60 + size;
	return before == size || size >= 128;
}

static bool has_string(struct bytes value, struct bytes name)
{
	for (size_t at = 0; at < value.size; at++) {
		const uint8_t *found =
			memmem(value.data + at, value.size - at, name.data, name.size);

		if (!found)
			return false;
		at = (size_t)(found - value.data);
		if (is_whole_string(value, at, name.size))
			return true;
	}
	return false;
}

static bool is_policy(struct bytes resource)
{
	static const char *const endings[] = {"policies", "policybindings", "webhookconfigurations",
					      "limitranges", "resourcequotas"};

	for (size_t i = 0; i < sizeof(endings) / sizeof(*endings); i++) {
		size_t size = strlen(endings[i]);

		if (resource.size >= size &&
		    !memcmp(resource.data + resource.size - size, endings[i], size))
			return true;
	}
	return false;
}

/* widgets.example.com defines example.com/widgets. */
static bool defines(const struct rules_key *definition, struct bytes resource)
{
	struct bytes name = definition->name;
	struct bytes plural = slice_cut(&name, '.'), group = slice_cut(&resource, '/');

	return bytes_equal(name, group) && bytes_equal(plural, resource);
}

bool dependency_may_exist(const struct rules_key *key, struct bytes value,
			  const struct rules_key *earlier)
{
	if (!key->name.size || !earlier->name.size || slice_is(key->namespace, KEDGE_NAMESPACE) ||
	    slice_skip(&value, "k8s:enc:"))
		return true;
	if (slice_is(earlier->resource, "namespaces") && bytes_equal(earlier->name, key->namespace))
		return true;
	if (is_policy(earlier->resource) &&
	    (!earlier->namespace.size || bytes_equal(earlier->namespace, key->namespace)))
		return true;
	return defines(earlier, key->resource) || has_string(value, earlier->name);
}
