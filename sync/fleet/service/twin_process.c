/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/twin_process.h"

#include "shim/base/log.h"
#include "shim/base/slice.h"
#include "shim/net/cert_dir.h"
#include "sync/twin/apiserver/apiserver.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define SERVER_DIR "server" /* The child locks its directory, and this process locks the parent. */
#define GATEWAY "kedge-gateway" /* the common name of the client certificate, and of its files */
#define PROXY_ARG "--kube-apiserver-arg=requestheader-"
#define OWN_WORDS_MAX 20
#define EXIT_WAIT_MS 5000 /* for a killed API server, which may hang in the kernel */

static bool fail(struct twin_process *process, const char *operation)
{
	problem_say(process->problem, ERR_STORAGE, "cannot %s: %s", operation, strerror(errno));
	return false;
}

/* --- the start -------------------------------------------------------------------------------- */

static bool make_certificates(struct twin_process *process)
{
	static const struct cert_dir_client clients[] = {{GATEWAY, GATEWAY, NULL}, {0}};
	char dir[APISERVER_PATH_BYTES], ca[APISERVER_PATH_BYTES];
	char certificate[APISERVER_PATH_BYTES], key[APISERVER_PATH_BYTES];

	if (cert_dir_make_for(apiserver_files_path(&process->files, SERVER_DIR, dir),
			      (const char *const[]){NULL}, clients, process->problem))
		return false;
	apiserver_files_path(&process->files, SERVER_DIR "/" CERT_DIR_CA, ca);
	apiserver_files_path(&process->files, SERVER_DIR "/" GATEWAY ".crt", certificate);
	apiserver_files_path(&process->files, SERVER_DIR "/" GATEWAY ".key", key);
	process->tls = SSL_CTX_new(TLS_client_method());
	if (!process->tls || SSL_CTX_load_verify_file(process->tls, ca) != 1 ||
	    SSL_CTX_use_certificate_chain_file(process->tls, certificate) != 1 ||
	    SSL_CTX_use_PrivateKey_file(process->tls, key, SSL_FILETYPE_PEM) != 1)
		return fail(process, "load the certificates");
	SSL_CTX_set_verify(process->tls, SSL_VERIFY_PEER, NULL);
	return true;
}

static bool add_audit(struct buffer *text, const struct invocation *call, const char *site)
{
	const char *fleet_log = invocation_text(call, "--audit-log-path");
	char dir[APISERVER_PATH_BYTES];

	snprintf(dir, sizeof(dir), "%s/" TWIN_AUDIT_DIR, invocation_text(call, "--dir"));
	if ((fleet_log && !strcmp(fleet_log, "-")) || (mkdir(dir, 0700) && access(dir, W_OK)))
		return buffer_append_format(text, "--audit-log-path=-%c", 0);
	return buffer_append_format(text, "--audit-log-path=%s/%s.log%c", dir, site, 0);
}

/* Appends the words of the command line, each with a NUL. */
static bool add_words(struct buffer *text, const struct twin_process *process,
		      const struct invocation *call)
{
	static const char passed[] = " --endpoints --cacert --cert --key --config-file"
				     " --control-socket --kube-apiserver --audit-log-maxsize"
				     " --audit-log-maxbackup ";
	const char *dir = process->files.dir;
	bool ok = buffer_append_format(text, "kedge%ctwin%c%s%c--serve%c", 0, 0, process->site, 0,
				       0) &&
		  buffer_append_format(text, "--dir=%s/" SERVER_DIR "%c", dir, 0) &&
		  buffer_append_format(text, "--address=127.0.0.1:%u%c", process->port.number, 0) &&
		  buffer_append_format(text, PROXY_ARG "client-ca-file=%s/" SERVER_DIR "/%s%c", dir,
				       CERT_DIR_CA, 0) &&
		  buffer_append_format(text, PROXY_ARG "allowed-names=" GATEWAY "%c", 0) &&
		  buffer_append_format(text, PROXY_ARG "username-headers=X-Remote-User%c", 0) &&
		  buffer_append_format(text, PROXY_ARG "group-headers=X-Remote-Group%c", 0) &&
		  add_audit(text, call, process->site);

	for (size_t i = 0; ok && i < call->flag_count; i++) {
		char name[64];

		snprintf(name, sizeof(name), " %s ", call->flags[i].name);
		if (strstr(passed, name))
			ok = buffer_append_format(text, "%s=%s%c", call->flags[i].name,
						  call->flags[i].value, 0);
	}
	return ok;
}

