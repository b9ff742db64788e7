/* SPDX-License-Identifier: Apache-2.0 */
/* self.c - a site's identity in use: its credentials, and their renewal. */
#include "sync/enrol/credentials.h"
#include "sync/enrol/file.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/message.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/site_keys.h"
#include "sync/enrol/text.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define DAY_S INT64_C(86400)
#define PEM_BYTES_MAX (64 * KIB)

/* Two locks: change before lock.  change is held over files, lock only over memory. */
struct enrol_self {
	char folder[PATH_BYTES];
	pthread_mutex_t change;
	struct file_look look;		      /* of site.pem as it was read; change */
	struct identity_file identity;	      /* change; about is written under both */
	char hub[2 * ENROL_SERIAL_BYTES + 1]; /* whose certificate was seen last; the loop's */
	pthread_mutex_t lock;
	struct buffer ca_pem;
	struct buffer certificate_pem;
	struct buffer key_pem;
};

/* --- in force --------------------------------------------------------------------------------- */

/* Takes the identity over.  Under change. */
static enum err install(struct enrol_self *self, struct identity_file *identity,
			char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer ca = BUFFER_INIT(PEM_BYTES_MAX), key = BUFFER_INIT(PEM_BYTES_MAX),
		      certificate = BUFFER_INIT(PEM_BYTES_MAX);
	struct identity_file before;

	if (!identity_print_ca(identity, &ca) || !key_print(identity->pair.key, &key) ||
	    !certificate_print(identity->pair.certificate, &certificate)) {
		buffer_fini(&ca);
		buffer_fini(&certificate);
		secret_fini(&key);
		return problem_of_openssl(problem, "encode the site's certificate");
	}
	pthread_mutex_lock(&self->lock);
	before = self->identity;
	self->identity = *identity;
	buffer_fini(&self->ca_pem);
	buffer_fini(&self->certificate_pem);
	secret_fini(&self->key_pem);
	self->ca_pem = ca;
	self->certificate_pem = certificate;
	self->key_pem = key;
	pthread_mutex_unlock(&self->lock);
	*identity = (struct identity_file){0};
	identity_fini(&before);
	return ERR_OK;
}

/* Under change. */
static enum err reload(struct enrol_self *self, bool *ret_changed,
		       char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_file identity = {0};
	struct file_look look;
	bool same = false;
	enum err e;

	file_look(self->folder, IDENTITY_FILE, &look);
	if (file_is_same(&self->look, &look))
		return ERR_OK;
	e = identity_load(self->folder, &identity, problem);
	if (!e && !identity.pair.key)
		e = problem_say(
			problem, ERR_DAMAGED,
			"%.200s/" IDENTITY_FILE
			" is missing. Restore it from a backup, or join again with a new token. "
			"Until it restarts, kedge uses the identity that it has in memory",
			self->folder);
	if (!e && self->identity.pair.certificate)
		same = !X509_cmp(identity.pair.certificate, self->identity.pair.certificate);
	if (!e) /* though it is the same, its hub may have moved */
		e = install(self, &identity, problem);
	if (!e)
		self->look = look;
	if (!e && !same)
		*ret_changed = true;
	identity_fini(&identity);
	return e;
}

enum err enrol_self_refresh(struct enrol_self *self, bool *ret_changed,
			    char problem[ENROL_PROBLEM_BYTES])
{
	bool changed = false;
	enum err e;

	pthread_mutex_lock(&self->change);
	e = reload(self, &changed, problem);
	pthread_mutex_unlock(&self->change);
	*ret_changed = changed;
	return e;
}

/* --- what is asked ---------------------------------------------------------------------------- */

void enrol_self_identity(struct enrol_self *self, struct enrol_identity *ret_identity)
{
	pthread_mutex_lock(&self->lock);
	*ret_identity = self->identity.about;
	pthread_mutex_unlock(&self->lock);
}

bool enrol_self_credentials(struct enrol_self *self, struct enrol_credentials *ret_credentials)
{
	bool copied;

	pthread_mutex_lock(&self->lock);
	copied = credentials_copy(&self->ca_pem, &self->certificate_pem, &self->key_pem,
				  ret_credentials);
	pthread_mutex_unlock(&self->lock);
	return copied;
}

/* --- renewal ---------------------------------------------------------------------------------- */

bool enrol_self_is_due(struct enrol_self *self, int64_t now_s)
{
	const struct enrol_identity *about = &self->identity.about;
	bool is_due;

	pthread_mutex_lock(&self->lock);
	is_due = about->expires_s - now_s < (about->expires_s - about->issued_s) / 3 ||
		 now_s < about->issued_s - DAY_S;
	pthread_mutex_unlock(&self->lock);
	return is_due;
}

bool enrol_self_knows_hub(struct enrol_self *self, const char *serial)
{
	if (!self->hub[0])
		enrol_self_note_hub(self, serial);
	return !strcmp(self->hub, serial);
}

/* Where it cannot be written, one certificate more is asked for after the next start. */
void enrol_self_note_hub(struct enrol_self *self, const char *serial)
{
	char problem[ENROL_PROBLEM_BYTES];

	snprintf(self->hub, sizeof(self->hub), "%s", serial);
	file_replace(self->folder, HUB_SEEN_FILE, bytes_of_string(self->hub), problem);
}

