/* SPDX-License-Identifier: Apache-2.0 */
/* hub.c - opening a hub's folder: CA, list, and the hub's own certificate. */
#include "sync/enrol/hub_internal.h"

#include "shim/base/loss_note.h"
#include "shim/store/files/data_files.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#include <assert.h>
#include <openssl/rand.h>
#include <stdlib.h>

#define PEM_BYTES_MAX (16 * KIB) /* one certificate or key */

enum err hub_check_clock(int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	char now[TIME_TEXT_BYTES];

	if (now_s >= ENROL_CLOCK_MIN_S)
		return ERR_OK;
	time_print(now_s < 0 ? 0 : now_s, now);
	return problem_say(problem, ERR_MALFORMED,
			   "the hub's clock shows %s, which cannot be correct. Set the clock "
			   "(`timedatectl`), then try again",
			   now);
}

/* --- the CA ----------------------------------------------------------------------------------- */

/* A new CA beside sites of the old one would lock all of them out without a word. */
static enum err make_ca(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = hub_check_clock(now_s, problem);

	if (hub->list.count)
		return problem_say(
			problem, ERR_DAMAGED,
			"%.200s/" CA_FILE " is missing, but the sites in " LIST_FILE
			" trust that CA. Restore the file from a backup, or also remove " LIST_FILE
			" and join every site again",
			hub->folder);
	if (!e)
		e = pair_make(NULL, now_s + ENROL_CA_DAYS * DAY_S, &hub->ca, problem);
	return e ? e : pair_save(hub->folder, CA_FILE, &hub->ca, problem);
}

static enum err load_ca(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = pair_load(hub->folder, CA_FILE, &hub->ca, problem);

	if (!e && !hub->ca.key)
		e = make_ca(hub, now_s, problem);
	if (!e && !certificate_print(hub->ca.certificate, &hub->ca_pem))
		e = problem_of_openssl(problem, "encode the CA's certificate");
	return e;
}

/* --- the hub's own certificate ---------------------------------------------------------------- */

static int64_t own_until(const struct enrol_hub *hub, int64_t now_s)
{
	int64_t ca_until_s = certificate_until_s(hub->ca.certificate);
	int64_t until_s = now_s + ENROL_HUB_DAYS * DAY_S;

	return until_s < ca_until_s ? until_s : ca_until_s;
}

/* Half of its life is left at least, so that it is valid also at a site whose clock is years
 * ahead.  Where the CA ends before that, another one would gain nothing. */
bool hub_own_is_due(const struct enrol_hub *hub, int64_t now_s)
{
	return now_s >= ENROL_CLOCK_MIN_S &&
	       hub->own_until_s - now_s < ENROL_HUB_DAYS * DAY_S / 2 &&
	       own_until(hub, now_s) > hub->own_until_s + DAY_S;
}

static enum err install_own(struct enrol_hub *hub, const struct pair *own,
			    char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer certificate = BUFFER_INIT(PEM_BYTES_MAX), key = BUFFER_INIT(PEM_BYTES_MAX);
	char serial[sizeof(hub->own_serial)] = "";

	certificate_serial(own->certificate, serial);
	if (!certificate_print(own->certificate, &certificate) || !key_print(own->key, &key)) {
		buffer_fini(&certificate);
		secret_fini(&key);
		return problem_of_openssl(problem, "encode the hub's certificate");
	}
	pthread_mutex_lock(&hub->lock);
	buffer_fini(&hub->own_pem);
	secret_fini(&hub->own_key_pem);
	hub->own_pem = certificate;
	hub->own_key_pem = key;
	memcpy(hub->own_serial, serial, sizeof(serial));
	pthread_mutex_unlock(&hub->lock);
	return ERR_OK;
}

