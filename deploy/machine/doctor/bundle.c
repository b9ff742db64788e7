/* SPDX-License-Identifier: Apache-2.0 */
/* bundle.c - a .tar.gz with what helps somebody who is not there.
 *
 * What goes in is named one by one: texts of this program and of the system that hold neither keys
 * nor values.  Files of the data folder are listed, never read. */
#include "deploy/machine/doctor/doctor.h"
#include "deploy/machine/system/bounded.h"

#include "shim/app/config/url_list.h"
#include "shim/app/runtime/control_address.h"
#include "shim/base/limits.h"
#include "shim/base/redact.h"
#include "shim/net/connect.h"
#include "shim/net/host_port.h"
#include "shim/net/url.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zlib.h>

#define PART_BYTES_MAX ((size_t)16 * MIB)
#define PART_TIMEOUT_S 10
#define TAR_BLOCK_BYTES 512

/* --- tar -------------------------------------------------------------------------------------- */

/* The header of POSIX ustar: numbers are octal digits, the checksum counts itself as blanks. */
static void make_header(const char *name, size_t size, char header[TAR_BLOCK_BYTES])
{
	static const char magic[] = {'u', 's', 't', 'a', 'r', '\0', '0', '0'};
	unsigned sum = 0;

	memset(header, 0, TAR_BLOCK_BYTES);
	snprintf(header, 100, "kedge-doctor/%s", name);
	snprintf(header + 100, 8, "%07o", 0600);
	snprintf(header + 108, 8, "%07o", 0);
	snprintf(header + 116, 8, "%07o", 0);
	snprintf(header + 124, 12, "%011zo", size);
	snprintf(header + 136, 12, "%011llo", (unsigned long long)time(NULL));
	memset(header + 148, ' ', 8);
	header[156] = '0';
	memcpy(header + 257, magic, sizeof(magic));
	for (size_t i = 0; i < TAR_BLOCK_BYTES; i++)
		sum += (unsigned char)header[i];
	snprintf(header + 148, 8, "%06o", sum);
}

/* Takes the buffer. */
static bool add(gzFile archive, const char *name, struct buffer *buffer)
{
	struct bytes text = buffer_bytes(buffer);
	static const char zeros[TAR_BLOCK_BYTES];
	size_t rest = text.size % TAR_BLOCK_BYTES;
	char header[TAR_BLOCK_BYTES];
	bool ok;

	make_header(name, text.size, header);
	ok = gzwrite(archive, header, sizeof(header)) > 0 &&
	     (!text.size || gzwrite(archive, text.data, (unsigned)text.size) > 0) &&
	     (!rest || gzwrite(archive, zeros, (unsigned)(TAR_BLOCK_BYTES - rest)) > 0);
	buffer_fini(buffer);
	return ok;
}

/* --- parts ------------------------------------------------------------------------------------ */

#define SELF "/proc/self/exe"
#define DATA_DIR "DATA_DIR" /* stands for the folder in the words below */

/* A program that is not on this machine leaves a file that says so. */
static const struct {
	const char *name;
	const char *words[10];
} commands[] = {
	{"version.txt", {SELF, "version"}},
	{"status.json", {SELF, "status", "--output", "json"}},
	{"peers.json", {SELF, "peers", "--output", "json"}},
	{"log.txt", {"journalctl", "-u", "kedge", "-n", "5000", "--no-pager", "-o", "short-iso"}},
	{"unit.txt", {"systemctl", "show", "kedge.service", "kedge.socket"}},
	{"files.txt", {"ls", "-lanR", "--time-style=full-iso", DATA_DIR}},
	{"disks.txt", {"df", "-aT"}},
	{"system.txt", {"uname", "-a"}},
	{"release.txt", {"cat", "/etc/os-release"}},
	{"memory.txt", {"cat", "/proc/meminfo", "/proc/pressure/io", "/proc/pressure/memory"}},
	{"mounts.txt", {"cat", "/proc/self/mounts"}},
};

