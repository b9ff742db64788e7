/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/versions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
#define DIGITS_MAX 4
#define BASE 10000

int64_t release_rank(const char *version)
{
	int64_t rank = 0;

	for (int part = 0; part < 3; part++) {
		const size_t size = strspn(version, DIGITS);

		if (!size || size > DIGITS_MAX || (size > 1 && version[0] == '0'))
			return 0;
		rank = rank * BASE + strtol(version, NULL, 10);
		version += size;
		if (part < 2 && *version++ != '.')
			return 0;
	}
	if (!strchr("-+~", *version) ||
	    version[strspn(version, DIGITS "abcdefghijklmnopqrstuvwxyz.-+~")])
		return 0;
	return rank;
}

bool release_is_plain(const char *version)
{
	return release_rank(version) && !version[strspn(version, DIGITS ".")];
}

static bool may_follow(int64_t from, int64_t to)
{
	const int64_t old_minor = from / BASE, new_minor = to / BASE;

	return to > from &&
	       (new_minor <= old_minor + 1 || new_minor == (old_minor / BASE + 1) * BASE);
}

/* Finds the target in the same minor version, or else the last patch of the next one. */
static int64_t find_next(int64_t from, int64_t target, const char *listing,
			 char ret_version[PACKAGE_VERSION_BYTES])
{
	int64_t best = 0;

	for (const char *line = listing; *line; line = strchrnul(line + 1, '\n')) {
		char version[PACKAGE_VERSION_BYTES];
		const int64_t rank =
			sscanf(line, " kedge | %63s", version) == 1 ? release_rank(version) : 0;

		if (rank <= from || rank > target ||
		    (rank != target && rank / BASE == from / BASE) || strchr(version, '~'))
			continue;
		if (!best || (rank / BASE == best / BASE ? rank > best : rank < best)) {
			best = rank;
			snprintf(ret_version, PACKAGE_VERSION_BYTES, "%s", version);
		}
	}
	return may_follow(from, best) ? best : 0;
}

bool release_next(const char *installed, const char *target, const char *listing,
		  char ret_version[PACKAGE_VERSION_BYTES])
{
	const int64_t from = release_rank(installed), to = release_rank(target);
	char later[PACKAGE_VERSION_BYTES];
	int64_t reached = from;

	while (reached && reached != to)
		reached = find_next(reached, to, listing, later);
	return reached && find_next(from, to, listing, ret_version);
}
