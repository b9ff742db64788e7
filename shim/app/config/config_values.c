/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/config_values.h"

#include "shim/base/lookalike.h"

#include <ctype.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const struct {
	const char *name;
	uint64_t ns;
} duration_units[] = {
	{"ns", 1},
	{"us", 1000},
	{"\xc2\xb5s", 1000}, /* the micro sign, */
	{"\xce\xbcs", 1000}, /* and the Greek letter */
	{"ms", 1000000},
	{"s", UINT64_C(1000000000)},
	{"m", UINT64_C(60000000000)},
	{"h", UINT64_C(3600000000000)},
};

/* Digits, perhaps with a point among them; moves *text behind them. */
struct decimal {
	uint64_t whole;
	uint64_t fraction;
	double scale; /* what the fraction is to be divided by */
};

static bool decimal_take(const char **text, struct decimal *ret_decimal)
{
	struct decimal decimal = {.scale = 1};
	const char *at = *text;
	size_t digits = 0;

	for (; isdigit((unsigned char)*at); at++, digits++) {
		if (__builtin_mul_overflow(decimal.whole, 10, &decimal.whole) ||
		    __builtin_add_overflow(decimal.whole, (uint64_t)(*at - '0'), &decimal.whole))
			return false;
	}
	if (*at == '.') {
		for (at++; isdigit((unsigned char)*at); at++, digits++) {
			if (decimal.scale > 1e17)
				continue; /* less than a nanosecond */
			decimal.fraction = decimal.fraction * 10 + (uint64_t)(*at - '0');
			decimal.scale *= 10;
		}
	}
	*text = at;
	*ret_decimal = decimal;
	return digits > 0;
}

/* One "1.5h" of a duration; moves *text behind it. */
static bool duration_part(const char **text, uint64_t *total_ns)
{
	struct decimal number;
	size_t length = 0;

	if (!decimal_take(text, &number))
		return false;
	while ((*text)[length] && !isdigit((unsigned char)(*text)[length]) &&
	       (*text)[length] != '.')
		length++;
	for (size_t i = 0; i < COUNT(duration_units); i++) {
		uint64_t ns = duration_units[i].ns;

		if (strlen(duration_units[i].name) != length ||
		    memcmp(*text, duration_units[i].name, length) != 0)
			continue;
		*text += length;
		return !__builtin_mul_overflow(number.whole, ns, &number.whole) &&
		       !__builtin_add_overflow(
			       number.whole,
			       (uint64_t)((double)number.fraction * ((double)ns / number.scale)),
			       &number.whole) &&
		       !__builtin_add_overflow(*total_ns, number.whole, total_ns);
	}
	return false;
}

bool duration_parse(const char *text, int64_t *ret_ns)
{
	uint64_t total_ns = 0;
	bool negative = *text == '-';

	if (*text == '-' || *text == '+')
		text++;
	if (!strcmp(text, "0")) {
		*ret_ns = 0;
		return true;
	}
	if (!*text)
		return false;
	while (*text) {
		if (!duration_part(&text, &total_ns))
			return false;
	}
	if (total_ns > INT64_MAX)
		return false;
	*ret_ns = negative ? -(int64_t)total_ns : (int64_t)total_ns;
	return true;
}

/* The words of Go's flags and those of YAML 1.1, as etcd's two readers take them. */
bool bool_parse(const char *text, bool *ret_value)
{
	static const char *const yes[] = {"true", "1", "t", "yes", "on", "y"};
	static const char *const no[] = {"false", "0", "f", "no", "off", "n"};

	for (size_t i = 0; i < COUNT(yes); i++) {
		if (!strcasecmp(text, yes[i])) {
			*ret_value = true;
			return true;
		}
		if (!strcasecmp(text, no[i])) {
			*ret_value = false;
			return true;
		}
	}
	return false;
}

/* Without the underscores between digits, and in a base that strtoll() knows; false: too long. */
static bool plain_number(const char *text, char *plain, size_t plain_bytes, int *ret_base)
{
	size_t used = 0;

	*ret_base = 0;
	if (*text == '-' || *text == '+')
		plain[used++] = *text++;
	if (text[0] == '0' && text[1] && strchr("bBoO", text[1])) {
		*ret_base = tolower((unsigned char)text[1]) == 'b' ? 2 : 8;
		text += 2;
	}
	for (; *text; text++) {
		bool is_between = *text == '_' && used &&
				  isxdigit((unsigned char)plain[used - 1]) &&
				  isxdigit((unsigned char)text[1]);

		if (is_between)
			continue;
		if (used == plain_bytes - 1)
			return false;
		plain[used++] = *text;
	}
	plain[used] = 0;
	return true;
}

/* "8e9" and "2.5e6", which YAML's readers take for a whole number where it is one. */
static bool whole_float(const char *text, long long *ret_value)
{
	const double exact_max = 9007199254740992; /* 2^53 */
	char *end;
	double value;

	if (text[strspn(text, "+-.0123456789eE")])
		return false;
	value = strtod(text, &end);
	if (end == text || *end || !(value >= -exact_max && value <= exact_max) ||
	    value != (double)(long long)value)
		return false;
	*ret_value = (long long)value;
	return true;
}

bool int_parse(const char *text, int64_t least, int64_t most, int64_t *ret_value)
{
	char plain[80], *end;
	long long value;
	int base;

	if (isspace((unsigned char)*text) || !plain_number(text, plain, sizeof(plain), &base))
		return false;
	errno = 0;
	value = strtoll(plain, &end, base);
	if ((errno || end == plain || *end) && !whole_float(plain, &value))
		return false;
	if (value < least || value > most)
		return false;
	*ret_value = value;
	return true;
}

/* --- what was hardly meant -------------------------------------------------------------------- */

bool text_oddity(const char *text, struct text_oddity *ret_oddity)
{
	size_t size = strlen(text);
	const char *lookalike = lookalike_in(bytes_of_string(text));
	const char *what = NULL, *mend = "remove the whitespace";

	if (size > 1 && text[0] == text[size - 1] && (text[0] == '"' || text[0] == '\'')) {
		what = "literal quotes";
		mend = "remove the quotes: only a shell strips them, so they became part of the "
		       "value";
	} else if (size && isspace((unsigned char)text[size - 1])) {
		what = "trailing whitespace or a Windows line ending";
	} else if (size && isspace((unsigned char)text[0])) {
		what = "leading whitespace";
	} else if (lookalike) {
		what = lookalike;
		mend = LOOKALIKE_MEND;
	}
	*ret_oddity = (struct text_oddity){what, mend, what != lookalike};
	return what;
}