static bool add_commands(const struct doctor *doctor, gzFile archive)
{
	bool ok = true;

	for (size_t i = 0; ok && i < sizeof(commands) / sizeof(*commands); i++) {
		struct buffer text = BUFFER_INIT(PART_BYTES_MAX);
		const char *words[11] = {NULL};
		int result;

		for (size_t j = 0; j < 10 && commands[i].words[j]; j++)
			words[j] = strcmp(commands[i].words[j], DATA_DIR) != 0
					   ? commands[i].words[j]
					   : doctor->config->data_dir;
		result = bounded_command(PART_TIMEOUT_S, words, &text);
		if (result)
			buffer_append_format(&text, "(%s: status %d)\n", words[0], result);
		if (text.size) /* The unit's environment may hold a proxy password. */
			text.size = redact_proxy_settings((char *)text.data + BUFFER_HEADROOM,
							  text.size);
		ok = add(archive, commands[i].name, &text);
	}
	return ok;
}

/* Only where no certificate is needed for it. */
static int fetch_metrics(void *context, int out_fd)
{
	static const char request[] = "GET /metrics HTTP/1.1\r\nHost: kedge\r\nConnection: close"
				      "\r\n\r\n";
	const struct listen_url *url = context;
	struct sockaddr_un path = {.sun_family = AF_UNIX};
	char address[HOST_PORT_BYTES], piece[4096];
	const char *why;
	int fd;
	ssize_t size;

	memcpy(path.sun_path, url->path, sizeof(url->path));
	host_port_join(url->host[0] ? url->host : "localhost", url->port, address, sizeof(address));
	fd = url->is_unix ? control_address_connect(&path) : connect_tcp(address, -1, &why);
	if (fd < 0 || write(fd, request, sizeof(request) - 1) < 0)
		return 1;
	while ((size = read(fd, piece, sizeof(piece))) > 0)
		if (write(out_fd, piece, (size_t)size) != size)
			return 1;
	return size < 0;
}

static bool add_metrics(const struct doctor *doctor, gzFile archive)
{
	const struct config *config = doctor->config;
	struct buffer text = BUFFER_INIT(PART_BYTES_MAX);
	char urls[8192], problem[512];
	struct listen_url url;
	struct url_list list;

	snprintf(urls, sizeof(urls), "%s,%s", config->listen_metrics_urls,
		 config->listen_client_urls);
	if (url_list_init(&list, urls))
		for (size_t i = 0; i < list.count && !text.size; i++)
			if (!url_parse(list.urls[i], &url, problem, sizeof(problem)) &&
			    !url.is_secure)
				bounded_run(PART_TIMEOUT_S, fetch_metrics, &url, &text);
	url_list_fini(&list);
	if (!text.size)
		buffer_append_format(&text, "(no listen URL without TLS responded)\n");
	return add(archive, "metrics.txt", &text);
}

static bool add_config(const struct doctor *doctor, gzFile archive)
{
	struct buffer text = BUFFER_INIT(PART_BYTES_MAX);

	for (int i = 0; i < CONFIG_OPTION_COUNT; i++) {
		char value[4096], where[4200];

		config_text(doctor->config, (enum config_option)i, value, sizeof(value));
		config_where(doctor->config, (enum config_option)i, where, sizeof(where));
		buffer_append_format(&text, "%s: %s   # %s\n", config_flag((enum config_option)i),
				     value, where);
	}
	return add(archive, "config.txt", &text);
}

static bool add_findings(const struct doctor *doctor, gzFile archive)
{
	struct buffer text = BUFFER_INIT(PART_BYTES_MAX);
	struct out out;
	bool ok;

	out_init(&out);
	findings_out(doctor->findings, "findings", &out);
	ok = !out_print(&out, OUT_JSON, &text) && add(archive, "doctor.json", &text);
	out_fini(&out);
	buffer_fini(&text);
	return ok;
}

/* --- the whole -------------------------------------------------------------------------------- */

bool doctor_bundle(const struct doctor *doctor, const char *path)
{
	static const char end[2 * TAR_BLOCK_BYTES];
	gzFile archive = gzopen(path, "wbxe"); /* never over another file */
	bool ok;

	if (!archive)
		return false;
	ok = add_findings(doctor, archive) && add_config(doctor, archive) &&
	     add_commands(doctor, archive) && add_metrics(doctor, archive) &&
	     gzwrite(archive, end, sizeof(end)) > 0;
	errno = 0;
	if (gzclose(archive) == Z_OK && ok)
		return true;
	errno = errno ? errno : EIO;
	unlink(path);
	return false;
}
