/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/recovery/encrypted_guard.h"

#include "shim/base/limits.h"
#include "shim/base/slice.h"
#include "sync/core/wire.h"

#include <sys/param.h>

#define KEPT_RECORD BYTES_LITERAL("kept-encrypted")
/* Helm gives its release records no owner, and an upgrade deletes the oldest one. */
#define HELM_RELEASE "/sh.helm.release.v1."

struct kept_revisions {
	uint64_t first, last, unsettled;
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
	    !wire_take_number(&wire, INT64_MAX, &ret_kept->last) ||
	    !wire_take_number(&wire, INT64_MAX, &ret_kept->unsettled))
		return fault(ERR_DAMAGED, "cannot decode the record kept-encrypted");
	return ERR_OK;
}

static enum err write_kept(struct apply *apply, const struct kept_revisions *kept)
{
	struct buffer value = BUFFER_INIT(KIB);
	bool fits = wire_put_number(&value, kept->first) && wire_put_number(&value, kept->last) &&
		    wire_put_number(&value, kept->unsettled);
	enum err e = fits ? apply_set_state(apply, KEPT_RECORD, buffer_bytes(&value))
			  : fault(ERR_NOMEM, "the record kept-encrypted");

	buffer_fini(&value);
	return e;
}

enum err encrypted_guard_add(struct apply *apply, int64_t last)
{
	struct kept_revisions kept;
	enum err e = read_kept(apply, &kept);

	kept.unsettled = MAX(kept.unsettled, (uint64_t)last);
	return e ? e : write_kept(apply, &kept);
}

enum err encrypted_guard_settle(struct apply *apply, int64_t received)
{
	struct kept_revisions kept;
	enum err e = read_kept(apply, &kept);

	if (e || !kept.unsettled)
		return e;
	if ((uint64_t)received < kept.unsettled) {
		kept.first = MIN(kept.first, (uint64_t)received + 1);
		kept.last = MAX(kept.last, kept.unsettled);
	}
	kept.unsettled = 0;
	return write_kept(apply, &kept);
}

static bool is_kept(const struct kept_revisions *kept, uint64_t revision)
{
	return revision <= kept->unsettled || (revision >= kept->first && revision <= kept->last);
}

enum err encrypted_guard_check(struct apply *apply, struct bytes key)
{
	struct kept_revisions kept;
	struct apply_row row;
	enum err e = read_kept(apply, &kept);

	if (e || (!kept.last && !kept.unsettled))
		return e;
	e = apply_get(apply, key, &row);
	if (e || !row.live || row.kv.lease || !is_kept(&kept, (uint64_t)row.visible_revision))
		return e;
	return encrypted_guard_applies(key, row.kv.value) ? ERR_OWNER_UNKNOWN : ERR_OK;
}
