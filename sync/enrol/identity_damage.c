/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/identity_damage.h"

#include "shim/base/log.h"
#include "shim/base/loss_note.h"
#include "shim/base/user_path.h"
#include "shim/store/files/data_files.h"
#include "sync/enrol/hub_internal.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/identity_bundle.h"
#include "sync/enrol/problem.h"

#define OUTDATED_LIST_NOTE \
	LOSS_NOTE_IDENTITY "sync/" LIST_FILE " was damaged, and the other member's copy has " \
	"replaced it. That copy may be outdated, so check `kedge site list` for sites that you " \
	"have removed"

static const char *missing(const char *folder, const char *name, const char *alternative,
			   char problem[ENROL_PROBLEM_BYTES])
{
	problem_say(problem, ERR_DAMAGED, "%.200s/%s is missing. Restore it from a backup, or %s",
		    folder, name, alternative);
	return name;
}

/* Only a site that has run has the file "run". */
static const char *check_site(const char *folder, char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_file identity = {0};
	enum err e = identity_load(folder, &identity, problem);
	bool is_lost = !e && !identity.pair.key && file_exists(folder, "run") &&
		       !file_exists(folder, CA_FILE);

	identity_fini(&identity);
	if (is_lost)
		return missing(folder, IDENTITY_FILE,
			       "run `kedge join -` with a new token from `kedge site replace NAME` "
			       "at the hub",
			       problem);
	return e ? IDENTITY_FILE : NULL;
}

static bool is_bad_ca(const char *folder, const char *name, char problem[ENROL_PROBLEM_BYTES])
{
	struct pair ca;
	enum err e = pair_load(folder, name, &ca, problem);

	pair_fini(&ca);
	return e;
}

/* A single hub without its list begins a new one and reports that.  In a pair, the new list would
 * replace the intact one of the other member. */
static const char *check_hub(const char *data_dir, const char *folder,
			     char problem[ENROL_PROBLEM_BYTES])
{
	struct site_list list = {0};
	enum err e = hub_read_list(folder, &list, problem);
	bool has_sites = list.count;

	list_fini(&list);
	if (e && e != ERR_MEMBER_NOT_FOUND)
		return LIST_FILE;
	if (e && file_exists(folder, OWN_FILE) && data_roles_of(data_dir).is_member)
		return missing(folder, LIST_FILE,
			       "remove " OWN_FILE " at both members to begin an empty list",
			       problem);
	if (has_sites && !file_exists(folder, CA_FILE))
		return missing(folder, CA_FILE,
			       "also remove " LIST_FILE " and join every site again", problem);
	if (is_bad_ca(folder, CA_FILE, problem))
		return CA_FILE;
	return is_bad_ca(folder, NEXT_FILE, problem) ? NEXT_FILE : NULL;
}

const char *identity_damage_find(const char *data_dir, char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];
	const char *name = check_site(folder_of(data_dir, folder), problem);

	return name ? name : check_hub(data_dir, folder, problem);
}

bool identity_damage_repair(const char *data_dir, const char *name, struct bytes bundle,
			    const struct bytes *agreed)
{
	struct buffer damaged = BUFFER_INIT(IDENTITY_BUNDLE_BYTES_MAX);
	char folder[PATH_BYTES], path[PATH_BYTES], problem[ENROL_PROBLEM_BYTES] = "";
	bool found = false, is_repaired;
	struct bytes copy;
	int lock;

	if (!identity_bundle_find(bundle, name, &copy) ||
	    folder_lock(folder_of(data_dir, folder), &lock, problem))
		return false;
	(void)file_read(folder, name, &damaged, &found, problem);
	is_repaired = !bytes_equal(copy, buffer_bytes(&damaged)) &&
		      user_path_set_aside(path_join(folder, name, path)) &&
		      !file_replace(folder, name, copy, problem);
	folder_unlock(lock);
	secret_fini(&damaged);
	if (!is_repaired)
		return false;
	log_warn("pair: replaced a damaged file with the other member's copy",
		 LOG_STRING("file", name));
	if (agreed && !strcmp(name, LIST_FILE) && !identity_bundle_same_file(*agreed, bundle, name))
		loss_note_add(data_dir, OUTDATED_LIST_NOTE);
	return true;
}
