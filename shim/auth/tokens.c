/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/tokens.h"

#include "shim/auth/jwt.h"
#include "shim/auth/password.h"
#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/table.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define LETTERS 16
#define TTL_DEFAULT_NS (300 * NS_PER_SECOND)

static_assert(TOKEN_BYTES >= LETTERS + sizeof(".18446744073709551615"), "a token is not truncated");

struct tokens {
	struct jwt *jwt; /* NULL: the tokens are simple */
	int64_t ttl_ns;
	struct table table;
	struct list by_use; /* least recently used first, which is roughly the order of expiry */
};

struct token_entry {
	struct table_node node;
	struct list by_use;
	int64_t expires_ns;
	int64_t shared_ns;	    /* when it was last sent to the other member; 0: never */
	struct simple_token shared; /* the strings are allocated after this struct */
};

/* --- creation and destruction ----------------------------------------------------------------- */

enum err tokens_new(int64_t ttl_ns, struct jwt *jwt, struct tokens **ret_tokens)
{
	struct tokens *tokens = calloc(1, sizeof(*tokens));

	if (!tokens || !table_init(&tokens->table)) {
		free(tokens);
		jwt_free(jwt);
		return fault(ERR_NOMEM, "the tokens of users");
	}
	list_init(&tokens->by_use);
	tokens->jwt = jwt;
	tokens->ttl_ns = ttl_ns > 0 ? ttl_ns : TTL_DEFAULT_NS;
	*ret_tokens = tokens;
	return ERR_OK;
}

static void forget(struct tokens *tokens, struct token_entry *entry)
{
	table_remove(&tokens->table, &entry->node);
	list_remove(&entry->by_use);
	free(entry);
}

static struct token_entry *oldest(const struct tokens *tokens)
{
	return container_of(tokens->by_use.next, struct token_entry, by_use);
}

void tokens_free(struct tokens *tokens)
{
	if (!tokens)
		return;
	while (!list_is_empty(&tokens->by_use))
		forget(tokens, oldest(tokens));
	table_fini(&tokens->table);
	jwt_free(tokens->jwt);
	free(tokens);
}

/* --- simple tokens ---------------------------------------------------------------------------- */

static void forget_expired(struct tokens *tokens, int64_t now_ns)
{
	while (!list_is_empty(&tokens->by_use) &&
	       (oldest(tokens)->expires_ns < now_ns || tokens->table.count > TOKENS_MAX))
		forget(tokens, oldest(tokens));
	assert(tokens->table.count <= TOKENS_MAX);
	assert(list_is_empty(&tokens->by_use) == !tokens->table.count);
}

/* A simple hash is enough, because the tokens are random. */
static uint64_t hash_of(const char *token)
{
	uint64_t hash = 0;

	while (*token)
		hash = hash * 53 + (unsigned char)*token++;
	return hash ^ hash >> 32;
}

static struct token_entry *find(const struct tokens *tokens, const char *token)
{
	uint64_t hash = hash_of(token);

	for (struct table_node *node = table_bucket(&tokens->table, hash); node;
	     node = node->next) {
		struct token_entry *entry = container_of(node, struct token_entry, node);

		if (node->hash == hash && !strcmp(entry->shared.token, token))
			return entry;
	}
	return NULL;
}

static const char *put_text(char **at, const char *text)
{
	size_t size = strlen(text) + 1;
	char *copy = *at;

	memcpy(copy, text, size);
	*at += size;
	return copy;
}

static void renew(struct tokens *tokens, struct token_entry *entry, int64_t expires_ns)
{
	if (expires_ns > entry->expires_ns)
		entry->expires_ns = expires_ns;
	list_remove(&entry->by_use);
	list_append(&tokens->by_use, &entry->by_use);
}

static enum err add(struct tokens *tokens, const struct simple_token *shared, int64_t lasts_ns)
{
	size_t size = strlen(shared->token) + strlen(shared->name) + strlen(shared->hash) + 3;
	int64_t now_ns = clock_now_ns(&clock_system);
	struct token_entry *entry = find(tokens, shared->token);
	char *text;

	assert(!tokens->jwt);
	if (entry) {
		renew(tokens, entry, now_ns + lasts_ns);
		return ERR_OK;
	}
	entry = malloc(sizeof(*entry) + size);
	if (!entry)
		return fault(ERR_NOMEM, "a token");
	text = (char *)(entry + 1);
	entry->expires_ns = now_ns + lasts_ns;
	entry->shared_ns = 0;
	entry->shared.token = put_text(&text, shared->token);
	entry->shared.name = put_text(&text, shared->name);
	entry->shared.hash = put_text(&text, shared->hash);
	entry->shared.since = shared->since;
	table_add(&tokens->table, &entry->node, hash_of(shared->token));
	list_append(&tokens->by_use, &entry->by_use);
	forget_expired(tokens, now_ns);
	return ERR_OK;
}

