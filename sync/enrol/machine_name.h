/* SPDX-License-Identifier: Apache-2.0 */
/* machine_name.h - derives a site name from a host name, a serial number or a MAC address.
 *
 * The hub converts its list of names and each machine converts its own name with the same function,
 * so the conversion must not change between releases.
 * Threads: any.  Errors: false, with cause and remedy in problem[]. */
#ifndef SYNC_ENROL_MACHINE_NAME_H
#define SYNC_ENROL_MACHINE_NAME_H

#include "sync/enrol/name.h"

#define NAME_SOURCE_CHOICES "hostname|serial|mac"

/* Tokens contain these values. */
enum name_source { NAME_FROM_TOKEN, NAME_FROM_HOSTNAME, NAME_FROM_SERIAL, NAME_FROM_MAC };

struct machine_name {
	char text[ENROL_NAME_BYTES_MAX + 1];
};

/* `word` is one of NAME_SOURCE_CHOICES, or NULL for the fallback. */
enum name_source name_source_parse(const char *word, enum name_source fallback);
const char *name_source_word(enum name_source source);

/* Converts to lower case.  A host name loses its domain, the separators in a serial number become
 * dashes, and a MAC address gets the form 00-1a-2b-3c-4d-5e.  Placeholders are refused. */
bool machine_name_convert(enum name_source source, struct bytes text, struct machine_name *ret_name,
			  char problem[ENROL_PROBLEM_BYTES]);
/* The converted name of this machine.  Usually only root can read the serial number. */
bool machine_name_read(enum name_source source, struct machine_name *ret_name,
		       char problem[ENROL_PROBLEM_BYTES]);

#endif
