/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/accounts.h"

#include "deploy/machine/system/bounded.h"

#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>

#define TIMEOUT_S 2 /* A directory server may be unreachable, and the callers have deadlines. */
#define ENTRY_BYTES_MAX 65536
#define ID_BYTES 16

/* Returns the output of getent, or NULL.  A program with a dynamic loader does not need it. */
static FILE *open_entry(const char *database, const char *key)
{
	const char *const words[] = {"getent", database, key, NULL};
	struct buffer output = BUFFER_INIT(ENTRY_BYTES_MAX);
	FILE *entry = NULL;

	if (!getauxval(AT_BASE) && !bounded_command(TIMEOUT_S, words, &output) && output.size)
		entry = fmemopen(NULL, output.size + 1, "w+");
	if (entry) {
		fwrite(buffer_bytes(&output).data, 1, output.size, entry);
		(void)fseek(entry, 0, SEEK_SET);
	}
	buffer_fini(&output);
	return entry;
}

static const struct passwd *or_other_source(const struct passwd *user, const char *key)
{
	FILE *entry = user ? NULL : open_entry("passwd", key);

	if (entry) {
		user = fgetpwent(entry);
		fclose(entry);
	}
	return user;
}

const struct passwd *accounts_user_named(const char *name)
{
	return or_other_source(getpwnam(name), name);
}

const struct passwd *accounts_user(uid_t uid)
{
	char key[ID_BYTES];

	snprintf(key, sizeof(key), "%u", uid);
	return or_other_source(getpwuid(uid), key);
}

bool accounts_group_named(const char *name, gid_t *ret_gid)
{
	const struct group *group = getgrnam(name);
	FILE *entry = group ? NULL : open_entry("group", name);

	if (entry) {
		group = fgetgrent(entry);
		fclose(entry);
	}
	if (group)
		*ret_gid = group->gr_gid;
	return group;
}

int accounts_groups_of(const struct passwd *user, gid_t *ret_groups, int count_max)
{
	FILE *entry = open_entry("initgroups", user->pw_name);
	char id[ID_BYTES];
	int count = count_max;

	if (!entry)
		return getgrouplist(user->pw_name, user->pw_gid, ret_groups, &count) < 0 ? count_max
											 : count;
	ret_groups[0] = user->pw_gid;
	count = 1;
	if (fscanf(entry, "%*s") != EOF) /* The user's name precedes the IDs. */
		while (count < count_max && fscanf(entry, " %15[0-9]", id) == 1)
			ret_groups[count++] = (gid_t)strtoul(id, NULL, 10);
	fclose(entry);
	return count;
}
