/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/etcd_image.h"

#include "shim/snapshot/etcd_small.h"
#include "shim/store/files/backup.h"
#include "shim/store/internal.h"
#include "shim/store/read/walk.h"

#include <stdlib.h>

/* The state of one pass over the rows.  The first pass counts pages, and the second writes them. */
struct rows {
	struct bolt_pages pages;
	struct bolt_tree keys;
	struct bolt_tree extras;
	int64_t next;	/* the next row to read */
	int64_t newest; /* the newest revision in etcd's bucket */
	uint64_t root;	/* the root of the top-level tree, set at the end */
};

struct etcd_image {
	struct store_reader *reader;
	struct pin pin;
	bool is_pinned;
	int64_t head;
	int64_t compacted;
	uint64_t roots[ETCD_BUCKET_COUNT];
	struct extra_numbers numbers;
	struct spool small;
	struct rows rows;
	struct buffer out;
	uint64_t root; /* `root` and `end` are the results of the first pass */
	uint64_t end;
	enum { IMAGE_BEGINS, IMAGE_SMALL, IMAGE_ROWS, IMAGE_ENDED } state;
};

/* --- rows ------------------------------------------------------------------------------------- */

struct presence {
	bool in_keys; /* in etcd's bucket */
	bool in_extras;
};

/* Selects the buckets for a row.  The image has all rows above the compaction.  Of the others, it
 * has only those that a sweep keeps (index.h), so that no row disappears between the two passes. */
static struct presence presence_of(struct etcd_image *image, const struct row *row)
{
	struct store *store = image->reader->store;
	bool is_above = row_main(row->rev) > image->compacted;
	bool is_kept = is_above, has_visible;
	struct index_pair pair;
	struct presence place;

	place.in_keys = is_above;
	if (!is_above) {
		pthread_rwlock_rdlock(&store->index_lock);
		pair = index_pair(store->index, row->key, image->compacted);
		pthread_rwlock_unlock(&store->index_lock);
		has_visible = pair.visible.row && (!pair.visible.tombstone ||
						   row_main(pair.visible.row) == image->compacted);
		place.in_keys = has_visible && row->rev == pair.visible.row;
		is_kept = place.in_keys ||
			  (row->rev == pair.newest.row && (has_visible || row->meta.size));
	}
	place.in_keys = place.in_keys && !(row->flags & ROW_INVISIBLE);
	place.in_extras =
		is_kept && (!place.in_keys || row->meta.size || row->flags & ~ROW_TOMBSTONE);
	return place;
}

static enum err add_extra(struct rows *rows, const struct row *row, const struct etcd_row *etcd,
			  bool in_keys)
{
	struct bytes pieces[EXTRA_PIECES];
	uint8_t text[EXTRA_TEXT_BYTES];

	/* A compaction in etcd removes tombstones, so kedge's bucket keeps a copy for sync. */
	extra_row_write(row, etcd, !in_keys || row->flags & ROW_TOMBSTONE, text, pieces);
	return bolt_tree_add(&rows->extras, bytes_of(etcd->key, ETCD_ROW_KEY_BYTES), pieces,
			     EXTRA_PIECES);
}

static enum err on_row(void *context, struct conn *conn, sqlite3_stmt *stmt, const struct row *row)
{
	struct etcd_image *image = context;
	struct rows *rows = &image->rows;
	struct presence place = presence_of(image, row);
	struct etcd_row etcd;
	struct row full = *row;
	enum err e = ERR_OK;

	if (!place.in_keys && !place.in_extras)
		return ERR_OK;
	if (rows->pages.out)
		e = conn_row_read(conn, stmt, true, &full);
	if (e)
		return e;
	etcd_row_of(&etcd, &full);
	if (place.in_keys) {
		rows->newest = row_main(row->rev);
		e = bolt_tree_add(&rows->keys, bytes_of(etcd.key, etcd.key_bytes), etcd.pieces,
				  ETCD_ROW_PIECES);
	}
	return e || !place.in_extras ? e : add_extra(rows, &full, &etcd, place.in_keys);
}

/* etcd takes its revision from its newest row.  If the newest revisions are merges that no client
 * sees, this adds an empty row at the head, as `etcdutl snapshot restore --bump-revision` does. */
static enum err add_head(struct etcd_image *image)
{
	struct rows *rows = &image->rows;
	uint8_t key[ETCD_ROW_KEY_BYTES + 1];

	if (rows->newest >= image->head || image->compacted >= image->head || image->head <= 1)
		return ERR_OK;
	etcd_row_key(key, ROW_OF(image->head, 0), false);
	return bolt_tree_add(&rows->keys, bytes_of(key, ETCD_ROW_KEY_BYTES), NULL, 0);
}

static void rows_begin(struct etcd_image *image, uint64_t first_page, struct buffer *out)
{
	struct rows *rows = &image->rows;

	bolt_tree_fini(&rows->keys);
	bolt_tree_fini(&rows->extras);
	rows->pages = (struct bolt_pages){.next = first_page, .out = out};
	bolt_tree_init(&rows->keys, &rows->pages);
	bolt_tree_init(&rows->extras, &rows->pages);
	rows->next = rows->newest = 0;
}

static enum err rows_end(struct etcd_image *image)
{
	uint8_t numbers[EXTRA_NUMBERS_BYTES];
	struct bytes value = bytes_of(numbers, sizeof(numbers));
	struct rows *rows = &image->rows;
	enum err e = add_head(image);

