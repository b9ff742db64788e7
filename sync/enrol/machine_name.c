/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/machine_name.h"

#include "shim/base/slice.h"
#include "shim/base/small_file.h"
#include "sync/enrol/file.h"
#include "sync/enrol/text.h"

#include <ctype.h>
#include <glob.h>
#include <net/if_arp.h>
#include <unistd.h>

#define RAW_BYTES 256 /* more than any host name or serial number */
#define MAC_TEXT_BYTES 17
#define ADDRESS_PERMANENT 0 /* NET_ADDR_PERM in Linux */

static const char *const source_words[] = {"token", "hostname", "serial", "mac"};

enum name_source name_source_parse(const char *word, enum name_source fallback)
{
	for (enum name_source source = NAME_FROM_HOSTNAME; word && source <= NAME_FROM_MAC;
	     source++)
		if (!strcmp(word, source_words[source]))
			return source;
	return fallback;
}

const char *name_source_word(enum name_source source)
{
	return source_words[source];
}

/* --- conversion ------------------------------------------------------------------------------- */

static bool is_separator(uint8_t byte)
{
	return byte && strchr(" -._/:", byte);
}

static struct bytes convert_text(struct bytes text, bool is_serial, char to[RAW_BYTES])
{
	size_t size = 0;

	for (size_t i = 0; i < text.size && size < RAW_BYTES; i++) {
		if (!is_serial || !is_separator(text.data[i]))
			to[size++] = (char)tolower(text.data[i]);
		else if (size && i + 1 < text.size && !is_separator(text.data[i + 1]))
			to[size++] = '-';
	}
	return bytes_of(to, size);
}

/* The result is empty if the text is no MAC address. */
static struct bytes convert_mac(struct bytes text, char to[RAW_BYTES])
{
	size_t size = 0;

	for (size_t i = 0; i < text.size; i++) {
		if (is_separator(text.data[i]))
			continue;
		if (!isxdigit(text.data[i]) || size == MAC_TEXT_BYTES)
			return bytes_of(to, 0);
		if (size % 3 == 2)
			to[size++] = '-';
		to[size++] = (char)tolower(text.data[i]);
	}
	return bytes_of(to, size == MAC_TEXT_BYTES ? size : 0);
}

static bool is_placeholder(const char *name)
{
	static const char *const placeholders[] = {"localhost",
						   "default-string",
						   "to-be-filled-by-o-e-m",
						   "system-serial-number",
						   "not-specified",
						   "not-applicable",
						   "none",
						   "unknown",
						   "n-a",
						   "0123456789",
						   "123456789"};

	for (size_t i = 0; i < sizeof(placeholders) / sizeof(*placeholders); i++)
		if (!strcmp(name, placeholders[i]))
			return true;
	return !name[strspn(name, "0-")];
}

bool machine_name_convert(enum name_source source, struct bytes text, struct machine_name *ret_name,
			  char problem[ENROL_PROBLEM_BYTES])
{
	struct machine_name name = {""};
	char room[RAW_BYTES] = "";
	struct bytes converted;

	text = slice_trim(text);
	if (source == NAME_FROM_HOSTNAME)
		text = slice_until(text, '.');
	converted = source == NAME_FROM_MAC ? convert_mac(text, room)
					    : convert_text(text, source == NAME_FROM_SERIAL, room);
	if (source == NAME_FROM_MAC && !converted.size) {
		problem_say(problem, ERR_MALFORMED,
			    "\"%.*s\" is not a MAC address. Use the form 00:1a:2b:3c:4d:5e",
			    (int)(text.size < RAW_BYTES ? text.size : RAW_BYTES),
			    (const char *)text.data);
		return false;
	}
	if (!site_name_is_valid(converted, problem))
		return false;
	take_text(converted, name.text, sizeof(name.text));
	if (source != NAME_FROM_TOKEN && is_placeholder(name.text)) {
		problem_say(problem, ERR_MALFORMED,
			    "\"%s\" is a placeholder that many machines have. Give the machine a "
			    "name of its own, or choose another --name-from",
			    name.text);
		return false;
	}
	*ret_name = name;
	return true;
}

/* --- this machine ----------------------------------------------------------------------------- */

static bool read_file(enum name_source source, const char *path, struct machine_name *ret_name,
		      char problem[ENROL_PROBLEM_BYTES])
{
	char text[RAW_BYTES];

	return small_file_read(path, text, sizeof(text)) > 0 &&
	       machine_name_convert(source, bytes_of_string(text), ret_name, problem);
}

static bool read_serial(struct machine_name *ret_name, char problem[ENROL_PROBLEM_BYTES])
{
	problem_say(problem, ERR_MALFORMED,
		    "this machine has no readable serial number. Run the command as root, or "
		    "choose another --name-from");
	return read_file(NAME_FROM_SERIAL, "/sys/class/dmi/id/product_serial", ret_name, problem) ||
	       read_file(NAME_FROM_SERIAL, "/sys/firmware/devicetree/base/serial-number", ret_name,
			 problem);
}

/* Bridges and the interfaces of Pods have no device. */
static bool is_wired_port(const char *interface)
{
	char path[PATH_BYTES];

	return file_exists(interface, "device") && !file_exists(interface, "phy80211") &&
	       small_file_number(path_join(interface, "type", path), "", 0) == ARPHRD_ETHER &&
	       small_file_number(path_join(interface, "addr_assign_type", path), "",
				 ADDRESS_PERMANENT) == ADDRESS_PERMANENT;
}

static bool read_mac(struct machine_name *ret_name, char problem[ENROL_PROBLEM_BYTES])
{
	glob_t interfaces = {0};
	char path[PATH_BYTES];
	bool found = false;

	problem_say(problem, ERR_MALFORMED,
		    "this machine has no Ethernet port with a permanent MAC address. Choose "
		    "another --name-from");
	if (glob("/sys/class/net/*", 0, NULL, &interfaces))
		return false;
	for (size_t i = 0; !found && i < interfaces.gl_pathc; i++)
		found = is_wired_port(interfaces.gl_pathv[i]) &&
			read_file(NAME_FROM_MAC, path_join(interfaces.gl_pathv[i], "address", path),
				  ret_name, problem);
	globfree(&interfaces);
	return found;
}

bool machine_name_read(enum name_source source, struct machine_name *ret_name,
		       char problem[ENROL_PROBLEM_BYTES])
{
	char host[RAW_BYTES] = "";

	if (source == NAME_FROM_SERIAL)
		return read_serial(ret_name, problem);
	if (source == NAME_FROM_MAC)
		return read_mac(ret_name, problem);
	gethostname(host, sizeof(host) - 1);
	return machine_name_convert(NAME_FROM_HOSTNAME, bytes_of_string(host), ret_name, problem);
}
