/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/batch_columns.h"

#include "shim/base/lookalike.h"
#include "shim/base/slice.h"
#include "shim/base/utf8.h"
#include "sync/enrol/batch_secrets.h"
#include "sync/enrol/problem.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/param.h>

#define LABEL_PART_BYTES_MAX 63 /* of a value, and of a key without its prefix */
#define KEY_BYTES 256		/* A key that fits cannot exceed the limit of a prefix. */
#define SHOWN(cell) (int)utf8_fit(cell, 70), (const char *)(cell).data
#define CHOOSE_LABELS "or list the columns that you want in --labels, or pass --labels none"
#define ANY_SOURCE NAME_FROM_TOKEN

enum err batch_check_cell(struct bytes cell, char problem[ENROL_PROBLEM_BYTES])
{
	char text[KEY_BYTES];

	if (lookalike_in(cell))
		return problem_say(problem, ERR_MALFORMED, "the text contains %s; " LOOKALIKE_MEND,
				   lookalike_in(cell));
	/* The domain of a host name is dropped, so it may have any bytes. */
	if (!utf8_is_valid(slice_until(cell, '.')))
		return problem_say(
			problem, ERR_MALFORMED,
			"the text is not UTF-8, but probably Windows-1252. Use only ASCII in names "
			"and labels. To omit a column, list the others in --labels");
	snprintf(text, sizeof(text), "%.*s", SHOWN(cell));
	if (!fnmatch("[Ee]+[0-9]*", text + strspn(text, "0123456789.,"), 0))
		return problem_say(
			problem, ERR_MALFORMED,
			"the spreadsheet has rounded a number to scientific notation (%s). "
			"Format the column as text, and enter or import the numbers again",
			text);
	return ERR_OK;
}

/* --- the column of names ---------------------------------------------------------------------- */

bool batch_is_heading(enum name_source source, struct bytes cell)
{
	static const char *const headings[] = {
		[ANY_SOURCE] = " name names site sites sitename host hosts machine machines device "
			       "devices computer id ",
		[NAME_FROM_HOSTNAME] =
			" hostname hostnames fqdn computername machinename devicename ",
		[NAME_FROM_SERIAL] = " serial serials serialnumber serialnumbers serialno sn "
				     "servicetag deviceserialnumber seriennummer ",
		[NAME_FROM_MAC] = " mac macs macaddress macaddresses macadresse ",
	};
	char word[32] = " ";
	size_t size = 1;

	for (size_t i = 0; i < cell.size && size < sizeof(word) - 2; i++)
		if (isalnum(cell.data[i]))
			word[size++] = (char)tolower(cell.data[i]);
	word[size] = ' ';
	return strstr(headings[source], word);
}

/* Returns how many cells are headings for the source, and the position of the last one. */
static size_t count_headings(enum name_source source, const struct csv_row *row, size_t *ret_column)
{
	size_t count = 0;

	for (size_t i = 0; i < row->count; i++)
		if (batch_is_heading(source, row->cells[i])) {
			*ret_column = i;
			count++;
		}
	return count;
}

static bool has_digit(struct bytes cell)
{
	return slice_find_any(cell, "0123456789") < cell.size;
}

/* No table has the headings of every language, but a word above numbered machines stands out. */
static bool stands_out(enum name_source source, const struct csv_row *first, struct csv_reader rest)
{
	const struct bytes cell = first->cells[first->first];
	size_t rows = 0, numbered = 0;
	struct csv_row row;

	if (has_digit(cell) || source == NAME_FROM_MAC) /* No heading is a valid address. */
		return false;
	for (; rows < BATCH_NAMES_MAX && csv_next(&rest, &row); rows++)
		numbered += has_digit(row.cells[first->first]);
	if (source != NAME_FROM_HOSTNAME)
		return numbered;
	return rows && numbered == rows && isupper(cell.data[0]) &&
	       !memchr(cell.data, '.', cell.size);
}

