/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/event.h"

#include "sync/core/reconcile/digest.h"

#include <stdio.h>

#define DIGEST_BYTES 8

void event_name(const struct kube_event *event, char ret_name[EVENT_NAME_BYTES])
{
	const struct bytes parts[] = {event->uid, event->text};
	uint8_t digest[DIGEST_BYTES];
	int used = snprintf(ret_name, EVENT_NAME_BYTES, "%s", EVENT_NAME_PREFIX);

	digest_of(parts, 2, sizeof(digest), digest);
	for (size_t i = 0; i < sizeof(digest); i++)
		used += snprintf(ret_name + used, 3, "%02x", digest[i]);
}

struct bytes event_namespace(const struct kube_event *event)
{
	return event->namespace.size ? event->namespace : BYTES_LITERAL("default");
}

static json_t *text_of(struct bytes text)
{
	return json_stringn(text.size ? (const char *)text.data : "", text.size);
}

enum err event_write(const struct kube_event *event, const struct kube_birth *birth,
		     struct buffer *value)
{
	char name[EVENT_NAME_BYTES], now[KUBE_TIME_BYTES];
	json_t *object;
	enum err e;

	event_name(event, name);
	kube_time(birth->now_ms, now);
	object = json_pack(
		"{ss ss s{ss so ss ss} s{so so so so so} ss so ss s{ss ss} ss ss si sn ss ss}",
		"apiVersion", "v1", "kind", "Event", "metadata", "name", name, "namespace",
		text_of(event_namespace(event)), "uid", birth->uid, "creationTimestamp", now,
		"involvedObject", "apiVersion", text_of(event->api_version), "kind",
		text_of(event->kind), "namespace", text_of(event->namespace), "name",
		text_of(event->name), "uid", text_of(event->uid), "reason", "WrittenApart",
		"message", text_of(event->text), "type", "Warning", "source", "component", "kedge",
		"host", event->source, "firstTimestamp", now, "lastTimestamp", now, "count", 1,
		"eventTime", "reportingComponent", "kedge", "reportingInstance", event->source);
	e = kube_print(object, value);
	json_decref(object);
	return e;
}
