/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/service.h"

#include "api/reader.h"

#include <arpa/inet.h>
#include <jansson.h>
#include <stdio.h>

#define PROTO_MAGIC BYTES_LITERAL("k8s\0")

/* Field numbers of runtime.Unknown, v1.Service, v1.ServiceSpec and v1.ServicePort. */
enum {
	UNKNOWN_RAW = 2,
	SERVICE_SPEC = 2,
	SPEC_PORTS = 1,
	SPEC_CLUSTER_IP = 3,
	SPEC_HEALTH_CHECK_NODE_PORT = 12,
	SPEC_CLUSTER_IPS = 18,
	PORT_NODE_PORT = 5,
};

struct allocation_visitor {
	service_allocation_fn *fn;
	void *context;
};

static void visit_port(const struct allocation_visitor *visitor, uint64_t port)
{
	char text[SERVICE_ALLOCATION_BYTES];

	if (!port || port > UINT16_MAX)
		return;
	snprintf(text, sizeof(text), "node port %u", (unsigned)port);
	visitor->fn(visitor->context, text);
}

/* A headless Service has the address "None". */
static void visit_address(const struct allocation_visitor *visitor, struct bytes address)
{
	char ip[INET6_ADDRSTRLEN] = "", text[SERVICE_ALLOCATION_BYTES];
	struct in6_addr parsed;

	if (!address.size || address.size >= sizeof(ip))
		return;
	memcpy(ip, address.data, address.size);
	if (inet_pton(AF_INET, ip, &parsed) != 1 && inet_pton(AF_INET6, ip, &parsed) != 1)
		return;
	snprintf(text, sizeof(text), "cluster IP %s", ip);
	visitor->fn(visitor->context, text);
}

static void visit_proto(const struct allocation_visitor *visitor, struct bytes envelope)
{
	struct bytes service = reader_find(envelope, UNKNOWN_RAW, FIELD_BYTES).bytes;
	struct bytes spec = reader_find(service, SERVICE_SPEC, FIELD_BYTES).bytes;
	struct reader reader = reader_of(spec);
	struct field field;

	visit_port(visitor, reader_find(spec, SPEC_HEALTH_CHECK_NODE_PORT, FIELD_VARINT).value);
	while (reader_next(&reader, &field)) {
		if (field.type != FIELD_BYTES)
			continue;
		if (field.number == SPEC_PORTS)
			visit_port(visitor,
				   reader_find(field.bytes, PORT_NODE_PORT, FIELD_VARINT).value);
		else if (field.number == SPEC_CLUSTER_IP || field.number == SPEC_CLUSTER_IPS)
			visit_address(visitor, field.bytes);
	}
}

static struct bytes text_of(const json_t *string)
{
	return bytes_of(json_string_value(string), json_string_length(string));
}

static uint64_t number_in(const json_t *object, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(object, name));
}

static void visit_json(const struct allocation_visitor *visitor, struct bytes value)
{
	json_t *service = json_loadb((const char *)value.data, value.size, 0, NULL);
	const json_t *spec = json_object_get(service, "spec");
	const json_t *ports = json_object_get(spec, "ports");
	const json_t *addresses = json_object_get(spec, "clusterIPs");

	visit_port(visitor, number_in(spec, "healthCheckNodePort"));
	for (size_t i = 0; i < json_array_size(ports); i++)
		visit_port(visitor, number_in(json_array_get(ports, i), "nodePort"));
	visit_address(visitor, text_of(json_object_get(spec, "clusterIP")));
	for (size_t i = 0; i < json_array_size(addresses); i++)
		visit_address(visitor, text_of(json_array_get(addresses, i)));
	json_decref(service);
}

void service_visit_allocations(struct bytes value, service_allocation_fn *fn, void *context)
{
	const struct allocation_visitor visitor = {fn, context};
	const struct bytes magic = PROTO_MAGIC;

	if (value.size > magic.size && !memcmp(value.data, magic.data, magic.size))
		visit_proto(&visitor, bytes_of(value.data + magic.size, value.size - magic.size));
	else if (value.size && value.data[0] == '{')
		visit_json(&visitor, value);
}

/* Clears the wanted allocation when it is found. */
static void clear_if_equal(void *context, const char *allocation)
{
	const char **wanted = context;

	if (*wanted && !strcmp(*wanted, allocation))
		*wanted = NULL;
}

bool service_has_allocation(struct bytes value, const char *allocation)
{
	service_visit_allocations(value, clear_if_equal, (void *)&allocation);
	return !allocation;
}
