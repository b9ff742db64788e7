/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/address_list.h"

#include "shim/base/slice.h"
#include "sync/enrol/text.h"

bool address_list_has(const struct address_list *list, const char *address)
{
	for (size_t i = 0; i < list->count; i++)
		if (!strcmp(list->at[i], address))
			return true;
	return false;
}

bool address_list_has_all(const struct address_list *list, const struct address_list *wanted)
{
	for (size_t i = 0; i < wanted->count; i++)
		if (!address_list_has(list, wanted->at[i]))
			return false;
	return true;
}

bool address_list_is_same(const struct address_list *a, const struct address_list *b)
{
	return a->count == b->count && address_list_has_all(a, b);
}

void address_list_add(struct address_list *list, const char *address)
{
	if (list->count < LINK_HUBS_MAX && !address_list_has(list, address) &&
	    take_text(bytes_of_string(address), list->at[list->count], LINK_ADDRESS_BYTES))
		list->count++;
}

void address_list_add_all(struct address_list *list, const struct address_list *more)
{
	for (size_t i = 0; i < more->count; i++)
		address_list_add(list, more->at[i]);
}

bool address_list_parse(struct address_list *list, struct bytes text, size_t count_max)
{
	char address[LINK_ADDRESS_BYTES], ignored[ENROL_PROBLEM_BYTES];

	list->count = 0;
	for (size_t i = 0; text.size; i++) {
		struct bytes part = slice_trim(slice_cut(&text, ','));

		if (i == count_max || !hub_address_is_valid(part, ignored) ||
		    !take_text(part, address, sizeof(address))) {
			list->count = 0;
			return false;
		}
		address_list_add(list, address);
	}
	return true;
}

char *address_list_print(const struct address_list *list, char ret_text[ADDRESS_LIST_TEXT_BYTES])
{
	char *end = ret_text;

	*end = 0;
	for (size_t i = 0; i < list->count; i++)
		end = stpcpy(stpcpy(end, i ? "," : ""), list->at[i]);
	return ret_text;
}
