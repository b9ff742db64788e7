/* SPDX-License-Identifier: Apache-2.0 */
/* hub_ca.c - a CA and its successor (rotation.h). */
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/box.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/rotation.h"

#include <stdlib.h>

#define LOOK_S 60 /* between two looks at the records of all sites */
#define PEM_BYTES_MAX (16 * KIB)

/* --- in force --------------------------------------------------------------------------------- */

/* What clients of the port are checked by. */
static enum err trust_all(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer pem = BUFFER_INIT(PEM_BYTES_MAX), before;

	for (const struct pair *ca = &hub->ca; ca; ca = ca->next)
		if (!certificate_print(ca->certificate, &pem)) {
			buffer_fini(&pem);
			return problem_of_openssl(problem, "encode the CA's certificate");
		}
	pthread_mutex_lock(&hub->lock);
	before = hub->ca_pem;
	hub->ca_pem = pem;
	hub->is_turning = hub->ca.next != NULL;
	pthread_mutex_unlock(&hub->lock);
	buffer_fini(&before);
	return ERR_OK;
}

/* As the disk has them: a rotation that began, one that ended, or one that was cut off between its
 * last two steps.  Under the folder's lock. */
static enum err load(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct pair ca = {0}, next = {0};
	enum err e = pair_load(hub->folder, CA_FILE, &ca, problem);

	if (!e)
		e = pair_load(hub->folder, NEXT_FILE, &next, problem);
	if (!e && ca.key && next.key && !X509_cmp(ca.certificate, next.certificate)) {
		pair_fini(&next);
		e = file_remove(hub->folder, NEXT_FILE, problem);
	}
	if (!e && ca.key && next.key) {
		ca.next = malloc(sizeof(next));
		e = ca.next ? ERR_OK : problem_no_memory(problem);
	}
	if (e || !ca.key) { /* without the file what is in memory counts */
		pair_fini(&ca);
		pair_fini(&next);
		return e;
	}
	if (ca.next)
		*ca.next = next;
	pair_fini(&hub->ca);
	hub->ca = ca;
	return trust_all(hub, problem);
}

static bool is_news(const struct enrol_hub *hub, struct file_look *ret_report)
{
	file_look(hub->folder, NEXT_FILE, ret_report);
	return (ret_report->inode || hub->next_look.inode) &&
	       !file_is_same(&hub->next_look, ret_report);
}

enum err hub_see_ca(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	struct file_look report;
	enum err e;

	if (!is_news(hub, &report))
		return ERR_OK;
	e = load(hub, problem);
	if (!e)
		e = hub_load_own(hub, now_s, problem); /* by the CA that is there now */
	if (!e)
		hub->next_look = report;
	return e;
}

static enum err reload(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	struct file_look report;
	enum err e;
	int lock;

	if (!is_news(hub, &report))
		return ERR_OK;
	e = folder_lock(hub->folder, &lock, problem);
	if (e)
		return e;
	e = hub_see_ca(hub, now_s, problem);
	folder_unlock(lock);
	return e;
}

/* --- who waits -------------------------------------------------------------------------------- */

/* By its date, for a CA is made for so many days. */
static int64_t begun_s(const struct enrol_hub *hub)
{
	return hub->ca.next ? certificate_until_s(hub->ca.next->certificate) - ENROL_CA_DAYS * DAY_S
			    : 0;
}

/* Its newest certificate is by the new CA, and it has come with it: so it has the answer.  One of
 * several hubs (data_dir NULL) does not see who comes to the others. */
static bool has_turned(const struct enrol_hub *hub, const char *data_dir,
		       const struct enrol_site *site)
{
	char problem[ENROL_PROBLEM_BYTES];
	struct box_record record;

	if (site->expires_s <= begun_s(hub) + ENROL_SITE_DAYS * DAY_S)
		return false;
	return !data_dir || (!box_load(data_dir, site->name, site->serial, &record, problem) &&
			     !strcmp(record.serial, site->serial));
}

static bool waits(const struct enrol_hub *hub, const char *data_dir, const struct enrol_site *site,
		  int64_t now_s)
{
	if (site->state == SITE_INVITED)
		return site->token_expires_s >= now_s;
	return site->state == SITE_JOINED &&
	       now_s <= site->expires_s + ENROL_READMIT_DAYS * DAY_S &&
	       !has_turned(hub, data_dir, site);
}