	image->numbers.head = image->head;
	image->numbers.sums[SUM_KEYS] = rows->keys.sum;
	image->numbers.sums[SUM_ROWS] = rows->extras.sum;
	extra_numbers_write(&image->numbers, numbers);
	if (!e)
		e = bolt_tree_add(&rows->extras, BYTES_LITERAL(EXTRA_NUMBERS), &value, 1);
	if (!e)
		e = bolt_tree_end(&rows->keys, &image->roots[ETCD_BUCKET_KEY]);
	if (!e)
		e = bolt_tree_end(&rows->extras, &image->roots[ETCD_BUCKET_EXTRA]);
	return e ? e : etcd_roots_write(&rows->pages, image->roots, &rows->root);
}

static enum err rows_step(struct etcd_image *image, bool *ret_ended)
{
	int64_t last = ROW_OF(image->head, REV_SUB_MAX);
	struct rows *rows = &image->rows;

	*ret_ended = rows->next > last;
	if (*ret_ended)
		return rows_end(image);
	return walk_slice(&image->reader->conn, &rows->next, last, on_row, image);
}

/* --- opening ---------------------------------------------------------------------------------- */

/* Pins the rows as HashKV does: all above the compaction, and the older ones that are still
 * live. */
static enum err hold_rows(struct etcd_image *image)
{
	struct store *store = image->reader->store;
	enum err e = pins_hold(&store->pins, &image->pin, store_compacted(store), INT64_MAX);

	image->is_pinned = !e;
	image->compacted = store_compacted(store);
	return e;
}

/* Uses one read transaction, so that the leases and the state records match the head. */
static enum err copy_small(struct etcd_image *image, struct bolt_pages *pages)
{
	struct conn *conn = &image->reader->conn;
	struct schema_numbers numbers;
	struct etcd_small small = {
		.source = conn,
		.numbers = &numbers,
		.compacted = image->compacted,
		.pages = pages,
		.spool = &image->small,
	};
	struct wait_mark wait = {0};
	enum err end, e = conn_do(conn, STMT_READ_BEGIN);

	if (e)
		return e;
	e = backup_moment(conn, store_settled(image->reader->store), &numbers, &image->head);
	small.head = image->head;
	if (!e)
		e = wait_mark_read(conn, &wait);
	if (wait.causes)
		e = ERR_TIMEOUT; /* clients retry after this error */
	if (!e)
		e = etcd_small_write(&small, image->roots, image->numbers.sums);
	end = conn_do(conn, STMT_COMMIT);
	return e ? e : end;
}

static enum err prepare(struct etcd_image *image)
{
	struct bolt_pages pages = {.next = BOLT_BEGINNING_PAGES, .out = &image->small.memory};
	bool is_ended = false;
	enum err e = store_settle(image->reader->store);

	if (!e)
		e = hold_rows(image);
	if (!e)
		e = copy_small(image, &pages);
	if (e)
		return e;
	rows_begin(image, pages.next, NULL);
	while (!e && !is_ended)
		e = rows_step(image, &is_ended);
	image->root = image->rows.root;
	image->end = image->rows.pages.next;
	rows_begin(image, pages.next, &image->out);
	return e;
}

enum err etcd_image_open(struct store *store, const char *spool_dir, struct etcd_image **ret_image)
{
	struct etcd_image *image = calloc(1, sizeof(*image));
	enum err e;

	if (!image)
		return fault(ERR_NOMEM, "a snapshot");
	spool_init(&image->small, spool_dir, ETCD_IMAGE_SMALL_BYTES);
	image->out = BUFFER_INIT(SIZE_MAX / 2);
	e = store_reader_new(store, &image->reader);
	if (!e)
		e = prepare(image);
	if (e)
		etcd_image_close(image);
	else
		*ret_image = image;
	return e;
}

void etcd_image_close(struct etcd_image *image)
{
	if (!image)
		return;
	if (image->is_pinned)
		pins_release(&image->reader->store->pins, &image->pin);
	bolt_tree_fini(&image->rows.keys);
	bolt_tree_fini(&image->rows.extras);
	buffer_fini(&image->out);
	spool_fini(&image->small);
	store_reader_free(image->reader);
	free(image);
}

int64_t etcd_image_bytes(const struct etcd_image *image)
{
	return (int64_t)image->end * BOLT_PAGE_BYTES;
}

/* --- output ----------------------------------------------------------------------------------- */

static enum err begin(struct etcd_image *image)
{
	if (!buffer_reserve(&image->out, BOLT_BEGINNING_BYTES))
		return fault(ERR_NOMEM, "a piece of a snapshot");
	bolt_beginning(buffer_end(&image->out), image->root, image->end);
	image->out.size += BOLT_BEGINNING_BYTES;
	image->state = IMAGE_SMALL;
	return ERR_OK;
}

static enum err add_rows(struct etcd_image *image)
{
	bool is_ended = false;
	enum err e = rows_step(image, &is_ended);

	if (e || !is_ended)
		return e;
	image->state = IMAGE_ENDED;
	if (image->rows.pages.next == image->end && image->rows.root == image->root)
		return ERR_OK;
	return fault(ERR_DAMAGED, "the rows changed while the snapshot was being created");
}

enum err etcd_image_next(struct etcd_image *image, struct bytes *ret_piece)
{
	enum err e = ERR_OK;

	image->out.size = 0;
	if (image->state == IMAGE_BEGINS)
		e = begin(image);
	while (!e && image->out.size < ETCD_IMAGE_PIECE_BYTES && image->state != IMAGE_ENDED) {
		size_t before = image->out.size;

		if (image->state == IMAGE_ROWS) {
			e = add_rows(image);
			continue;
		}
		e = spool_read(&image->small, ETCD_IMAGE_PIECE_BYTES, &image->out);
		if (image->out.size == before)
			image->state = IMAGE_ROWS;
	}
	*ret_piece = e ? bytes_of(NULL, 0) : buffer_bytes(&image->out);
	return e;
}
