/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/learned_addresses.h"

#include "shim/base/log.h"
#include "sync/host/internal.h"

#include <stdio.h>

#define RETRY_MS 30000

static void apply(struct sync_daemon *daemon)
{
	const struct address_book *book = &daemon->addresses.book;
	const char *hubs[LINK_HUBS_MAX];

	for (size_t i = 0; i < LINK_HUBS_MAX; i++)
		hubs[i] = book->all.at[i];
	links_set_hubs(daemon->links, hubs, book->all.count,
		       book->all.count - book->preferred_count);
	address_list_print(&book->all, daemon->addresses.text);
}

void learned_addresses_load(struct sync_daemon *daemon)
{
	daemon->addresses.is_pending = false;
	address_book_load(daemon->data_dir, &daemon->identity, &daemon->addresses.book);
	apply(daemon);
}

void learned_addresses_receive(struct sync_daemon *daemon, struct bytes advertised)
{
	struct learned_addresses *learned = &daemon->addresses;

	if (!address_list_parse(&learned->advertised, advertised, ENROL_ADDRESSES_MAX))
		log_warn("sync: ignoring an invalid list of addresses from the hub",
			 LOG_STRING("hub", links_current_hub(daemon->links)));
	snprintf(learned->working, sizeof(learned->working), "%s",
		 links_current_hub(daemon->links));
	learned->is_pending = true;
}

void learned_addresses_tick(struct sync_daemon *daemon)
{
	struct learned_addresses *learned = &daemon->addresses;
	char problem[ENROL_PROBLEM_BYTES], text[ADDRESS_LIST_TEXT_BYTES];
	const struct daemon_site *own = daemon_only_site(daemon);
	struct address_list before;

	if (!learned->is_pending || daemon_now_ms() < learned->retry_ms)
		return;
	before = learned->book.all;
	if (address_book_learn(&learned->book, daemon->data_dir, learned->working,
			       &learned->advertised, problem)) {
		log_warn("sync: cannot store the hub's addresses; will retry",
			 LOG_STRING("error", problem));
		learned->retry_ms = daemon_now_ms() + RETRY_MS;
		return;
	}
	learned->is_pending = false;
	if (!strcmp(learned->text, address_list_print(&learned->book.all, text)))
		return;
	apply(daemon);
	log_info("sync: the hub's addresses have changed", LOG_STRING("addresses", text));
	if (own && !address_list_is_same(&before, &learned->book.all))
		engine_repeat_hello(own->site->engine);
}
