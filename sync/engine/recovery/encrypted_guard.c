/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/recovery/encrypted_guard.h"

#include "shim/base/limits.h"
#include "shim/base/slice.h"
#include "sync/wire.h"

#include <sys/param.h>

#define KEPT_RECORD BYTES_LITERAL("kept-encrypted")
/* Helm gives its release records no owner, and an upgrade deletes the oldest one. */
#define HELM_RELEASE "/sh.helm.release.v1."

struct kept_revisions {
	uint64_t first, last;
};

bool encrypted_guard_applies(struct bytes key, struct bytes value)
{
	return slice_skip(&value, "k8s:enc:") &&
	       !memmem(key.data, key.size, HELM_RELEASE, strlen(HELM_RELEASE));
}

static enum err read_kept(struct apply *apply, struct kept_revisions *ret_kept)
{
	struct bytes value;
	struct wire wire;
	bool found = false;
	enum err e = apply_get_state(apply, KEPT_RECORD, &found, &value);

	*ret_kept = (struct kept_revisions){.first = INT64_MAX};
	if (e || !found)
		return e;
	wire = wire_of(value);
	if (!wire_take_number(&wire, INT64_MAX, &ret_kept->first) ||
	    !wire_take_number(&wire, INT64_MAX, &ret_kept->last))
		return fault(ERR_DAMAGED, "cannot decode the record kept-encrypted");
	return ERR_OK;
}

enum err encrypted_guard_add(struct apply *apply, int64_t first, int64_t last)
{
	struct buffer value = BUFFER_INIT(KIB);
	struct kept_revisions kept;
	enum err e = read_kept(apply, &kept);

	if (!e && (!wire_put_number(&value, MIN(kept.first, (uint64_t)first)) ||
		   !wire_put_number(&value, MAX(kept.last, (uint64_t)last))))
		e = fault(ERR_NOMEM, "the record kept-encrypted");
	if (!e)
		e = apply_set_state(apply, KEPT_RECORD, buffer_bytes(&value));
	buffer_fini(&value);
	return e;
}

enum err encrypted_guard_check(struct apply *apply, struct bytes key)
{
	struct kept_revisions kept;
	struct apply_row row;
	enum err e = read_kept(apply, &kept);

	if (e || !kept.last)
		return e;
	e = apply_get(apply, key, &row);
	if (e || !row.live || row.kv.lease || row.visible_revision < (int64_t)kept.first ||
	    row.visible_revision > (int64_t)kept.last)
		return e;
	return encrypted_guard_applies(key, row.kv.value) ? ERR_OWNER_UNKNOWN : ERR_OK;
}
