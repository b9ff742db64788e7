/* SPDX-License-Identifier: Apache-2.0 */
/* object_json.h - a value that kube-apiserver stored, as the JSON that kubectl shows.
 *
 * The value may be protobuf, JSON or CBOR.  The result has the API version in which the object is
 * stored, and no defaults are applied.  Fields that kubectl shows as null are absent.
 * Ownership: the caller releases a decoded object with json_decref().  Pure; any thread. */
#ifndef SYNC_CORE_OBJECT_OBJECT_JSON_H
#define SYNC_CORE_OBJECT_OBJECT_JSON_H

#include "shim/base/bytes.h"

#include <jansson.h>

#define OBJECT_JSON_DEPTH_MAX 256     /* of CBOR and protobuf; bounds the stack */
#define OBJECT_JSON_VALUES_MAX 500000 /* of CBOR and protobuf; bounds one object to about 100 MB */

enum object_json_result {
	OBJECT_JSON_OK,
	OBJECT_JSON_ENCRYPTED,
	OBJECT_JSON_UNKNOWN_KIND, /* protobuf of a kind or version that this release lacks */
	OBJECT_JSON_MALFORMED,	  /* also: beyond a limit, or out of memory */
};

/* Zeroed memory selects the defaults. */
struct object_json_options {
	int64_t revision; /* if not 0, becomes metadata.resourceVersion, which is not stored */
	bool skip_managed_fields; /* halves the work for a typical object */
};

struct object_json {
	json_t *json; /* an object with the strings apiVersion and kind */
	/* The protobuf has fields of a newer Kubernetes release, which `json` lacks. */
	bool has_unknown_fields;
};

/* `options` may be NULL. */
enum object_json_result object_json_decode(struct bytes value,
					   const struct object_json_options *options,
					   struct object_json *ret_object);
/* A phrase for messages, such as "the value is encrypted". */
const char *object_json_problem(enum object_json_result result);

enum object_part_encoding { OBJECT_PART_JSON, OBJECT_PART_CBOR, OBJECT_PART_PROTO };

/* A piece of a stored object: one JSON or CBOR value, or some fields of a protobuf message. */
struct object_part {
	enum object_part_encoding encoding;
	struct bytes bytes;
	/* For protobuf, these select the message.  `field` is the top-level field that contains the
	 * bytes, or is empty if they are top-level fields themselves. */
	struct bytes api_version;
	struct bytes kind;
	struct bytes field;
	size_t values_max;
	/* Converts each string and each binary value of CBOR and protobuf. */
	json_t *(*string)(struct bytes bytes);
};

/* Decodes a part for comparison with another one, so the result omits no difference: it has zero
 * values, and unknown protobuf fields under their numbers.  Returns NULL for malformed input. */
json_t *object_json_decode_part(const struct object_part *part);

/* These functions read a path of member names with dots between them, such as "status.phase".  They
 * accept NULL, and return NULL, "" or 0 for a value that is absent or has another type. */
json_t *object_json_at(const json_t *json, const char *path);
const char *object_json_text(const json_t *json, const char *path);
int64_t object_json_integer(const json_t *json, const char *path);
bool object_json_is(const json_t *json, const char *path, const char *text);

/* The element of status.conditions that has this type, or NULL. */
json_t *object_json_condition(const json_t *object, const char *type);

#endif
