/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_paths.h - the table of the gateway's paths, with their methods and message types. */
#ifndef SHIM_RPC_GATEWAY_PATHS_H
#define SHIM_RPC_GATEWAY_PATHS_H

#include <protobuf-c/protobuf-c.h>

struct gateway_path {
	const char *path; /* after "/v3/" */
	const char *service;
	const char *method;
	const ProtobufCMessageDescriptor *request;
	const ProtobufCMessageDescriptor *response;
};

extern const struct gateway_path gateway_paths[];
extern const size_t gateway_path_count;

#endif
