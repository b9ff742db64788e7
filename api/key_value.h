/* SPDX-License-Identifier: Apache-2.0 */
/* key_value.h - decodes an mvccpb.KeyValue, as found in etcd's responses and in its database. */
#ifndef API_KEY_VALUE_H
#define API_KEY_VALUE_H

#include "api/op.h"

/* The result points into the message.  Returns false if the message is invalid. */
bool key_value_read(struct bytes message, struct kv *ret_kv);

#endif
