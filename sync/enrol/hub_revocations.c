/* SPDX-License-Identifier: Apache-2.0 */
/* hub_revocations.c - the newest removals, sealed so that sites can store them (recovery.h).
 *
 *   newest removal time (8 bytes, big-endian) | key id (4) | nonce (12) | tag (16) | removals
 *
 * The removals are encrypted with AES-256-GCM, because a site must neither forge them nor learn
 * the names of other sites.  Time and key id are authenticated, and tell a site whether to replace
 * the bytes that it has. */
#include "sync/enrol/hub_internal.h"

#include "sync/core/wire.h"
#include "sync/enrol/problem.h"
#include "sync/enrol/recovery.h"
#include "sync/enrol/text.h"

#include <endian.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdlib.h>

#define REVOCATIONS_FILE "revocations"
#define TIME_BYTES 8
#define KEY_ID_BYTES 4
#define CLEAR_BYTES (TIME_BYTES + KEY_ID_BYTES)
#define NONCE_BYTES 12
#define TAG_BYTES 16
#define HEAD_BYTES (CLEAR_BYTES + NONCE_BYTES + TAG_BYTES)
#define TIME_S_MAX INT64_C(253402300799) /* the end of 9999, the latest time that a list can hold */

/* --- the seal --------------------------------------------------------------------------------- */

/* The shared cluster id tells apart lists of hubs that have the same CA. */
static bool derive_key(const struct enrol_hub *hub, uint8_t ret_key[SEAL_KEY_BYTES])
{
	struct buffer secret = BUFFER_INIT(REVOCATIONS_BYTES_MAX);
	bool ok = buffer_append(&secret, BYTES_LITERAL("kedge revocations\n")) &&
		  buffer_append(&secret, bytes_of(hub->list.shared_cluster.bytes, SITE_BYTES)) &&
		  key_print(hub->ca.key, &secret) &&
		  SHA256(buffer_bytes(&secret).data, secret.size, ret_key);

	secret_fini(&secret);
	return ok;
}

/* Encrypts or decrypts what follows the head, in place. */
static bool run_cipher(const uint8_t key[SEAL_KEY_BYTES], uint8_t *data, size_t size, bool encrypts)
{
	uint8_t *nonce = data + CLEAR_BYTES, *tag = nonce + NONCE_BYTES, *body = data + HEAD_BYTES;
	EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
	int length;
	bool ok = cipher &&
		  EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, key, nonce, encrypts) &&
		  EVP_CipherUpdate(cipher, NULL, &length, data, CLEAR_BYTES) &&
		  EVP_CipherUpdate(cipher, body, &length, body, (int)(size - HEAD_BYTES)) &&
		  (encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag)) &&
		  EVP_CipherFinal_ex(cipher, data + size, &length) > 0 &&
		  (!encrypts || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, tag));

	EVP_CIPHER_CTX_free(cipher);
	return ok;
}

/* --- from the list ---------------------------------------------------------------------------- */

static int newest_first(const void *a, const void *b)
{
	const struct enrol_site *x = *(const struct enrol_site *const *)a;
	const struct enrol_site *y = *(const struct enrol_site *const *)b;

	if (x->removed_s != y->removed_s)
		return x->removed_s < y->removed_s ? 1 : -1;
	return strcmp(x->name, y->name);
}

static bool put_removal(struct buffer *out, const struct enrol_site *site)
{
	return wire_put_bytes(out, bytes_of_string(site->name)) &&
	       buffer_append(out, bytes_of(site->verifier, sizeof(site->verifier))) &&
	       wire_put_number(out, site->is_shared) &&
	       wire_put_number(out, (uint64_t)site->added_s) &&
	       wire_put_number(out, (uint64_t)site->expires_s) &&
	       wire_put_number(out, (uint64_t)site->removed_s);
}

/* Encodes the removals after a head whose nonce and tag are zeros.  Writes nothing if no site is
 * removed. */
