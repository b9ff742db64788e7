/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/causal/dot.h"

bool actor_put(struct buffer *buffer, const struct actor *actor)
{
	return buffer_append(buffer, bytes_of(actor->site.bytes, SITE_BYTES)) &&
	       wire_put_number(buffer, actor->incarnation);
}

bool actor_take(struct wire *wire, struct actor *ret_actor)
{
	struct bytes site;
	uint64_t incarnation;

	if (!wire_take_fixed(wire, SITE_BYTES, &site) ||
	    !wire_take_number(wire, UINT32_MAX, &incarnation))
		return false;
	memcpy(ret_actor->site.bytes, site.data, SITE_BYTES);
	ret_actor->incarnation = (uint32_t)incarnation;
	return true;
}

bool dot_put(struct buffer *buffer, const struct dot *dot)
{
	return actor_put(buffer, &dot->actor) && wire_put_number(buffer, (uint64_t)dot->revision);
}

bool revision_take(struct wire *wire, int64_t *ret_revision)
{
	uint64_t revision;

	if (!wire_take_number(wire, REV_MAIN_MAX, &revision))
		return false;
	*ret_revision = (int64_t)revision;
	return true;
}
