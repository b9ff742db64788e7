/* SPDX-License-Identifier: Apache-2.0 */
/* cover.c - lists of namespaces, by which a site says what it takes. */
#include "sync/core/rules/internal.h"

bool rules_covers(const struct rules *rules, struct bytes namespaces, struct bytes key)
{
	struct bytes namespace;

	if (!namespaces.size)
		return true;
	namespace = rules_key_of(rules, key).namespace;
	return !namespace.size || rules_lists_namespace(namespaces, namespace);
}

bool rules_lists_namespace(struct bytes namespaces, struct bytes namespace)
{
	while (namespaces.size)
		if (glob_match(slice_cut(&namespaces, ','), namespace))
			return true;
	return false;
}

bool may_be_namespace(struct bytes text)
{
	for (size_t i = 0; i < text.size; i++) {
		uint8_t c = text.data[i];

		if ((c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '*')
			return false;
	}
	return text.size > 0;
}

bool rules_is_cover(struct bytes namespaces)
{
	if (namespaces.size > COVER_BYTES_MAX ||
	    (namespaces.size && namespaces.data[namespaces.size - 1] == ','))
		return false;
	while (namespaces.size)
		if (!may_be_namespace(slice_cut(&namespaces, ',')))
			return false;
	return true;
}
