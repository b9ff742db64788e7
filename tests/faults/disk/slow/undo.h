/* SPDX-License-Identifier: Apache-2.0 */
/* undo.h - what a disk has not synced yet, and forgets when the power goes.
 *
 * Before bytes of a file change, undo_note() keeps what was there.  undo_synced() lets go of it,
 * and undo_cut() puts it back, page by page as chance wants it: a page that was not synced may have
 * reached the disk or not.  Names (new files, renamed ones) count as synced.
 *
 * It is a part of slowdisk.c, in a file of its own.  Threads: any. */
#ifndef TESTS_FAULTS_DISK_SLOW_UNDO_H
#define TESTS_FAULTS_DISK_SLOW_UNDO_H

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PAGE_BYTES 4096
#define BUCKETS 4096

struct page {
	struct page *next; /* of the bucket */
	struct file *file;
	off_t number;
	size_t size; /* that was there; 0: none */
	char bytes[PAGE_BYTES];
};

struct file {
	struct file *next;
	dev_t device;
	ino_t inode;
	int fd;
	off_t size; /* when it was synced */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the rest */
static struct file *files;
static struct page *pages[BUCKETS];

static struct file *find_file(int fd, bool may_add)
{
	struct file *file;
	struct stat status;

	if (fstat(fd, &status))
		return NULL;
	for (file = files; file; file = file->next)
		if (file->device == status.st_dev && file->inode == status.st_ino)
			return file;
	file = may_add ? calloc(1, sizeof(*file)) : NULL;
	if (!file)
		return NULL;
	*file = (struct file){files, status.st_dev, status.st_ino, dup(fd), status.st_size};
	files = file;
	return file;
}

static struct page **bucket_of(const struct file *file, off_t number)
{
	return &pages[((size_t)number * 31 + file->inode) % BUCKETS];
}

static void note_page(struct file *file, off_t number)
{
	struct page **bucket = bucket_of(file, number), *page;
	ssize_t size;

	for (page = *bucket; page; page = page->next)
		if (page->file == file && page->number == number)
			return;
	page = calloc(1, sizeof(*page));
	if (!page)
		abort();
	size = pread(file->fd, page->bytes, PAGE_BYTES, number * PAGE_BYTES);
	page->size = size > 0 ? (size_t)size : 0;
	page->file = file;
	page->number = number;
	page->next = *bucket;
	*bucket = page;
}

/* length 0: up to the end of the file. */
static void undo_note(int fd, off_t offset, off_t length)
{
	struct stat status;
	struct file *file;
	off_t end;

	pthread_mutex_lock(&lock);
	file = find_file(fd, true);
	if (file && !fstat(fd, &status)) {
		end = length ? offset + length : status.st_size;
		for (off_t at = offset / PAGE_BYTES; at * PAGE_BYTES < end; at++)
			note_page(file, at);
	}
	pthread_mutex_unlock(&lock);
}

/* What had not been there at all is zeros, as far as the file reaches now. */
static void put_back(const struct page *page)
{
	off_t offset = page->number * PAGE_BYTES;
	struct stat status;
	size_t size = PAGE_BYTES;

	if (fstat(page->file->fd, &status))
		abort();
	if (status.st_size - offset < PAGE_BYTES)
		size = status.st_size > offset ? (size_t)(status.st_size - offset) : 0;
	if (size < page->size)
		size = page->size;
	if (pwrite(page->file->fd, page->bytes, size, offset) < 0)
		abort();
}

/* Lets go of the pages of one file, or of all; those of a cut come back, as chance wants it. */
static void drop_pages(const struct file *file, bool come_back)
{
	for (size_t i = 0; i < BUCKETS; i++) {
		struct page **at = &pages[i];

		while (*at) {
			struct page *page = *at;

			if (file && page->file != file) {
				at = &page->next;
				continue;
			}
			if (come_back && random() % 2)
				put_back(page);
			*at = page->next;
			free(page);
		}
	}
}

static void undo_synced(int fd)
{
	struct stat status;
	struct file **at, *file;

	pthread_mutex_lock(&lock);
	file = find_file(fd, false);
	if (file && !fstat(fd, &status)) {
		drop_pages(file, false);
		for (at = &files; *at != file;)
			at = &(*at)->next;
		*at = file->next;
		close(file->fd);
		free(file);
	}
	pthread_mutex_unlock(&lock);
}

/* A file that has grown keeps its length, with zeros where nothing came, or has its old one. */
static void undo_cut(void)
{
	pthread_mutex_lock(&lock);
	srandom((unsigned)getpid());
	drop_pages(NULL, true);
	for (struct file *file = files; file; file = file->next)
		if (random() % 2 && ftruncate(file->fd, file->size))
			abort();
	pthread_mutex_unlock(&lock);
}

#endif
