/* SPDX-License-Identifier: Apache-2.0 */
/* rotation.h - a hub gets another CA, and no site joins anew.
 *
 *	begin	ca.next.pem is there: the hub trusts both CAs, gives sites certificates by the
 *		new one, and tells them to trust both.  Its port and its tokens still have the
 *		old one, which every site knows.
 *	end	each site has come with a certificate by the new one, and no token of the old
 *		one is valid any more: the new one is ca.pem, and the port's is by it
 *
 * The daemon ends it by itself (enrol_hub_refresh()); a person may do so before, and then sites
 * that have not been linked since it began join anew.
 * Several hubs of one list take both steps when they start, from the files that they are given
 * (enrol_hub_take_ca()), and neither by themselves.
 * Threads, errors: as hub.h. */
#ifndef SYNC_ENROL_ROTATION_H
#define SYNC_ENROL_ROTATION_H

#include "sync/enrol/hub.h"

struct rotation {
	int64_t begun_s; /* 0: there is none */
	size_t waiting;	 /* sites that have not got the new CA, and tokens of the old one */
	char first[ENROL_NAME_BYTES_MAX + 1]; /* of them */
	bool is_given;			      /* the hub is one of several */
};

/* BUSY: one is under way. */
enum err enrol_hub_rotate(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES]);
/* Whoever still waits joins anew. */
enum err enrol_hub_end_rotation(struct enrol_hub *hub, int64_t now_s,
				char problem[ENROL_PROBLEM_BYTES]);
bool enrol_hub_is_turning(struct enrol_hub *hub); /* one is under way */
/* While a hub has a follower, sites do not get the new CA before that member has stored it. */
void enrol_hub_note_follower(struct enrol_hub *hub, bool has_follower);
/* The serial number of the hub's certificate, which each step replaces.  Empty if it is unknown. */
void enrol_hub_serial(struct enrol_hub *hub, char ret_serial[2 * ENROL_SERIAL_BYTES + 1]);
enum err enrol_hub_rotation(struct enrol_hub *hub, int64_t now_s, struct rotation *ret_rotation,
			    char problem[ENROL_PROBLEM_BYTES]);

#endif
