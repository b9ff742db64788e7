/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/service_user.h"

#include "deploy/machine/system/accounts.h"
#include "sync/core/object/object_json.h"

#include <grp.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A link counts only if root has made it, or its owner could select any user. */
static struct service_user find_owner(const char *data_dir)
{
	struct stat found = {.st_uid = geteuid(), .st_gid = getegid()};
	char path[PATH_MAX], *slash;

	snprintf(path, sizeof(path), "%s", data_dir);
	while (lstat(path, &found) && (slash = strrchr(path, '/')))
		*slash = 0;
	if (!found.st_uid)
		(void)stat(path, &found);
	return (struct service_user){.uid = found.st_uid, .gid = found.st_gid};
}

static void add_groups(struct service_user *user, const char *list)
{
	char names[1024], *rest = names;
	const char *name;

	snprintf(names, sizeof(names), "%s", list);
	while ((name = strsep(&rest, " ")) && user->group_count < SERVICE_GROUPS_MAX) {
		gid_t gid;

		if (name[0] && accounts_group_named(name, &gid))
			user->groups[user->group_count++] = gid;
	}
}

struct service_user service_user_find(const json_t *unit, const char *data_dir)
{
	const char *name = object_json_text(unit, "User");
	const struct passwd *entry = name[0] ? accounts_user_named(name) : NULL;
	struct service_user user =
		entry ? (struct service_user){.uid = entry->pw_uid, .gid = entry->pw_gid}
		      : find_owner(data_dir);

	if (!entry)
		entry = accounts_user(user.uid);
	if (entry)
		user.group_count = accounts_groups_of(entry, user.groups, SERVICE_GROUPS_MAX);
	add_groups(&user, object_json_text(unit, "Group"));
	add_groups(&user, object_json_text(unit, "SupplementaryGroups"));
	return user;
}

bool service_user_become(const struct service_user *user)
{
	return geteuid() || !user->uid ||
	       (!setgroups((size_t)user->group_count, user->groups) && !setgid(user->gid) &&
		!setuid(user->uid));
}