static int64_t share_interval_ns(const struct tokens *tokens)
{
	return tokens->ttl_ns / 4 < TOKEN_SHARE_NS ? tokens->ttl_ns / 4 : TOKEN_SHARE_NS;
}

enum err tokens_import(struct tokens *tokens, const struct simple_token *shared)
{
	return tokens->jwt ? ERR_OK
			   : add(tokens, shared, tokens->ttl_ns + share_interval_ns(tokens));
}

bool tokens_export_if_due(struct tokens *tokens, const char *token, struct simple_token *ret_shared)
{
	struct token_entry *entry = tokens->jwt ? NULL : find(tokens, token);
	int64_t now_ns = clock_now_ns(&clock_system);

	if (!entry || (entry->shared_ns && now_ns - entry->shared_ns < share_interval_ns(tokens)))
		return false;
	entry->shared_ns = now_ns;
	*ret_shared = entry->shared;
	return true;
}

bool tokens_export(struct tokens *tokens, const char *token, struct simple_token *ret_shared)
{
	const struct token_entry *entry = tokens->jwt ? NULL : find(tokens, token);

	if (entry)
		*ret_shared = entry->shared;
	return entry;
}

/* Discards bytes that would make some letters more likely, as Go's rand.Int does. */
static enum err random_letters(char *to)
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
	const unsigned count = sizeof(letters) - 1;

	for (int i = 0; i < LETTERS;) {
		uint8_t byte;

		if (getrandom(&byte, 1, 0) != 1)
			return fault(ERR_STORAGE, "cannot generate random numbers: %s",
				     strerror(errno));
		if (byte < 256 / count * count)
			to[i++] = letters[byte % count];
	}
	to[LETTERS] = 0;
	return ERR_OK;
}

static const char *hash_text(const Authpb__User *user, char room[PASSWORD_HASH_BYTES])
{
	size_t size = user->password.len;

	if (size >= PASSWORD_HASH_BYTES)
		size = 0;
	if (size)
		memcpy(room, user->password.data, size);
	room[size] = 0;
	return room;
}

static enum err give_simple(struct tokens *tokens, const struct users *users, const char *name,
			    uint64_t number, char *token)
{
	const Authpb__User *user = users_find(users, name);
	char hash[PASSWORD_HASH_BYTES];
	enum err e = user ? random_letters(token) : ERR_AUTH_FAILED;

	if (e)
		return e;
	snprintf(token + LETTERS, TOKEN_BYTES - LETTERS, ".%" PRIu64, number);
	return add(tokens,
		   &(struct simple_token){.token = token,
					  .name = name,
					  .hash = hash_text(user, hash),
					  .since = users->record->since},
		   tokens->ttl_ns);
}

/* Whether the user still has the same password, and authentication has stayed enabled. */
static bool is_valid(const struct token_entry *entry, const struct users *users)
{
	const Authpb__User *user = users_find(users, entry->shared.name);
	char hash[PASSWORD_HASH_BYTES];

	return user && entry->shared.since == users->record->since &&
	       !strcmp(hash_text(user, hash), entry->shared.hash);
}

static enum err find_simple(struct tokens *tokens, const struct users *users, const char *token,
			    struct arena *arena, struct asker *ret_asker)
{
	int64_t now_ns = clock_now_ns(&clock_system);
	struct token_entry *entry;
	const char *name;

	forget_expired(tokens, now_ns);
	entry = find(tokens, token);
	if (!entry || entry->expires_ns < now_ns || !is_valid(entry, users))
		return ERR_AUTH_BAD_TOKEN;
	renew(tokens, entry, now_ns + tokens->ttl_ns);
	name = arena_text(arena, bytes_of_string(entry->shared.name));
	if (!name)
		return fault(ERR_NOMEM, "a user's name");
	*ret_asker = (struct asker){name, users->record->revision};
	return ERR_OK;
}

/* --- both kinds of tokens --------------------------------------------------------------------- */

enum err tokens_issue(struct tokens *tokens, const struct users *users,
		      const struct token_request *request, struct arena *arena,
		      const char **ret_token)
{
	char *token;
	enum err e;

	if (tokens->jwt)
		return jwt_sign(tokens->jwt,
				&(struct asker){request->name, users->record->revision}, arena,
				ret_token);
	token = arena_alloc(arena, TOKEN_BYTES);
	e = token ? give_simple(tokens, users, request->name, request->number, token) : ERR_NOMEM;
	if (!e)
		*ret_token = token;
	return e;
}

enum err tokens_find(struct tokens *tokens, const struct users *users, const char *token,
		     struct arena *arena, struct asker *ret_asker)
{
	return tokens->jwt ? jwt_read(tokens->jwt, token, arena, ret_asker)
			   : find_simple(tokens, users, token, arena, ret_asker);
}