static void load_hub(struct enrol_self *self)
{
	struct buffer text = BUFFER_INIT(PEM_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES];
	bool found;

	if (file_read(self->folder, HUB_SEEN_FILE, &text, &found, problem) ||
	    !take_text(buffer_bytes(&text), self->hub, sizeof(self->hub)))
		self->hub[0] = 0;
	buffer_fini(&text);
}

enum err enrol_self_request(struct enrol_self *self, struct buffer *request,
			    char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer csr = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX);
	struct enrol_request message = {0};
	enum err e = ERR_OK;

	pthread_mutex_lock(&self->change);
	message.name = bytes_of_string(self->identity.about.name);
	if (!request_make(self->identity.pair.key, self->identity.about.name, &csr))
		e = problem_of_openssl(problem, "create a certificate request");
	message.csr = buffer_bytes(&csr);
	if (!e && enrol_request_encode(&message, request))
		e = problem_no_memory(problem);
	pthread_mutex_unlock(&self->change);
	buffer_fini(&csr);
	return e;
}

/* The cluster and the profile of a site are for its life. */
static enum err check_same(const struct enrol_identity *before, const struct enrol_identity *now,
			   char problem[ENROL_PROBLEM_BYTES])
{
	if (!memcmp(&before->cluster, &now->cluster, sizeof(now->cluster)) &&
	    before->is_shared == now->is_shared)
		return ERR_OK;
	return problem_say(
		problem, ERR_MALFORMED,
		"the hub lists the site %s with a different cluster or profile. If the site was "
		"added again at the hub, run `kedge join --replace -` with the new token",
		before->name);
}

/* The certificate may be for any key of the site. */
static enum err read_answer(struct enrol_self *self, struct bytes answer,
			    struct identity_file *ret_identity, char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_wanted wanted = {self->identity.about.name, self->identity.pair.key,
					 self->identity.ca, self->identity.ca_count};
	enum err e = identity_of_answer(&wanted, answer, ret_identity, problem);
	char ignored[ENROL_PROBLEM_BYTES];
	struct site_keys keys;

	if (!e || site_keys_load(self->folder, &keys, ignored))
		return e;
	for (size_t i = 0; e && i < keys.count; i++) {
		wanted.key = keys.list[i];
		e = identity_of_answer(&wanted, answer, ret_identity, ignored);
	}
	site_keys_fini(&keys);
	return e;
}

/* Under change and the folder's lock. */
static enum err put_in_force(struct enrol_self *self, struct bytes answer,
			     char problem[ENROL_PROBLEM_BYTES])
{
	const struct enrol_identity *about = &self->identity.about;
	struct identity_file identity = {0};
	enum err e = read_answer(self, answer, &identity, problem);

	if (!e)
		e = check_same(about, &identity.about, problem);
	if (!e) {
		memcpy(identity.about.hubs, about->hubs, sizeof(about->hubs));
		identity.about.hub_count = about->hub_count;
		e = identity_save(self->folder, &identity, problem);
	}
	if (!e)
		e = install(self, &identity, problem);
	if (!e)
		file_look(self->folder, IDENTITY_FILE, &self->look);
	identity_fini(&identity);
	return e;
}

/* Under change.  What a `kedge join --replace -` has written meanwhile stays. */
static enum err take(struct enrol_self *self, struct bytes answer,
		     char problem[ENROL_PROBLEM_BYTES])
{
	bool changed = false;
	int lock;
	enum err e = folder_lock(self->folder, &lock, problem);

	if (e)
		return e;
	self->look = (struct file_look){0};
	e = reload(self, &changed, problem);
	if (!e && changed)
		e = problem_say(problem, ERR_BUSY,
				"the renewed certificate was discarded, because `kedge join` "
				"replaced the site's identity during the renewal");
	if (!e)
		e = put_in_force(self, answer, problem);
	folder_unlock(lock);
	return e;
}

enum err enrol_self_take(struct enrol_self *self, struct bytes answer,
			 char problem[ENROL_PROBLEM_BYTES])
{
	enum err e;

	pthread_mutex_lock(&self->change);
	e = take(self, answer, problem);
	pthread_mutex_unlock(&self->change);
	return e;
}

/* --- opening ---------------------------------------------------------------------------------- */

enum err enrol_self_open(const char *data_dir, struct enrol_self **ret_self,
			 char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_file identity = {0};
	struct enrol_self *self = calloc(1, sizeof(*self));
	enum err e;

	*ret_self = NULL;
	if (!self)
		return problem_no_memory(problem);
	pthread_mutex_init(&self->change, NULL);
	pthread_mutex_init(&self->lock, NULL);
	file_look(folder_of(data_dir, self->folder), IDENTITY_FILE, &self->look);
	e = identity_load(self->folder, &identity, problem);
	if (!e && identity.pair.key) {
		e = install(self, &identity, problem);
		load_hub(self);
		if (!e)
			*ret_self = self;
	}
	identity_fini(&identity);
	if (!*ret_self)
		enrol_self_close(self);
	return e;
}

void enrol_self_close(struct enrol_self *self)
{
	if (!self)
		return;
	identity_fini(&self->identity);
	buffer_fini(&self->ca_pem);
	buffer_fini(&self->certificate_pem);
	secret_fini(&self->key_pem);
	pthread_mutex_destroy(&self->change);
	pthread_mutex_destroy(&self->lock);
	free(self);
}
