/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/in_sync.h"

#include "shim/pair/state.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define REMEDY " Take the backup on the leader; `kedge pair status` shows which member leads"

int in_sync_open(const char *data_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/" PAIR_DIRECTORY, data_dir);
	return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

void in_sync_set(int fd, bool is_in_sync)
{
	struct flock lock = {.l_type = is_in_sync ? F_RDLCK : F_UNLCK};

	if (fd >= 0)
		fcntl(fd, F_OFD_SETLK, &lock);
}

void in_sync_close(int fd)
{
	if (fd >= 0)
		close(fd);
}

static bool is_locked(const char *data_dir)
{
	struct flock lock = {.l_type = F_WRLCK};
	int fd = in_sync_open(data_dir);
	bool is = fd >= 0 && !fcntl(fd, F_OFD_GETLK, &lock) && lock.l_type != F_UNLCK;

	in_sync_close(fd);
	return is;
}

const char *in_sync_backup_warning(const char *data_dir)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;
	struct election_facts facts = {.in_sync = true};
	enum err e = pair_state_open(data_dir, &state, problem);

	if (e == ERR_KEY_NOT_FOUND)
		return NULL;
	if (!e) {
		facts = state.member.facts;
		pair_state_close(&state);
	}
	if (facts.unfenced)
		return "this member leads without quorum, so the snapshot may lack writes that the"
		       " other member has acknowledged. Take another backup after both members have"
		       " reconnected";
	if (facts.degraded || is_locked(data_dir))
		return NULL;
	if (!facts.in_sync || facts.refused)
		return "this member is behind the other member of its pair, so the snapshot may "
		       "lack"
		       " acknowledged writes." REMEDY;
	return "this member is stopped or disconnected and may be behind the other member of its "
	       "pair,"
	       " so the snapshot may lack acknowledged writes." REMEDY;
}
