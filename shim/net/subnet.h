/* SPDX-License-Identifier: Apache-2.0 */
/* subnet.h - matches IP addresses against subnets, both given as text.
 *
 * A subnet is an IPv4 or IPv6 address with an optional prefix length: "10.0.0.0/8", "::1".  An
 * IPv4-mapped IPv6 address counts as an IPv4 address.  A list is comma-separated.
 * Threads: any. */
#ifndef SHIM_NET_SUBNET_H
#define SHIM_NET_SUBNET_H

#include "shim/base/bytes.h"

bool subnet_is_address(const char *text);
/* False also if the subnet or the address is malformed. */
bool subnet_contains(struct bytes subnet, const char *address);

/* Removes the next non-empty item from a list.  Commas and blanks separate the items. */
bool subnet_list_next(const char **list, struct bytes *ret_item);
bool subnet_list_is_valid(const char *list);
bool subnet_list_contains(const char *list, const char *address);

#endif
