/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/file_format.h"

#include "shim/base/encoding.h"
#include "shim/snapshot/bolt.h"
#include "shim/snapshot/bolt_format.h"
#include "shim/store/db/schema.h"

#include <ctype.h>
#include <strings.h>

/* https://www.sqlite.org/fileformat2.html, section 1.3. */
#define SQLITE_READ_VERSION_AT 19
#define SQLITE_APPLICATION_AT 68

#define MAGIC(text) text, sizeof(text) - 1
#define UNPACK_WITH(format, command)                                                               \
	"is compressed with " format ", and kedge reads only gzip, zip and zstd: decompress it"    \
	" with `" command "` first"
#define DOWNLOAD_AGAIN                                                                             \
	", not a snapshot. A failed download often saves the server's error message: read the"     \
	" file, then download the snapshot again"
#define DECRYPT_WITH(command) "is encrypted: decrypt it with `" command "` first"

static const struct signature {
	enum file_format format;
	size_t offset;
	const char *magic;
	size_t magic_bytes;
	const char *complaint;
} signatures[] = {
	{FILE_SQLITE, 0, MAGIC("SQLite format 3\0"), NULL},
	{FILE_GZIP, 0, MAGIC("\x1f\x8b"), NULL},
	{FILE_ZIP, 0, MAGIC("PK\3\4"), NULL},
	{FILE_ZIP, 0, MAGIC("PK\5\6"), NULL}, /* without entries */
	{FILE_ZSTD, 0, MAGIC("\x28\xb5\x2f\xfd"), NULL},
	{FILE_ZSTD, 0, MAGIC("\x50\x2a\x4d\x18"), NULL}, /* pzstd starts with a skippable frame */
	{FILE_UNSUPPORTED, 257, MAGIC("ustar"),
	 "is a tar archive: extract the snapshot or database with `tar -xf` first"},
	{FILE_UNSUPPORTED, 0, MAGIC("\xfd\x37zXZ\0"), UNPACK_WITH("xz", "unxz")},
	{FILE_UNSUPPORTED, 0, MAGIC("BZh"), UNPACK_WITH("bzip2", "bunzip2")},
	{FILE_UNSUPPORTED, 0, MAGIC("\x04\x22\x4d\x18"), UNPACK_WITH("lz4", "unlz4")},
	{FILE_UNSUPPORTED, 0, MAGIC("7z\xbc\xaf\x27\x1c"), UNPACK_WITH("7-Zip", "7z x")},
	{FILE_UNSUPPORTED, 0, MAGIC("PK\7\10"),
	 "is one part of a split zip archive: join the parts with `zip -s 0` first"},
	{FILE_UNSUPPORTED, 0, MAGIC("age-encryption.org/"), DECRYPT_WITH("age -d")},
	{FILE_UNSUPPORTED, 0, MAGIC("-----BEGIN AGE ENCRYPTED"), DECRYPT_WITH("age -d")},
	{FILE_UNSUPPORTED, 0, MAGIC("-----BEGIN PGP MESSAGE"), DECRYPT_WITH("gpg -d")},
	{FILE_UNSUPPORTED, 0, MAGIC("Salted__"), DECRYPT_WITH("openssl enc -d")},
	{FILE_UNSUPPORTED, 0, MAGIC("version https://git-lfs"),
	 "is a Git LFS pointer, not a snapshot: fetch its content with `git lfs pull`"},
	{FILE_UNSUPPORTED, 0, MAGIC("\x37\x7f\x06"),
	 "is the write-ahead log of an SQLite database. Specify the database, without \"-wal\""},
};

static const struct signature *signature_of(struct bytes head)
{
	for (size_t i = 0; i < sizeof(signatures) / sizeof(*signatures); i++) {
		const struct signature *signature = &signatures[i];

		if (head.size >= signature->offset + signature->magic_bytes &&
		    !memcmp(head.data + signature->offset, signature->magic,
			    signature->magic_bytes))
			return signature;
	}
	return NULL;
}

static bool starts_with(struct bytes text, const char *word)
{
	return text.size >= strlen(word) &&
	       !strncasecmp((const char *)text.data, word, strlen(word));
}

/* Text formats may begin with a byte order mark and white space. */
static const char *text_complaint(struct bytes head)
{
	if (!head.size)
		return "is empty: check the command that produced it, then copy or save the"
		       " snapshot again";
	head = encoding_skip_mark(head);
	while (head.size && isspace(head.data[0]))
		head = bytes_of(head.data + 1, head.size - 1);
	if (starts_with(head, "<?xml") || starts_with(head, "<Error"))
		return "is an XML document" DOWNLOAD_AGAIN;
	if (starts_with(head, "<!") || starts_with(head, "<html") || starts_with(head, "<head"))
		return "is an HTML page" DOWNLOAD_AGAIN;
	if (starts_with(head, "{\"") || starts_with(head, "{\n") || starts_with(head, "{ "))
		return "is a JSON document" DOWNLOAD_AGAIN;
	return NULL;
}

bool file_format_uses_wal(struct bytes head)
{
	return head.size > SQLITE_READ_VERSION_AT && head.data[SQLITE_READ_VERSION_AT] == 2;
}

static bool is_kedge_snapshot(struct bytes head)
{
	return head.size >= SQLITE_APPLICATION_AT + 4 && !file_format_uses_wal(head) &&
	       big_endian(head.data + SQLITE_APPLICATION_AT, 4) == SCHEMA_APPLICATION_ID;
}

enum file_format file_format_of(struct bytes head)
{
	const struct signature *signature = signature_of(head);

	if (signature && signature->format == FILE_SQLITE && is_kedge_snapshot(head))
		return FILE_KEDGE_SNAPSHOT;
	if (signature)
		return signature->format;
	if (bolt_is_one(head))
		return FILE_BOLT;
	return text_complaint(head) ? FILE_UNSUPPORTED : FILE_UNKNOWN;
}

const char *file_format_complaint(struct bytes head)
{
	const struct signature *signature = signature_of(head);
	const char *complaint = signature ? signature->complaint : text_complaint(head);

	return complaint ? complaint
			 : "is not a snapshot or a database. Specify a file that `kedge snapshot "
			   "save` or `etcdctl snapshot save` wrote";
}
