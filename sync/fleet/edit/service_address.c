/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/service_address.h"

#include "api/reader.h"
#include "sync/fleet/edit/wire_edit.h"

#include <stdlib.h>

enum { SPEC_PORTS = 1, SPEC_IP = 3, SPEC_HEALTH_PORT = 12, SPEC_IPS = 18, PORT_NODE_PORT = 5 };

#define FORMAT(...) ((const char *)workspace_format(work, __VA_ARGS__).data)

static bool is_unmanaged(const json_t *service, const char *path)
{
	const json_t *managers = object_json_at(service, "metadata.managedFields");

	for (size_t i = 0; i < json_array_size(managers); i++)
		if (object_json_at(object_json_at(json_array_get(managers, i), "fieldsV1.f:spec"),
				   path))
			return false;
	return json_array_size(managers) > 0;
}

static void add(struct workspace *work, struct service_addresses *all, struct service_address one)
{
	if (!strcmp(one.text, "0") || !strcmp(one.text, "None"))
		return;
	for (size_t i = 0; i < all->count; i++)
		if (!strcmp(all->list[i].text, one.text)) {
			all->list[i].is_automatic &= one.is_automatic;
			return;
		}
	if (workspace_grow(work, &all->list, all->count, &all->capacity, sizeof(one)))
		all->list[all->count++] = one;
}

static struct service_address node_port(struct workspace *work, const json_t *service,
					const json_t *port)
{
	const char *protocol = object_json_text(port, "protocol");
	long long number = object_json_integer(port, "port");
	const char *path = FORMAT("f:ports.k:{\"port\":%lld,\"protocol\":\"%s\"}.f:nodePort",
				  number, protocol);

	return (struct service_address){
		FORMAT("%lld", (long long)object_json_integer(port, "nodePort")),
		FORMAT("%lld/%s", number, protocol), is_unmanaged(service, path)};
}

struct service_addresses service_addresses_of(struct workspace *work, struct bytes service)
{
	struct service_addresses all = {0};
	const json_t *ips, *ports;
	struct object_json decoded;
	long long health_port;
	bool is_automatic;

	if (object_json_decode(service, NULL, &decoded) != OBJECT_JSON_OK)
		return all;
	ips = object_json_at(decoded.json, "spec.clusterIPs");
	ports = object_json_at(decoded.json, "spec.ports");
	health_port = object_json_integer(decoded.json, "spec.healthCheckNodePort");
	is_automatic = is_unmanaged(decoded.json, "f:clusterIP") &&
		       is_unmanaged(decoded.json, "f:clusterIPs");
	for (size_t i = 0; i < json_array_size(ips); i++) {
		const char *ip = json_string_value(json_array_get(ips, i));

		if (ip)
			add(work, &all,
			    (struct service_address){FORMAT("%s", ip),
						     strchr(ip, ':') ? "IPv6" : "IPv4",
						     is_automatic});
	}
	for (size_t i = 0; i < json_array_size(ports); i++)
		add(work, &all, node_port(work, decoded.json, json_array_get(ports, i)));
	add(work, &all,
	    (struct service_address){FORMAT("%lld", health_port), "health",
				     is_unmanaged(decoded.json, "f:healthCheckNodePort")});
	json_decref(decoded.json);
	return all;
}

static struct bytes replace_ip(struct workspace *work, struct bytes ip, const void *context)
{
	const struct address_move *move = context;

	(void)work;
	return slice_is(ip, move->from) ? bytes_of_string(move->to) : ip;
}

static struct bytes replace_number(struct workspace *work, struct bytes message, uint32_t number,
				   const struct address_move *move)
{
	struct reader reader = reader_of(message);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == number && field.type == FIELD_VARINT &&
		    field.value == strtoull(move->from, NULL, 10))
			return wire_edit_replace(
				work, message, number,
				workspace_number(work, number, strtoll(move->to, NULL, 10)));
	return message;
}

static struct bytes replace_port(struct workspace *work, struct bytes port, const void *context)
{
	return replace_number(work, port, PORT_NODE_PORT, context);
}

struct bytes service_address_replace(struct workspace *work, struct bytes service,
				     const struct address_move *move)
{
	struct bytes spec = wire_edit_part(service, WIRE_SPEC);

	if (service_address_is_port(move->from)) {
		spec = wire_edit_each(work, spec, SPEC_PORTS, replace_port, move);
		spec = replace_number(work, spec, SPEC_HEALTH_PORT, move);
	} else {
		spec = wire_edit_each(work, spec, SPEC_IP, replace_ip, move);
		spec = wire_edit_each(work, spec, SPEC_IPS, replace_ip, move);
	}
	return wire_edit_with_part(work, service, WIRE_SPEC, spec);
}