static bool print_removals(const struct site_list *list, const uint8_t *key_id, struct buffer *out)
{
	const struct enrol_site **removed = calloc(list->count + 1, sizeof(struct enrol_site *));
	uint8_t head[HEAD_BYTES] = {0};
	size_t count = 0;
	bool ok = removed != NULL;

	for (size_t i = 0; ok && i < list->count; i++)
		if (list->sites[i].state == SITE_REMOVED)
			removed[count++] = &list->sites[i];
	if (count) {
		qsort(removed, count, sizeof(struct enrol_site *), newest_first);
		memcpy(head, &(uint64_t){htobe64((uint64_t)removed[0]->removed_s)}, TIME_BYTES);
		memcpy(head + TIME_BYTES, key_id, KEY_ID_BYTES);
		ok = buffer_append(out, bytes_of(head, sizeof(head)));
	}
	for (size_t i = 0; ok && i < count && i < REVOCATIONS_MAX; i++)
		ok = put_removal(out, removed[i]);
	free(removed);
	return ok;
}

enum err hub_note_revocations(struct enrol_hub *hub, char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer plain = BUFFER_INIT(REVOCATIONS_BYTES_MAX), before;
	struct revocations *noted = &hub->revocations;
	uint8_t key[SEAL_KEY_BYTES], key_id[SHA256_DIGEST_LENGTH];

	if (!derive_key(hub, key) || !SHA256(key, sizeof(key), key_id) ||
	    !print_removals(&hub->list, key_id, &plain)) {
		buffer_fini(&plain);
		return problem_no_memory(problem);
	}
	pthread_mutex_lock(&hub->lock);
	before = noted->plain;
	noted->is_new |= plain.size && !bytes_equal(buffer_bytes(&plain), buffer_bytes(&before));
	noted->plain = plain;
	memcpy(noted->key, key, sizeof(key));
	noted->has_key = true;
	pthread_mutex_unlock(&hub->lock);
	buffer_fini(&before);
	return ERR_OK;
}

void enrol_hub_revocations(struct enrol_hub *hub, struct buffer *sealed)
{
	uint8_t data[REVOCATIONS_BYTES_MAX + 1], key[SEAL_KEY_BYTES];
	size_t size;

	pthread_mutex_lock(&hub->lock);
	size = hub->revocations.plain.size;
	if (size)
		memcpy(data, buffer_bytes(&hub->revocations.plain).data, size);
	memcpy(key, hub->revocations.key, sizeof(key));
	pthread_mutex_unlock(&hub->lock);
	/* On failure, the next hello sends them. */
	if (size && RAND_bytes(data + CLEAR_BYTES, NONCE_BYTES) == 1 &&
	    run_cipher(key, data, size, true))
		(void)buffer_append(sealed, bytes_of(data, size));
}

bool enrol_hub_has_new_revocations(struct enrol_hub *hub)
{
	bool is_new;

	pthread_mutex_lock(&hub->lock);
	is_new = hub->revocations.is_new;
	hub->revocations.is_new = false;
	pthread_mutex_unlock(&hub->lock);
	return is_new;
}

/* --- back into the list ----------------------------------------------------------------------- */

static bool take_removal(struct wire *wire, struct enrol_site *ret_site)
{
	uint64_t profile, added_s, expires_s, removed_s;
	struct bytes name, verifier;

	if (!wire_take_bytes(wire, ENROL_NAME_BYTES_MAX, &name) ||
	    !wire_take_fixed(wire, sizeof(ret_site->verifier), &verifier) ||
	    !wire_take_number(wire, 1, &profile) || !wire_take_number(wire, TIME_S_MAX, &added_s) ||
	    !wire_take_number(wire, TIME_S_MAX, &expires_s) ||
	    !wire_take_number(wire, TIME_S_MAX, &removed_s))
		return false;
	*ret_site = (struct enrol_site){.is_shared = profile,
					.added_s = (int64_t)added_s,
					.token_expires_s = (int64_t)added_s,
					.expires_s = (int64_t)expires_s};
	memcpy(ret_site->verifier, verifier.data, verifier.size);
	list_mark_removed(ret_site, (int64_t)removed_s);
	return take_text(name, ret_site->name, sizeof(ret_site->name));
}

/* A removal also voids the earlier tokens of its name.  A name that the list lacks gets an entry,
 * so that the site's certificate cannot bring it back. */
static bool is_missing(const struct site_list *list, const struct enrol_site *removal,
		       int64_t now_s)
{
	const struct enrol_site *listed = list_find(list, bytes_of_string(removal->name));

	if (!listed)
		return list->count < ENROL_SITES_MAX && !list_may_forget(removal, now_s);
	if (!memcmp(listed->verifier, removal->verifier, sizeof(removal->verifier)))
		return listed->state != SITE_REMOVED;
	return listed->added_s < removal->added_s;
}

