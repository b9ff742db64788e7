/* SPDX-License-Identifier: Apache-2.0 */
/* test_private_index.c - a SIGBUS makes the WAL index private, whatever the size of a memory page.
 *
 * SQLite and kedge are both told the size, and kedge's mmap() behaves as on such a kernel. */
#include "shim/store/db/conn.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/private_index.h"
#include "tests/unit/files/failing.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#define REGION_BYTES 32768
#define REGIONS 4

static long page_bytes;

WRAP(sysconf, long, (int name))
{
	return name == _SC_PAGESIZE && page_bytes ? page_bytes : real_sysconf(name);
}

WRAP(mmap, void *, (void *address, size_t size, int protection, int flags, int fd, off_t offset))
{
	if (page_bytes && offset % page_bytes) {
		errno = EINVAL;
		return MAP_FAILED;
	}
	if (page_bytes)
		size = roundup(size, (size_t)page_bytes);
	return real_mmap(address, size, protection, flags, fd, offset);
}

static int get_page_bytes(void)
{
	return (int)page_bytes;
}

static sqlite3 *open_database(long bytes)
{
	sqlite3_vfs *system = sqlite3_vfs_find(NULL);
	sqlite3 *db;

	failing_new_directory();
	page_bytes = MAX(bytes, real_sysconf(_SC_PAGESIZE));
	assert_int_equal(
		system->xSetSystemCall(system, "getpagesize", (sqlite3_syscall_ptr)get_page_bytes),
		SQLITE_OK);
	private_index_begin(".", "db", false);
	assert_int_equal(
		sqlite3_open_v2("db", &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, PAGES_VFS),
		SQLITE_OK);
	assert_int_equal(pages_reserve(db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db,
				      "PRAGMA page_size=2048; PRAGMA synchronous=OFF;"
				      "PRAGMA journal_mode=WAL; CREATE TABLE t(a)",
				      NULL, NULL, NULL),
			 SQLITE_OK);
	return db;
}

/* Returns the last byte of a region, which SQLite does not use for so short a WAL. */
static volatile char *map(sqlite3 *db, int region)
{
	volatile void *memory = NULL;
	sqlite3_file *file;

	assert_int_equal(sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, &file),
			 SQLITE_OK);
	assert_int_equal(file->pMethods->xShmMap(file, region, REGION_BYTES, 1, &memory),
			 SQLITE_OK);
	return (volatile char *)memory + REGION_BYTES - 1;
}

/* Calls the handler as the kernel would.  If it gives up, the signal ends the test.  It does so
 * at the second fault in a row with one address, which a new mapping could reuse. */
static void bus_error_at(volatile char *address)
{
	static uintptr_t count;
	siginfo_t info = {.si_signo = SIGBUS, .si_code = BUS_ADRERR};
	struct sigaction action;

	info.si_addr = (void *)((uintptr_t)address - count++);
	assert_false(sigaction(SIGBUS, NULL, &action));
	action.sa_sigaction(SIGBUS, &info, NULL);
}

/* The regions come into use one by one, and each causes a SIGBUS. */
static void make_private(long bytes)
{
	sqlite3 *db = open_database(bytes);
	int fd = open("db-shm", O_RDONLY | O_CLOEXEC);

	for (int region = 0; region < REGIONS; region++) {
		volatile char *last = map(db, region);

		bus_error_at(last);
		*last = 'p';
	}
	assert_true(private_index_is_on());
	for (int region = 0; region < REGIONS; region++) {
		char shared;

		assert_int_equal(*map(db, region), 'p');
		assert_int_equal(pread(fd, &shared, 1, (off_t)(region + 1) * REGION_BYTES - 1), 1);
		assert_int_equal(shared, 0);
	}
	assert_int_equal(sqlite3_exec(db, "SELECT * FROM t", NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	close(fd);
	private_index_end();
}

static void test_pages_that_are_smaller_than_a_region(void **state)
{
	(void)state;
	make_private(4096);
	make_private(16384);
}

/* The second round needs the first to have left no state. */
static void test_pages_of_two_regions(void **state)
{
	(void)state;
	make_private(65536);
	make_private(65536);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_pages_that_are_smaller_than_a_region),
		failing_test(test_pages_of_two_regions),
	};

	conn_configure_library();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
