/* SPDX-License-Identifier: Apache-2.0 */
/* address_probe.h - finds out which machines on a link have an IPv4 address.
 *
 * It sends the ARP probes of RFC 5227, which change no ARP cache and pass IP firewalls.  That needs
 * CAP_NET_RAW.  Threads: any.  The call blocks for less than a second. */
#ifndef DEPLOY_MACHINE_DOCTOR_ADDRESS_PROBE_H
#define DEPLOY_MACHINE_DOCTOR_ADDRESS_PROBE_H

#include "deploy/machine/doctor/shop_judge.h"

#include <net/ethernet.h>
#include <netinet/in.h>

/* Reads `address` and `interface`, and sets `has_*`, `is_held_*` and `holder`. */
void address_probe(struct virtual_ip_facts *facts);
/* Whether the device with this MAC address answers for the IP address. */
enum evidence address_probe_device(const char *interface, const uint8_t hardware[ETH_ALEN],
				   in_addr_t address);

#endif