/* The kernel then ends a twin instead of the delivery when memory runs out.  The child's API server
 * inherits the setting. */
static void prefer_for_oom_kill(pid_t pid)
{
	char path[64];
	int fd;

	snprintf(path, sizeof(path), "/proc/%d/oom_score_adj", (int)pid);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	dprintf(fd, "1000");
	close(fd);
}

static bool launch(struct twin_process *process, struct buffer *text)
{
	char *words[OWN_WORDS_MAX + INVOCATION_FLAGS_MAX] = {0};
	/* The path also leads to this version after the package has been upgraded. */
	struct child_order order = {
		.path = "/proc/self/exe", .words = words, .is_background = true};
	size_t count = 0;
	sigset_t none;
	int ends[2];
	bool ok;

	for (size_t at = 0; at < text->size; at += strlen(words[count++]) + 1)
		words[count] = (char *)text->data + BUFFER_HEADROOM + at;
	if (pipe2(ends, O_CLOEXEC))
		return fail(process, "create a pipe");
	process->output_fd = ends[0];
	order.output_fd = ends[1];
	order.stdout_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	sigemptyset(&none);
	pthread_sigmask(SIG_SETMASK, &none, NULL); /* The child inherits the mask. */
	ok = child_start(&process->child, &order) || fail(process, "start a process");
	close(ends[1]);
	if (order.stdout_fd >= 0)
		close(order.stdout_fd);
	if (ok)
		prefer_for_oom_kill(process->child.pid);
	return ok;
}

bool twin_process_start(struct twin_process *process, const struct invocation *call,
			const char *site)
{
	static const struct invocation no_flags;
	struct buffer text = BUFFER_INIT(MIB);
	bool ok;

	*process = (struct twin_process){.site = site};
	if (apiserver_files_open(&process->files, NULL))
		return fail(process, "create a temporary directory");
	if (apiserver_port_open(&process->port, &no_flags))
		return fail(process, "reserve a port");
	ok = make_certificates(process) &&
	     (add_words(&text, process, call) || fail(process, "build the command line")) &&
	     launch(process, &text);
	buffer_fini(&text);
	return ok;
}

/* --- the running process ---------------------------------------------------------------------- */

/* The API server's own log is dropped, except for the error with which it exits. */
static void take_line(struct twin_process *process, struct bytes line)
{
	if (slice_skip(&line, APISERVER_READY)) {
		process->is_ready = true;
		process->problem[0] = 0;
	} else if (slice_skip(&line, "kedge: warning: ")) {
		log_warn("fleet: a twin has a warning", LOG_STRING("site", process->site),
			 LOG_BYTES("why", line));
	} else if (!process->problem[0] &&
		   (slice_skip(&line, "kedge: ") || slice_skip(&line, "Error: "))) {
		if (slice_skip(&line, "cannot open the twin of ")) /* The caller says that. */
			(void)slice_cut(&line, ' ');
		problem_say(process->problem, ERR_AGAIN, "%.*s", (int)line.size,
			    (const char *)line.data);
	}
}

/* The pipe ends when both the child and its API server have exited. */
bool twin_process_watch(struct twin_process *process, int wait_ms)
{
	struct pollfd output = {.fd = process->output_fd, .events = POLLIN};
	char text[4096];
	ssize_t size;

	if (poll(&output, 1, wait_ms) <= 0)
		return true;
	size = read(process->output_fd, text, sizeof(text));
	for (ssize_t i = 0; i < size; i++) {
		if (text[i] == '\n') {
			take_line(process, bytes_of(process->line, process->line_size));
			process->line_size = 0;
		} else if (process->line_size < sizeof(process->line)) {
			process->line[process->line_size++] = text[i];
		}
	}
	if (size <= 0 && !process->problem[0])
		problem_say(process->problem, ERR_AGAIN, "its process was killed.");
	return size > 0;
}

void twin_process_stop(struct twin_process *process)
{
	if (!process)
		return;
	child_stop(&process->child, 0);
	if (process->output_fd) {
		poll(&(struct pollfd){.fd = process->output_fd}, 1, EXIT_WAIT_MS);
		close(process->output_fd);
	}
	SSL_CTX_free(process->tls);
	apiserver_port_close(&process->port);
	apiserver_files_close(&process->files);
}
