/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/object.h"

#include "sync/core/object/document.h"

#include <stdio.h>

void kube_uid(const uint8_t random[16], char ret_uid[KUBE_UID_BYTES])
{
	char *at = ret_uid;

	for (int i = 0; i < 16; i++) {
		/* Version 4, variant 1, as every generator's. */
		unsigned byte = i == 6	 ? (random[i] & 0x0fU) | 0x40U
				: i == 8 ? (random[i] & 0x3fU) | 0x80U
					 : random[i];

		if (i == 4 || i == 6 || i == 8 || i == 10)
			*at++ = '-';
		at += snprintf(at, 3, "%02x", byte);
	}
}

void kube_time(int64_t wall_ms, char ret_time[KUBE_TIME_BYTES])
{
	time_print(wall_ms / 1000, ret_time);
}

json_t *kube_object(struct bytes old, const char *name, const struct kube_birth *birth)
{
	json_t *object = document_parse(old);
	char now[KUBE_TIME_BYTES];

	if (json_string_length(json_object_get(json_object_get(object, "metadata"), "uid")))
		return object;
	json_decref(object);
	kube_time(birth->now_ms, now);
	return json_pack("{s{ss ss ss si}}", "metadata", "name", name, "uid", birth->uid,
			 "creationTimestamp", now, "generation", 1);
}

static int append(const char *text, size_t size, void *buffer)
{
	return buffer_append(buffer, bytes_of(text, size)) ? 0 : -1;
}

enum err kube_print(const json_t *object, struct buffer *value)
{
	value->size = 0;
	if (!object)
		return fault(ERR_NOMEM, "an object");
	return json_dump_callback(object, append, value, JSON_COMPACT) ? ERR_REQUEST_TOO_LARGE
								       : ERR_OK;
}