static enum err find_names(struct batch_columns *columns, enum name_source source,
			   const struct csv_reader *reader, const struct csv_row *first,
			   char *problem)
{
	const bool is_single = first->first + 1 == first->count;
	const struct bytes cell = first->cells[first->first];
	const char *word = name_source_word(source);
	size_t count = count_headings(source, first, &columns->name), at = 0;

	for (enum name_source other = NAME_FROM_HOSTNAME; !count && other <= NAME_FROM_MAC; other++)
		if (count_headings(other, first, &at))
			return problem_say(
				problem, ERR_MALFORMED,
				"the heading \"%.*s\" does not match --name-from %s. Pass "
				"--name-from %s, or put the heading \"%s\" above the names",
				SHOWN(first->cells[at]), word, name_source_word(other), word);
	/* "Name" may be a host in a plain list, and in a table it is hardly the serial number. */
	if (!count && is_single != (source == NAME_FROM_HOSTNAME))
		count = count_headings(ANY_SOURCE, first, &columns->name);
	if (count == 1) {
		columns->heading = *first;
		return ERR_OK;
	}
	for (size_t i = 0; i < first->count; i++)
		if (has_digit(first->cells[i]) && batch_check_cell(first->cells[i], problem))
			return ERR_MALFORMED;
	if (!is_single)
		return problem_say(
			problem, ERR_MALFORMED,
			"it is unclear which of the columns has the names. Begin the file "
			"with a row of headings, and call exactly one of them \"%s\"%s",
			word, count ? ". Rename the others that have the same meaning" : "");
	if (batch_is_heading(ANY_SOURCE, cell) || stands_out(source, first, *reader))
		return problem_say(
			problem, ERR_MALFORMED,
			"\"%.*s\" may be a heading or a machine. If it is a heading, change "
			"it to \"%s\". If it is a machine, add the line \"%s\" above it",
			SHOWN(cell), word, word);
	columns->name = first->first;
	return ERR_OK;
}

/* --- labels ----------------------------------------------------------------------------------- */

/* No API server validates these labels, and an invalid one would block every edit of its Site. */
static bool is_label_part(struct bytes text, bool is_domain)
{
	for (size_t i = 0; i < text.size; i++) {
		const uint8_t byte = text.data[i];

		if (!isalnum(byte) && (!i || i + 1 == text.size || !strchr("-_.", byte)))
			return false;
		if (is_domain && (isupper(byte) || byte == '_'))
			return false;
	}
	return text.size && text.size <= LABEL_PART_BYTES_MAX;
}

static bool is_label_key(const char *key)
{
	struct bytes name = bytes_of_string(key), prefix;

	if (!strchr(key, '/'))
		return is_label_part(name, false);
	prefix = slice_cut(&name, '/');
	do {
		if (!is_label_part(slice_cut(&prefix, '.'), true))
			return false;
	} while (prefix.size);
	return is_label_part(name, false) && !strstr(key, "./") &&
	       fnmatch("kedge.dev/*", key, 0) != 0 && fnmatch("*.kedge.dev/*", key, 0) != 0;
}

/* "Store Type" becomes store-type, and storeType stays.  Too long a heading gives "". */
static const char *key_of(struct bytes heading, char key[KEY_BYTES])
{
	size_t size = 0;

	for (size_t i = 0; i < heading.size && heading.size < KEY_BYTES; i++) {
		const uint8_t byte = heading.data[i];

		if (!isspace(byte))
			key[size++] = (char)(isupper(heading.data[0]) ? tolower(byte) : byte);
		else if (size && key[size - 1] != '-')
			key[size++] = '-';
	}
	key[size] = 0;
	return key;
}

static enum err add_key(struct batch_columns *columns, size_t column, json_t *keys, char *problem)
{
	const struct bytes heading = columns->heading.cells[column];
	char key[KEY_BYTES];

	if (batch_check_cell(heading, problem))
		return ERR_MALFORMED;
	if (!is_label_key(key_of(heading, key)))
		return problem_say(
			problem, ERR_MALFORMED,
			"the heading \"%.*s\" is not a valid label key, or is reserved for "
			"kedge. Rename it, " CHOOSE_LABELS,
			SHOWN(heading));
	for (size_t i = 0; i < columns->heading.count; i++)
		if (columns->keys[i] && !strcmp(columns->keys[i], key))
			return problem_say(
				problem, ERR_MALFORMED,
				"the label %s is given twice. Rename or omit one of the columns",
				key);
	if (json_array_size(keys) == BATCH_LABELS_MAX)
		return problem_say(problem, ERR_MALFORMED,
				   "there are more than %d labels. Delete columns, " CHOOSE_LABELS,
				   BATCH_LABELS_MAX);
	if (json_array_append_new(keys, json_string(key)))
		return problem_no_memory(problem);
	columns->keys[column] = json_string_value(json_array_get(keys, json_array_size(keys) - 1));
	return ERR_OK;
}

