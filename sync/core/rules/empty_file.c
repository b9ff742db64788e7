/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/empty_file.h"

#include <ctype.h>
#include <sys/param.h>

bool rules_file_is_empty(struct bytes text)
{
	const struct bytes mark = bytes_of(text.data, MIN(text.size, 2));
	const bool is_little = bytes_equal(mark, BYTES_LITERAL("\xff\xfe"));
	const bool is_utf16 = is_little || bytes_equal(mark, BYTES_LITERAL("\xfe\xff"));
	bool is_comment = false;

	for (size_t i = 0; i + is_utf16 < text.size; i += 1 + is_utf16) {
		const uint8_t low = text.data[i + (is_utf16 && !is_little)];

		if (is_utf16 && text.data[i + is_little]) /* The character is not ASCII. */
			continue;
		if (low == '#' || low == '\n' || low == '\r')
			is_comment = low == '#';
		else if (!is_comment && isalpha(low))
			return false;
	}
	return true;
}