enum err hub_load_own(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	struct pair own = {0};
	enum err e = pair_load(hub->folder, OWN_FILE, &own, problem);

	if (e == ERR_DAMAGED) { /* Sites trust the CA, which can issue a new certificate. */
		problem[0] = 0;
		e = ERR_OK;
	}
	if (e)
		return e;
	/* One by another CA came with a backup. */
	if (own.key && !certificate_is_from(own.certificate, hub->ca.certificate))
		pair_fini(&own);
	hub->own_until_s = own.key ? certificate_until_s(own.certificate) : 0;
	if (!own.key)
		e = hub_check_clock(now_s, problem);
	if (!e && (!own.key || hub_own_is_due(hub, now_s))) {
		pair_fini(&own);
		e = pair_make(&hub->ca, own_until(hub, now_s), &own, problem);
		if (!e)
			e = pair_save(hub->folder, OWN_FILE, &own, problem);
	}
	if (!e)
		e = install_own(hub, &own, problem);
	if (!e)
		hub->own_until_s = certificate_until_s(own.certificate);
	pair_fini(&own);
	return e;
}

/* --- the list --------------------------------------------------------------------------------- */

static void install_list(struct enrol_hub *hub, struct site_list *list)
{
	struct site_list before;

	pthread_mutex_lock(&hub->lock);
	before = hub->list;
	hub->list = *list;
	hub->is_told = false;
	pthread_mutex_unlock(&hub->lock);
	list_fini(&before);
	*list = (struct site_list){0};
}

enum err hub_read_list(const char *folder, struct site_list *list,
		       char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	char why[ENROL_PROBLEM_BYTES] = "";
	bool found = false;
	enum err e = file_read(folder, LIST_FILE, &text, &found, problem);

	if (!e && !found)
		e = ERR_MEMBER_NOT_FOUND;
	if (!e && (e = list_parse(buffer_bytes(&text), list, why)))
		problem_say(problem, e, "%.150s/" LIST_FILE ", %.300s", folder, why);
	buffer_fini(&text);
	return e;
}

static enum err read_list(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct site_list list = {0};
	struct file_look look;
	enum err e;

	file_look(hub->folder, LIST_FILE, &look); /* before it is read: what comes then is news */
	e = hub_read_list(hub->folder, &list, problem);
	if (!e) {
		install_list(hub, &list);
		hub->look = look;
	}
	list_fini(&list);
	return e;
}

enum err hub_reload(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct file_look look;
	enum err e;

	file_look(hub->folder, LIST_FILE, &look);
	if (file_is_same(&hub->look, &look))
		return ERR_OK;
	e = read_list(hub, problem);
	return e != ERR_MEMBER_NOT_FOUND
		       ? e
		       : problem_say(problem, ERR_DAMAGED,
				     "%.200s/" LIST_FILE
				     " is missing. Restore it from a backup. Until then, the hub "
				     "uses the list that it has in memory",
				     hub->folder);
}

static enum err write_list(struct enrol_hub *hub, const struct site_list *list,
			   char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	enum err e = list_print(list, &text)
			     ? problem_no_memory(problem)
			     : file_replace(hub->folder, LIST_FILE, buffer_bytes(&text), problem);

	buffer_fini(&text);
	return e;
}

static enum err make_list(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct site_list list = {0};
	enum err e;

	if (RAND_bytes(list.shared_cluster.bytes, SITE_BYTES) != 1)
		return problem_of_openssl(problem, "generate random numbers");
	/* An empty list beside an agreement would say that all its sites were removed. */
	e = hub_is_shared(hub) ? file_remove(hub->folder, AGREED_FILE, problem) : ERR_OK;
	if (!e)
		e = write_list(hub, &list, problem);
	return e ? e : read_list(hub, problem);
}

/* --- changes ---------------------------------------------------------------------------------- */

enum err hub_change_begin(struct enrol_hub *hub, struct hub_change *change,
			  char problem[ENROL_PROBLEM_BYTES])
{
	enum err e;

	*change = (struct hub_change){.hub = hub};
	e = folder_lock(hub->folder, &change->lock, problem);
	change->has_lock = !e;
	if (!e) {
		hub->look = (struct file_look){0}; /* whatever it looks like, it is read */
		e = hub_reload(hub, problem);
	}
	if (!e && !list_copy(&hub->list, &change->draft))
		e = problem_no_memory(problem);
	return e;
}

