/* SPDX-License-Identifier: Apache-2.0 */
/* object.h - objects that kedge itself writes for apiservers to read: as JSON, one of the forms in
 * which they store.
 *
 * Who writes one that is there already keeps what others wrote of it (labels, annotations, managed
 * fields) and its uid; one that cannot be read (another encoding, encrypted) is made anew.
 *
 * Ownership: trees are the caller's.  Pure: time and uid are given.
 * Errors: NOMEM (a fault); REQUEST_TOO_LARGE beyond KUBE_OBJECT_BYTES_MAX. */
#ifndef SYNC_KUBE_OBJECT_H
#define SYNC_KUBE_OBJECT_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/base/time_text.h"

#include <jansson.h>
#include <stdint.h>

#define KUBE_UID_BYTES 37  /* 8-4-4-4-12 and a zero */
#define KUBE_TIME_BYTES TIME_TEXT_BYTES

/* What a new object is born with. */
struct kube_birth {
	char uid[KUBE_UID_BYTES];
	int64_t now_ms; /* wall */
};

void kube_uid(const uint8_t random[16], char ret_uid[KUBE_UID_BYTES]);
void kube_time(int64_t wall_ms, char ret_time[KUBE_TIME_BYTES]);

/* The object as it is stored, or an empty one; its metadata has name, uid and birth. */
json_t *kube_object(struct bytes old, const char *name, const struct kube_birth *birth);
/* NULL: no memory. */
enum err kube_print(const json_t *object, struct buffer *value);

#endif
