/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/address_book.h"

#include "shim/base/crc32c.h"
#include "shim/base/slice.h"
#include "sync/enrol/file.h"
#include "sync/enrol/identity.h"
#include "sync/enrol/text.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#define WORKED_MAX 4 /* both members of a pair, before and after a move */
#define FILE_BYTES_MAX (3 * ADDRESS_LIST_TEXT_BYTES)
#define OWNER_LINE "identity: %08x\n"

static_assert(2 * ENROL_ADDRESSES_MAX + WORKED_MAX <= LINK_HUBS_MAX, "a book has room for all");

struct address_sources {
	uint32_t owner;
	bool is_pinned;
	struct address_list own, advertised;
	struct address_list worked; /* the most recent first */
};

/* The checksum reveals a `kedge join` of release 0.5.0, which leaves the file in place. */
static void sources_init(struct address_sources *sources, const struct enrol_identity *identity)
{
	*sources = (struct address_sources){
		.owner = crc32c(0, bytes_of(identity->cluster.bytes, SITE_BYTES))};
	for (size_t i = 0; i < identity->hub_count; i++) {
		address_list_add(&sources->own, identity->hubs[i]);
		sources->owner = crc32c(sources->owner, bytes_of_string(identity->hubs[i]));
	}
}

static void parse(struct address_sources *sources, struct bytes text)
{
	char owner[32];
	struct bytes line;

	snprintf(owner, sizeof(owner), OWNER_LINE, sources->owner);
	if (!slice_skip(&text, owner))
		return;
	while (line_next(&text, &line)) {
		if (slice_skip(&line, "advertised:"))
			address_list_parse(&sources->advertised, line, ENROL_ADDRESSES_MAX);
		else if (slice_skip(&line, "worked:"))
			address_list_parse(&sources->worked, line, WORKED_MAX);
		else if (slice_is(line, "pinned: true"))
			sources->is_pinned = true;
	}
}

static struct bytes print(const struct address_sources *sources, char text[FILE_BYTES_MAX])
{
	char advertised[ADDRESS_LIST_TEXT_BYTES], worked[ADDRESS_LIST_TEXT_BYTES];

	snprintf(text, FILE_BYTES_MAX, OWNER_LINE "pinned: %s\nadvertised: %s\nworked: %s\n",
		 sources->owner, sources->is_pinned ? "true" : "false",
		 address_list_print(&sources->advertised, advertised),
		 address_list_print(&sources->worked, worked));
	return bytes_of_string(text);
}

static void load(const char *sync_dir, const struct enrol_identity *identity,
		 struct address_sources *ret_sources)
{
	struct buffer text = BUFFER_INIT(FILE_BYTES_MAX);
	char ignored[ENROL_PROBLEM_BYTES];
	bool found;

	sources_init(ret_sources, identity);
	if (!file_read(sync_dir, ADDRESS_BOOK_FILE, &text, &found, ignored))
		parse(ret_sources, buffer_bytes(&text));
	buffer_fini(&text);
}

/* The site's own addresses keep their order of preference for as long as one of them works. */
static void arrange(const struct address_sources *sources, struct address_book *book)
{
	*book = (struct address_book){.owner = sources->owner};
	if (sources->worked.count && !address_list_has(&sources->own, sources->worked.at[0]))
		address_list_add(&book->all, sources->worked.at[0]);
	else
		book->all = sources->own;
	book->preferred_count = book->all.count;
	address_list_add_all(&book->all, &sources->worked);
	address_list_add_all(&book->all, &sources->own);
	address_list_add_all(&book->all, &sources->advertised);
}

void address_book_load(const char *data_dir, const struct enrol_identity *identity,
		       struct address_book *ret_book)
{
	struct address_sources sources;
	char sync_dir[PATH_BYTES];

	load(folder_of(data_dir, sync_dir), identity, &sources);
	arrange(&sources, ret_book);
}

static enum err update(struct address_sources *sources, const char *sync_dir, const char *working,
		       const struct address_list *advertised, char problem[ENROL_PROBLEM_BYTES])
{
	char before[FILE_BYTES_MAX], after[FILE_BYTES_MAX];
	struct address_list worked = {.count = 0};

	print(sources, before);
	sources->is_pinned &= !address_list_has_all(advertised, &sources->own);
	if (advertised->count && !sources->is_pinned)
		sources->advertised = *advertised;
	if (!sources->advertised.count)
		return ERR_OK;
	address_list_add(&worked, working);
	address_list_add_all(&worked, &sources->worked);
	worked.count = MIN(worked.count, WORKED_MAX);
	sources->worked = worked;
	if (slice_is(print(sources, after), before))
		return ERR_OK;
	return file_replace(sync_dir, ADDRESS_BOOK_FILE, bytes_of_string(after), problem);
}

enum err address_book_learn(struct address_book *book, const char *data_dir, const char *working,
			    const struct address_list *advertised,
			    char problem[ENROL_PROBLEM_BYTES])
{
	struct identity_file identity = {0};
	struct address_sources sources;
	char sync_dir[PATH_BYTES];
	enum err e;
	int lock;

	if (!advertised->count && book->all.count == book->preferred_count)
		return ERR_OK;
	e = folder_lock(folder_of(data_dir, sync_dir), &lock, problem);
	if (e)
		return e;
	e = identity_load(sync_dir, &identity, problem);
	load(sync_dir, &identity.about, &sources);
	/* After `kedge join`, the server stays connected to the previous hub until it restarts. */
	if (!e && sources.owner == book->owner) {
		e = update(&sources, sync_dir, working, advertised, problem);
		if (!e)
			arrange(&sources, book);
	}
	identity_fini(&identity);
	folder_unlock(lock);
	return e;
}

enum err address_book_reset(const char *sync_dir, const struct enrol_identity *identity,
			    bool is_pinned, char problem[ENROL_PROBLEM_BYTES])
{
	struct address_sources sources;
	char text[FILE_BYTES_MAX];

	if (!is_pinned)
		return file_remove(sync_dir, ADDRESS_BOOK_FILE, problem);
	sources_init(&sources, identity);
	sources.is_pinned = true;
	return file_replace(sync_dir, ADDRESS_BOOK_FILE, print(&sources, text), problem);
}
