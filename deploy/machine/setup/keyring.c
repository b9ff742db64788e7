/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/keyring.h"

#include "shim/base/base64.h"
#include "shim/base/slice.h"

#include <ctype.h>

#define REMEDY ". Use the file release.gpg that apt-repository.sh writes"
#define PRIVATE "contains a private key, which must never be at a site" REMEDY
#define DAMAGED "is incomplete or damaged" REMEDY
#define TOO_LARGE "has more than 6 KiB of keys and signatures" REMEDY
#define ARMOR_BEGIN "-----BEGIN PGP PUBLIC KEY BLOCK-----"

enum { TAG_SECRET_KEY = 5, TAG_PUBLIC_KEY = 6, TAG_SECRET_SUBKEY = 7 };

/* --- packets ---------------------------------------------------------------------------------- */

static int tag_of(uint8_t first)
{
	if (!(first & 0x80))
		return 0;
	return first & 0x40 ? first & 0x3f : first >> 2 & 0x0f;
}

/* Returns the size of the first packet with its header.  Keys have no partial lengths. */
static uint64_t packet_size(struct bytes rest)
{
	uint8_t header[9] = {0};
	size_t from = 1, count;
	uint32_t length = 0;

	memcpy(header, rest.data, rest.size < sizeof(header) ? rest.size : sizeof(header));
	if (!(header[0] & 0x40)) {
		count = (size_t)1 << (header[0] & 3);
	} else if (header[1] < 192) {
		count = 1;
	} else if (header[1] < 224) {
		return 3U + (header[1] - 192U) * 256 + header[2] + 192;
	} else if (header[1] == 255) {
		from = 2;
		count = 4;
	} else {
		return UINT64_MAX;
	}
	for (size_t i = 0; i < count; i++)
		length = length << 8 | header[from + i];
	return count > 4 ? UINT64_MAX : (uint64_t)length + from + count;
}

static const char *add_packets(struct keyring *keyring, struct bytes packets)
{
	size_t at = 0;

	do {
		const int tag = packets.size ? tag_of(packets.data[at]) : 0;
		uint64_t size;

		if (tag == TAG_SECRET_KEY || tag == TAG_SECRET_SUBKEY)
			return PRIVATE;
		if (!at && tag != TAG_PUBLIC_KEY)
			return "is not an OpenPGP public key in binary or ASCII form" REMEDY;
		size = packet_size(bytes_of(packets.data + at, packets.size - at));
		if (!tag || size > packets.size - at)
			return DAMAGED;
		at += size;
	} while (at < packets.size);
	if (packets.size > sizeof(keyring->data) - keyring->size)
		return TOO_LARGE;
	memcpy(keyring->data + keyring->size, packets.data, packets.size);
	keyring->size += packets.size;
	return NULL;
}

/* --- ASCII armor ------------------------------------------------------------------------------ */

static bool contains(struct bytes text, const char *part)
{
	return text.size && memmem(text.data, text.size, part, strlen(part));
}

static struct bytes cut_line(struct bytes *text)
{
	struct bytes line = slice_cut(text, '\n');

	while (line.size && isspace(line.data[0]))
		line = bytes_of(line.data + 1, line.size - 1);
	while (line.size && isspace(line.data[line.size - 1]))
		line.size--;
	return line;
}

static bool has_checksum(struct bytes packets, struct bytes checksum)
{
	char text[BASE64_BYTES(3)];
	uint32_t crc = 0xb704ce;
	uint8_t sum[3];

	for (size_t i = 0; i < packets.size; i++) {
		crc ^= (uint32_t)packets.data[i] << 16;
		for (int bit = 0; bit < 8; bit++)
			crc = crc << 1 ^ (crc & 0x800000 ? 0x1864cfb : 0);
	}
	for (int i = 0; i < 3; i++)
		sum[i] = (uint8_t)(crc >> (16 - 8 * i));
	base64_encode(text, bytes_of(sum, sizeof(sum)), BASE64_STANDARD);
	return slice_is(checksum, text);
}

/* `text` begins after the first line of the block.  The checksum is optional. */
static const char *add_block(struct keyring *keyring, struct bytes *text)
{
	uint8_t data[BASE64_BYTES(KEYRING_BYTES_MAX)];
	struct bytes checksum = {0};
	size_t size = 0;

	for (struct bytes line = cut_line(text); !contains(line, "-----END");
	     line = cut_line(text)) {
		const struct bytes letters = slice_until(line, '=');

		if (!text->size)
			return DAMAGED;
		if (slice_skip(&line, "="))
			checksum = line;
		if (contains(line, ":"))
			continue;
		if (letters.size > sizeof(data) - size)
			return TOO_LARGE;
		memcpy(data + size, letters.data, letters.size);
		size += letters.size;
	}
	if (!size || !base64_decode(data, bytes_of(data, size), BASE64_STANDARD, &size) ||
	    (checksum.size && !has_checksum(bytes_of(data, size), checksum)))
		return DAMAGED;
	return add_packets(keyring, bytes_of(data, size));
}

const char *keyring_parse(struct bytes file, struct keyring *ret_keyring)
{
	struct keyring keyring = {0};
	const char *problem = NULL;

	if (contains(file, "PRIVATE KEY"))
		return PRIVATE;
	if (contains(file, ARMOR_BEGIN) && memchr(file.data, 0, file.size))
		return "mixes binary and ASCII keys" REMEDY;
	if (!contains(file, ARMOR_BEGIN))
		problem = add_packets(&keyring, file);
	while (!problem && file.size)
		if (contains(cut_line(&file), ARMOR_BEGIN))
			problem = add_block(&keyring, &file);
	if (!problem)
		*ret_keyring = keyring;
	return problem;
}
