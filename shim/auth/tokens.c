/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/auth/tokens.h"

#include "shim/auth/jwt.h"
#include "shim/auth/password.h"
#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/table.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define LETTERS 16
#define TTL_DEFAULT_NS (300 * NS_PER_SECOND)

struct tokens {
	struct jwt *jwt; /* NULL: simple ones */
	int64_t ttl_ns;
	struct table table;
	struct list shown; /* the longest ago first, roughly the order of their ends */
};

struct entry {
	struct table_node node;
	struct list shown;
	int64_t ends_ns;
	int64_t told_ns;	  /* when the other member of a pair was last told; 0: never */
	struct simple_token told; /* points behind this struct */
};

/* --- life ------------------------------------------------------------------------------------- */

enum err tokens_new(int64_t ttl_ns, struct jwt *jwt, struct tokens **ret_tokens)
{
	struct tokens *tokens = calloc(1, sizeof(*tokens));

	if (!tokens || !table_init(&tokens->table)) {
		free(tokens);
		jwt_free(jwt);
		return fault(ERR_NOMEM, "the tokens of users");
	}
	list_init(&tokens->shown);
	tokens->jwt = jwt;
	tokens->ttl_ns = ttl_ns > 0 ? ttl_ns : TTL_DEFAULT_NS;
	*ret_tokens = tokens;
	return ERR_OK;
}

static void forget(struct tokens *tokens, struct entry *entry)
{
	table_remove(&tokens->table, &entry->node);
	list_remove(&entry->shown);
	free(entry);
}

static struct entry *oldest(const struct tokens *tokens)
{
	return container_of(tokens->shown.next, struct entry, shown);
}

void tokens_free(struct tokens *tokens)
{
	if (!tokens)
		return;
	while (!list_is_empty(&tokens->shown))
		forget(tokens, oldest(tokens));
	table_fini(&tokens->table);
	jwt_free(tokens->jwt);
	free(tokens);
}

/* --- simple ones ------------------------------------------------------------------------------ */

static void forget_ended(struct tokens *tokens, int64_t now_ns)
{
	while (!list_is_empty(&tokens->shown) &&
	       (oldest(tokens)->ends_ns < now_ns || tokens->table.count > TOKENS_MAX))
		forget(tokens, oldest(tokens));
}

/* They are random from the first letter on. */
static uint64_t hash_of(const char *token)
{
	uint64_t hash = 0;

	while (*token)
		hash = hash * 53 + (unsigned char)*token++;
	return hash ^ hash >> 32;
}

static struct entry *find(const struct tokens *tokens, const char *token)
{
	uint64_t hash = hash_of(token);

	for (struct table_node *node = table_bucket(&tokens->table, hash); node;
	     node = node->next) {
		struct entry *entry = container_of(node, struct entry, node);

		if (node->hash == hash && !strcmp(entry->told.token, token))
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

static void renew(struct tokens *tokens, struct entry *entry, int64_t ends_ns)
{
	if (ends_ns > entry->ends_ns)
		entry->ends_ns = ends_ns;
	list_remove(&entry->shown);
	list_append(&tokens->shown, &entry->shown);
}

static enum err add(struct tokens *tokens, const struct simple_token *told, int64_t lasts_ns)
{
	size_t size = strlen(told->token) + strlen(told->name) + strlen(told->hash) + 3;
	int64_t now_ns = clock_now_ns(&clock_system);
	struct entry *entry = find(tokens, told->token);
	char *text;

	if (entry) {
		renew(tokens, entry, now_ns + lasts_ns);
		return ERR_OK;
	}
	entry = malloc(sizeof(*entry) + size);
	if (!entry)
		return fault(ERR_NOMEM, "a token");
	text = (char *)(entry + 1);
	entry->ends_ns = now_ns + lasts_ns;
	entry->told_ns = 0;
	entry->told.token = put_text(&text, told->token);
	entry->told.name = put_text(&text, told->name);
	entry->told.hash = put_text(&text, told->hash);
	entry->told.since = told->since;
	table_add(&tokens->table, &entry->node, hash_of(told->token));
	list_append(&tokens->shown, &entry->shown);
	forget_ended(tokens, now_ns);
	return ERR_OK;
}

static int64_t share_interval_ns(const struct tokens *tokens)
{
	return tokens->ttl_ns / 4 < TOKEN_SHARE_NS ? tokens->ttl_ns / 4 : TOKEN_SHARE_NS;
}

enum err tokens_learn(struct tokens *tokens, const struct simple_token *told)
{
	return tokens->jwt ? ERR_OK : add(tokens, told, tokens->ttl_ns + share_interval_ns(tokens));
}

bool tokens_tell_if_due(struct tokens *tokens, const char *token, struct simple_token *ret_told)
{
	struct entry *entry = tokens->jwt ? NULL : find(tokens, token);
	int64_t now_ns = clock_now_ns(&clock_system);

	if (!entry || (entry->told_ns && now_ns - entry->told_ns < share_interval_ns(tokens)))
		return false;
	entry->told_ns = now_ns;
	*ret_told = entry->told;
	return true;
}

bool tokens_tell(struct tokens *tokens, const char *token, struct simple_token *ret_told)
{
	const struct entry *entry = tokens->jwt ? NULL : find(tokens, token);

	if (entry)
		*ret_told = entry->told;
	return entry;
}

/* As Go's rand.Int: a byte that would favour some letters is thrown away. */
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

/* What it was given for still holds. */
static bool is_good(const struct entry *entry, const struct users *users)
{
	const Authpb__User *user = users_find(users, entry->told.name);
	char hash[PASSWORD_HASH_BYTES];

	return user && entry->told.since == users->record->since &&
	       !strcmp(hash_text(user, hash), entry->told.hash);
}

static enum err find_simple(struct tokens *tokens, const struct users *users, const char *token,
			    struct arena *arena, struct asker *ret_asker)
{
	int64_t now_ns = clock_now_ns(&clock_system);
	struct entry *entry;
	const char *name;

	forget_ended(tokens, now_ns);
	entry = find(tokens, token);
	if (!entry || entry->ends_ns < now_ns || !is_good(entry, users))
		return ERR_AUTH_BAD_TOKEN;
	renew(tokens, entry, now_ns + tokens->ttl_ns);
	name = arena_text(arena, bytes_of_string(entry->told.name));
	if (!name)
		return fault(ERR_NOMEM, "a user's name");
	*ret_asker = (struct asker){name, users->record->revision};
	return ERR_OK;
}

/* --- of either kind --------------------------------------------------------------------------- */

enum err tokens_give(struct tokens *tokens, const struct users *users, const char *name,
		     uint64_t number, struct arena *arena, const char **ret_token)
{
	char *token;
	enum err e;

	if (tokens->jwt)
		return jwt_sign(tokens->jwt, &(struct asker){name, users->record->revision}, arena,
				ret_token);
	token = arena_alloc(arena, TOKEN_BYTES);
	e = token ? give_simple(tokens, users, name, number, token) : ERR_NOMEM;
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
