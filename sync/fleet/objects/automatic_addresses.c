/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/automatic_addresses.h"

#include "sync/fleet/edit/service_address.h"
#include "sync/fleet/edit/stored_path.h"

#define NO_PORT 100000

static const char *placeholder(struct workspace *work, size_t index)
{
	return (const char *)workspace_format(work, "%zu", NO_PORT + index).data;
}

struct bytes automatic_addresses_hide(struct workspace *work, struct bytes service)
{
	struct service_addresses all = service_addresses_of(work, service);

	for (size_t i = 0; i < all.count; i++)
		if (all.list[i].is_automatic)
			service = service_address_replace(
				work, service,
				&(struct address_move){all.list[i].text, placeholder(work, i)});
	return service;
}

/* The automatic address for a purpose, or "". */
static const char *address_for(const struct service_addresses *all, const char *purpose)
{
	for (size_t i = 0; i < all->count; i++)
		if (all->list[i].is_automatic && !strcmp(all->list[i].purpose, purpose))
			return all->list[i].text;
	return "";
}

static bool have_same_spec(struct workspace *work, struct bytes a, struct bytes b)
{
	return bytes_equal(stored_path_get(work, a, "spec"), stored_path_get(work, b, "spec"));
}

struct bytes automatic_addresses_keep(struct workspace *work, struct bytes service,
				      struct bytes old, struct bytes twin)
{
	struct service_addresses ours, earlier, theirs;
	struct address_move *moves;
	size_t count = 0;

	if (!service.size || !old.size || !twin.size || have_same_spec(work, old, twin))
		return service;
	ours = service_addresses_of(work, service);
	earlier = service_addresses_of(work, old);
	theirs = service_addresses_of(work, twin);
	moves = workspace_array(work, ours.count, sizeof(*moves));
	for (size_t i = 0; moves && i < ours.count; i++) {
		const struct service_address *one = &ours.list[i];
		struct address_move move = {one->text, address_for(&theirs, one->purpose)};

		if (!one->is_automatic || !move.to[0] ||
		    strcmp(one->text, address_for(&earlier, one->purpose)) != 0)
			continue;
		/* Two ports may have to change places. */
		if (service_address_is_port(one->text)) {
			move.from = placeholder(work, i);
			service = service_address_replace(
				work, service, &(struct address_move){one->text, move.from});
		}
		moves[count++] = move;
	}
	for (size_t i = 0; i < count; i++)
		service = service_address_replace(work, service, &moves[i]);
	return service;
}
