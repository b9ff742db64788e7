/* SPDX-License-Identifier: Apache-2.0 */
/* key_claim.h - the keys that a member claims to have when it uses its hub as the witness.
 *
 *     name of the site | issue time of its certificate | the start of each key's fingerprint
 *
 * A claim keeps a replaced machine from taking the pair's vote by accident.  It is not signed,
 * because the hub also has to answer members of earlier releases, which send none.
 *
 * Threads: any.  Errors: none.  In doubt, a member keeps its vote. */
#ifndef SYNC_ENROL_KEY_CLAIM_H
#define SYNC_ENROL_KEY_CLAIM_H

#include "sync/enrol/hub.h"

#define KEY_CLAIM_BYTES_MAX 256 /* a name, a time and ENROL_KEYS_MAX keys */

/* Fills the empty buffer, or leaves it empty if the keys cannot be read. */
void key_claim_make(const char *data_dir, struct buffer *claim);
/* Whether the site has changed to a key that this member lacks. */
bool key_claim_is_replaced(struct enrol_hub *hub, struct bytes claim);

#endif