static size_t count_missing(const struct site_list *list, struct bytes removals, int64_t now_s)
{
	struct wire wire = wire_of(removals);
	struct enrol_site removal;
	size_t count = 0;

	while (take_removal(&wire, &removal))
		count += is_missing(list, &removal, now_s);
	return count;
}

static bool remove_all(struct site_list *draft, struct bytes removals, int64_t now_s)
{
	struct wire wire = wire_of(removals);
	struct enrol_site removal, *listed;

	while (take_removal(&wire, &removal)) {
		if (!is_missing(draft, &removal, now_s))
			continue;
		listed = list_find(draft, bytes_of_string(removal.name));
		if (listed &&
		    !memcmp(listed->verifier, removal.verifier, sizeof(removal.verifier))) {
			list_mark_removed(listed, removal.removed_s);
			continue;
		}
		if (!listed && !(listed = list_insert(draft, removal.name)))
			return false;
		removal.cluster = listed->cluster;
		*listed = removal;
	}
	return true;
}

enum err enrol_hub_take_revocations(struct enrol_hub *hub, struct bytes sealed, int64_t now_s,
				    size_t *ret_removed, char problem[ENROL_PROBLEM_BYTES])
{
	uint8_t data[REVOCATIONS_BYTES_MAX + 1];
	struct hub_change change;
	struct bytes removals;
	enum err e;

	*ret_removed = 0;
	if (sealed.size <= HEAD_BYTES || sealed.size > REVOCATIONS_BYTES_MAX)
		return ERR_OK;
	memcpy(data, sealed.data, sealed.size);
	removals = bytes_of(data + HEAD_BYTES, sealed.size - HEAD_BYTES);
	pthread_mutex_lock(&hub->lock);
	if (hub->revocations.has_key && run_cipher(hub->revocations.key, data, sealed.size, false))
		*ret_removed = count_missing(&hub->list, removals, now_s);
	pthread_mutex_unlock(&hub->lock);
	if (!*ret_removed)
		return ERR_OK;
	pthread_mutex_lock(&hub->change);
	e = hub_change_begin(hub, &change, problem);
	if (!e && !remove_all(&change.draft, removals, now_s))
		e = problem_no_memory(problem);
	e = hub_change_end(&change, e, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}

/* --- at a site -------------------------------------------------------------------------------- */

enum err revocations_load(const char *data_dir, struct buffer *sealed,
			  char problem[ENROL_PROBLEM_BYTES])
{
	char folder[PATH_BYTES];
	bool found;

	return file_read(folder_of(data_dir, folder), REVOCATIONS_FILE, sealed, &found, problem);
}

/* The nonce differs each time, so equal time and size count as the same removals.  That spares the
 * disk a write at each connection. */
static bool is_newer(struct bytes sealed, struct bytes stored)
{
	int order;

	if (stored.size < HEAD_BYTES ||
	    memcmp(sealed.data + TIME_BYTES, stored.data + TIME_BYTES, KEY_ID_BYTES) != 0)
		return true;
	order = memcmp(sealed.data, stored.data, TIME_BYTES);
	return order > 0 || (!order && sealed.size > stored.size);
}

/* An unreadable file may have removals that a restored hub lacks, but none that is later than the
 * file itself. */
static bool is_later_than_file(struct bytes sealed, const char *folder)
{
	struct file_look file;
	uint64_t removed_s;

	file_look(folder, REVOCATIONS_FILE, &file);
	memcpy(&removed_s, sealed.data, TIME_BYTES);
	return file.inode && (int64_t)be64toh(removed_s) > file.modified.tv_sec;
}

enum err revocations_store(const char *data_dir, struct bytes sealed,
			   char problem[ENROL_PROBLEM_BYTES])
{
	struct buffer stored = BUFFER_INIT(REVOCATIONS_BYTES_MAX);
	char folder[PATH_BYTES];
	enum err e;

	if (sealed.size <= HEAD_BYTES || sealed.size > REVOCATIONS_BYTES_MAX)
		return ERR_OK;
	folder_of(data_dir, folder);
	e = revocations_load(data_dir, &stored, problem);
	if (e ? is_later_than_file(sealed, folder) : is_newer(sealed, buffer_bytes(&stored)))
		e = file_replace(folder, REVOCATIONS_FILE, sealed, problem);
	buffer_fini(&stored);
	return e;
}