static void look(struct enrol_hub *hub, int64_t now_s, struct rotation *ret_rotation)
{
	char data_dir[PATH_BYTES];

	*ret_rotation = (struct rotation){.begun_s = begun_s(hub), .is_given = hub_is_shared(hub)};
	path_join(hub->folder, "..", data_dir);
	for (size_t i = 0; ret_rotation->begun_s && i < hub->list.count; i++) {
		const struct enrol_site *site = &hub->list.sites[i];

		if (waits(hub, ret_rotation->is_given ? NULL : data_dir, site, now_s) &&
		    !ret_rotation->waiting++)
			memcpy(ret_rotation->first, site->name, sizeof(site->name));
	}
}

/* --- the steps -------------------------------------------------------------------------------- */

/* A crash in between leaves two files with one CA. */
static enum err end(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	int lock;
	enum err e = folder_lock(hub->folder, &lock, problem);

	if (e)
		return e;
	e = pair_save(hub->folder, CA_FILE, hub->ca.next, problem);
	if (!e)
		e = load(hub, problem);
	if (!e)
		e = hub_load_own(hub, now_s, problem);
	folder_unlock(lock);
	return e;
}

enum err hub_turn(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	struct rotation rotation;
	enum err e = reload(hub, now_s, problem);

	if (e || !hub->ca.next || (now_s >= hub->looked_s && now_s - hub->looked_s < LOOK_S))
		return e;
	hub->looked_s = now_s;
	look(hub, now_s, &rotation);
	return rotation.waiting || rotation.is_given ? ERR_OK : end(hub, now_s, problem);
}

/* The others would lock out each site that this one gave a certificate. */
static enum err check_alone(const struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	if (!hub_is_shared(hub))
		return ERR_OK;
	return problem_say(
		problem, ERR_MALFORMED,
		"cannot rotate the CA here: all hubs on one etcd share the CA given with "
		"--sync-ca. Run this command on the data directory in which that CA was created. "
		"Then restart every hub with that directory's ca.pem, and with ca.next.pem beside "
		"it while that file exists (see docs/how-to/hub-on-etcd.md)");
}

static enum err begin(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	struct pair next = {0};
	enum err e;
	int lock;

	if (hub->ca.next)
		return problem_say(problem, ERR_BUSY,
				   "cannot begin a CA rotation: one is already in progress. Run "
				   "`kedge site rotate-ca` to see what it waits for");
	e = pair_make(NULL, now_s + ENROL_CA_DAYS * DAY_S, &next, problem);
	if (!e)
		e = folder_lock(hub->folder, &lock, problem);
	if (!e) {
		/* Only a new certificate tells the sites of the rotation, so this comes first. */
		e = file_remove(hub->folder, OWN_FILE, problem);
		if (!e)
			e = pair_save(hub->folder, NEXT_FILE, &next, problem);
		folder_unlock(lock);
	}
	pair_fini(&next);
	return e ? e : reload(hub, now_s, problem);
}

enum err enrol_hub_rotate(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = hub_check_clock(now_s, problem);

	pthread_mutex_lock(&hub->change);
	if (!e)
		e = check_alone(hub, problem);
	if (!e)
		e = reload(hub, now_s, problem);
	if (!e)
		e = begin(hub, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}

enum err enrol_hub_end_rotation(struct enrol_hub *hub, int64_t now_s,
				char problem[ENROL_PROBLEM_BYTES])
{
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = check_alone(hub, problem);
	if (!e)
		e = reload(hub, now_s, problem);
	if (!e && !hub->ca.next)
		e = problem_say(problem, ERR_MALFORMED,
				"cannot end the CA rotation: none is in progress. Start one with "
				"`kedge site rotate-ca --begin`");
	if (!e)
		e = end(hub, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}

enum err enrol_hub_rotation(struct enrol_hub *hub, int64_t now_s, struct rotation *ret_rotation,
			    char problem[ENROL_PROBLEM_BYTES])
{
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = reload(hub, now_s, problem);
	if (!e)
		look(hub, now_s, ret_rotation);
	pthread_mutex_unlock(&hub->change);
	return e;
}

void enrol_hub_serial(struct enrol_hub *hub, char ret_serial[2 * ENROL_SERIAL_BYTES + 1])
{
	pthread_mutex_lock(&hub->lock);
	memcpy(ret_serial, hub->own_serial, sizeof(hub->own_serial));
	pthread_mutex_unlock(&hub->lock);
}

void enrol_hub_note_follower(struct enrol_hub *hub, bool has_follower)
{
	hub->has_follower = has_follower;
}

bool enrol_hub_is_turning(struct enrol_hub *hub)
{
	return hub->is_turning;
}
