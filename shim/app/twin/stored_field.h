/* SPDX-License-Identifier: Apache-2.0 */
/* stored_field.h - reads a text field of a Kubernetes object, stored as protobuf or JSON.
 *
 * Pure.  An encrypted or malformed value has no fields. */
#ifndef SHIM_APP_TWIN_STORED_FIELD_H
#define SHIM_APP_TWIN_STORED_FIELD_H

#include "shim/base/bytes.h"

#define STORED_FIELD_BYTES 128

/* A path is an array of steps that ends with an empty one. */
struct stored_step {
	const char *name;
	uint32_t number; /* in protobuf */
};

/* The entries of a list are joined with commas.  False: the field is absent, empty or too long. */
bool stored_field(struct bytes value, const struct stored_step *path,
		  char ret_text[STORED_FIELD_BYTES]);

#endif