/* The heading is shown on a terminal, and may be in any encoding. */
static enum err omit_secret(struct enrol_batch *batch, struct bytes heading, char *problem)
{
	char key[KEY_BYTES];

	key_of(bytes_of(heading.data, MIN(heading.size, KEY_BYTES - 1)), key);
	for (char *byte = key; *byte; byte++)
		if (!isgraph((uint8_t)*byte))
			*byte = '?';
	return json_array_append_new(batch->secret_columns, json_string(key))
		       ? problem_no_memory(problem)
		       : ERR_OK;
}

/* If `wanted` is NULL, all columns except the names and the secrets become labels. */
static enum err add_keys(struct batch_columns *columns, const char *wanted,
			 struct enrol_batch *batch, char *problem)
{
	json_t *keys = batch->label_keys;
	const size_t before = json_array_size(keys);
	char key[KEY_BYTES];
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < columns->heading.count; i++) {
		const struct bytes heading = columns->heading.cells[i];

		if (!heading.size ||
		    (wanted ? strcasecmp(wanted, key_of(heading, key)) != 0 : i == columns->name))
			continue;
		e = !wanted && batch_is_secret(heading) ? omit_secret(batch, heading, problem)
							: add_key(columns, i, keys, problem);
	}
	if (!e && wanted && json_array_size(keys) == before)
		e = problem_say(problem, ERR_MALFORMED,
				"no column has the heading \"%s\". Correct --labels", wanted);
	return e;
}

enum err batch_columns_find(struct batch_columns *columns, struct enrol_batch *batch,
			    const struct csv_reader *reader, const struct csv_row *first,
			    char problem[ENROL_PROBLEM_BYTES])
{
	enum err e = find_names(columns, batch->name_from, reader, first, problem);
	struct bytes list;
	char key[KEY_BYTES];

	if (!batch->label_columns)
		return e ? e : add_keys(columns, NULL, batch, problem);
	list = bytes_of_string(strcmp(batch->label_columns, "none") != 0 ? batch->label_columns
									 : "");
	while (!e && list.size)
		e = add_keys(columns, key_of(slice_trim(slice_cut(&list, ',')), key), batch,
			     problem);
	return e;
}

/* Text beyond the last heading may mean that the cells of the row have shifted, for example at a
 * comma in a password.  No message about a label therefore quotes its cell. */
enum err batch_columns_check_row(const struct batch_columns *columns,
				 const struct enrol_batch *batch, const struct csv_row *row,
				 char problem[ENROL_PROBLEM_BYTES])
{
	for (size_t i = 0; i < row->count; i++) {
		const bool is_known = i < columns->heading.count &&
				      (batch->label_columns || columns->heading.cells[i].size);

		if (!row->cells[i].size || is_known || i == columns->name)
			continue;
		if (batch_check_cell(row->cells[i], problem))
			return ERR_MALFORMED;
		return problem_say(problem, ERR_MALFORMED,
				   "column %zu has text, but no heading. Begin the file with a row "
				   "that has headings for all columns",
				   i + 1);
	}
	return ERR_OK;
}

enum err batch_columns_take_labels(const struct batch_columns *columns, struct enrol_batch *batch,
				   const struct csv_row *row, const char *site,
				   char problem[ENROL_PROBLEM_BYTES])
{
	json_t *labels = json_object();

	if (json_object_set_new(batch->labels, site, labels))
		return problem_no_memory(problem);
	for (size_t i = 0; i < row->count; i++) {
		const struct bytes cell = row->cells[i];

		if (!cell.size || !columns->keys[i])
			continue;
		if (batch_check_cell(cell, problem))
			return ERR_MALFORMED;
		if (!is_label_part(cell, false))
			return problem_say(
				problem, ERR_MALFORMED,
				"column %zu has no valid value for the label %.70s. Use up to 63 "
				"ASCII letters and digits, with -, _ or . between "
				"them, " CHOOSE_LABELS,
				i + 1, columns->keys[i]);
		if (json_object_set_new(labels, columns->keys[i],
					json_stringn((const char *)cell.data, cell.size)))
			return problem_no_memory(problem);
	}
	return ERR_OK;
}