/* Sites that could not come back anyway need no word. */
static void forget_old(struct site_list *list, int64_t now_s)
{
	for (size_t i = list->count; i-- > 0;)
		if (list_may_forget(&list->sites[i], now_s))
			list_remove(list, &list->sites[i]);
}

enum err hub_change_end(struct hub_change *change, enum err e, int64_t now_s,
			char problem[ENROL_PROBLEM_BYTES])
{
	struct enrol_hub *hub = change->hub;

	if (!e) {
		forget_old(&change->draft, now_s);
		e = write_list(hub, &change->draft, problem);
	}
	if (!e) {
		file_look(hub->folder, LIST_FILE, &hub->look);
		install_list(hub, &change->draft);
	}
	list_fini(&change->draft);
	if (change->has_lock)
		folder_unlock(change->lock);
	return e;
}

/* --- opening ---------------------------------------------------------------------------------- */

bool enrol_hub_exists(const char *data_dir)
{
	return data_roles_of(data_dir).is_hub;
}

static enum err load_all(struct enrol_hub *hub, int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = read_list(hub, problem);
	bool is_new = e == ERR_MEMBER_NOT_FOUND;

	if (is_new)
		e = ERR_OK;
	if (!e)
		e = load_ca(hub, now_s, problem);
	if (!e && is_new)
		e = make_list(hub, problem);
	if (!e)
		e = hub_load_own(hub, now_s, problem);
	return e;
}

static struct enrol_hub *hub_new(void)
{
	struct enrol_hub *hub = calloc(1, sizeof(*hub));

	if (!hub)
		return NULL;
	pthread_mutex_init(&hub->change, NULL);
	pthread_mutex_init(&hub->lock, NULL);
	hub->agreed.text = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	hub->ca_pem = hub->own_pem = hub->own_key_pem = BUFFER_INIT(PEM_BYTES_MAX);
	return hub;
}

#define LOST_LIST_NOTE \
	"sync/" LIST_FILE " was missing, so the hub has begun an empty list and refuses its" \
	" earlier sites"

/* A hub writes its certificate after its list.  Hubs that share an etcd get the list from there. */
static bool has_lost_list(struct enrol_hub *hub)
{
	return !file_exists(hub->folder, LIST_FILE) && file_exists(hub->folder, CA_FILE) &&
	       file_exists(hub->folder, OWN_FILE) && !hub_is_shared(hub);
}

enum err enrol_hub_open(const char *data_dir, int64_t now_s, struct enrol_hub **ret_hub,
			char problem[ENROL_PROBLEM_BYTES])
{
	struct enrol_hub *hub = hub_new();
	enum err e = hub ? folder_make(data_dir, false, hub->folder, problem)
			 : problem_no_memory(problem);
	int lock = -1;

	if (!e)
		e = folder_lock(hub->folder, &lock, problem);
	if (!e && has_lost_list(hub))
		loss_note_add(data_dir, LOST_LIST_NOTE);
	if (!e) {
		e = load_all(hub, now_s, problem);
		folder_unlock(lock);
	}
	if (e)
		enrol_hub_close(hub);
	else
		*ret_hub = hub;
	return e;
}

void enrol_hub_close(struct enrol_hub *hub)
{
	if (!hub)
		return;
	pair_fini(&hub->ca);
	list_fini(&hub->list);
	list_fini(&hub->told);
	buffer_fini(&hub->agreed.text);
	buffer_fini(&hub->revocations.plain);
	buffer_fini(&hub->ca_pem);
	buffer_fini(&hub->own_pem);
	secret_fini(&hub->own_key_pem);
	pthread_mutex_destroy(&hub->change);
	pthread_mutex_destroy(&hub->lock);
	free(hub);
}
