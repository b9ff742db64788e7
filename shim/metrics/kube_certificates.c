/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/kube_certificates.h"

#include "shim/base/plural.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FILE_BYTES_MAX (64 * 1024) /* kubeconfigs have 6 KB */
#define DEPTH_MAX 3
#define PLACE_KUBEADM_PKI 1
#define PLACE_K3S 2

#define KUBEADM                                                                                    \
	"run kubeadm certs renew all, then restart kube-apiserver, kube-controller-manager and"    \
	" kube-scheduler by moving their manifests out of /etc/kubernetes/manifests for 20"        \
	" seconds",                                                                                \
		"kubeadm does not renew CAs; see the Kubernetes documentation on manual rotation"  \
		" of CA certificates"

/* kubeadm leaves the restart to people; the others renew at a start what ends within 90 days, k0s
 * whatever is its own. */
static const struct place {
	const char *folder;
	int depth; /* of folders below it that are looked into */
	const char *mend;
	const char *mend_ca;
} places[] = {
	{"/etc/kubernetes", 0, KUBEADM},
	[PLACE_KUBEADM_PKI] = {"/etc/kubernetes/pki", DEPTH_MAX, KUBEADM},
	[PLACE_K3S] = {"/var/lib/rancher/k3s/server/tls", DEPTH_MAX, "systemctl restart k3s",
		       "k3s certificate rotate-ca"},
	{"/var/lib/rancher/rke2/server/tls", DEPTH_MAX, "systemctl restart rke2-server",
	 "rke2 certificate rotate-ca"},
	{"/var/lib/k0s/pki", DEPTH_MAX, "systemctl restart k0scontroller",
	 "k0s does not renew CAs; see the k0s documentation on CA certificates"},
};

struct reading {
	struct kube_certificates *found;
	unsigned place;
	bool has_external_etcd;		/* kubeadm has no manifest for its own etcd */
	char bytes[FILE_BYTES_MAX + 1]; /* of the file at hand, ended with NUL */
};

/* --- one certificate -------------------------------------------------------------------------- */

static void keep(struct reading *reading, const struct kube_certificate *certificate)
{
	struct kube_certificates *found = reading->found;
	size_t at = found->count;

	while (at && found->soonest[at - 1].expiry_s > certificate->expiry_s)
		at--;
	if (at == KUBE_SOONEST_MAX)
		return;
	if (found->count < KUBE_SOONEST_MAX)
		found->count++;
	memmove(&found->soonest[at + 1], &found->soonest[at],
		(found->count - 1 - at) * sizeof(*certificate));
	found->soonest[at] = *certificate;
}

/* The first of the file is the one that it is named after; others are what issued it. */
static void take_pem(struct reading *reading, const char *path, const char *pem, int size)
{
	BIO *bio = BIO_new_mem_buf(pem, size);
	X509 *x509 = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
	struct kube_certificate certificate = {.place = reading->place};
	struct tm until = {0};

	if (x509 && ASN1_TIME_to_tm(X509_get0_notAfter(x509), &until) == 1) {
		snprintf(certificate.path, sizeof(certificate.path), "%s", path);
		certificate.expiry_s = timegm(&until);
		certificate.is_ca = X509_check_ca(x509) != 0;
		certificate.is_skipped =
			reading->has_external_etcd && reading->place == PLACE_KUBEADM_PKI &&
			(strstr(path, "/pki/etcd/") || strstr(path, "/apiserver-etcd-client."));
		keep(reading, &certificate);
	}
	X509_free(x509);
	BIO_free(bio);
}

/* A kubeconfig has it on one line, in base64; where it names a file, that is found by itself. */
static void take_kubeconfig(struct reading *reading, const char *path)
{
	static const char field[] = "client-certificate-data:";
	char *text = strstr(reading->bytes, field);
	int size;

	if (!text)
		return;
	text += strlen(field);
	text += strspn(text, " \"");
	text[strcspn(text, " \"\r\n")] = 0;
	size = EVP_DecodeBlock((uint8_t *)text, (const uint8_t *)text, (int)strlen(text));
	if (size > 0)
		take_pem(reading, path, text, size);
}

/* --- files ------------------------------------------------------------------------------------ */

static void note_unreadable(struct reading *reading, const char *path)
{
	if ((errno == EACCES || errno == EPERM) && !reading->found->unreadable[0])
		snprintf(reading->found->unreadable, KUBE_PATH_BYTES, "%s", path);
}

static bool ends_with(const char *name, const char *end)
{
	size_t size = strlen(name), end_size = strlen(end);

	return size > end_size && !strcmp(name + size - end_size, end);
}

static void read_file(struct reading *reading, const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	ssize_t size = 0, more = 1;

	if (fd < 0) {
		note_unreadable(reading, path);
		return;
	}
	while (more > 0 && size < FILE_BYTES_MAX) {
		more = read(fd, reading->bytes + size, FILE_BYTES_MAX - (size_t)size);
		size += more > 0 ? more : 0;
	}
	close(fd);
	reading->bytes[size] = 0;
	if (ends_with(path, ".conf"))
		take_kubeconfig(reading, path);
	else
		take_pem(reading, path, reading->bytes, (int)size);
	OPENSSL_cleanse(reading->bytes, (size_t)size); /* a kubeconfig has a key, too */
}

/* Names as these programs give them; others would need quotes in metrics. */
static bool is_wanted(const char *name)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789_.-";

	return name[0] != '.' && !name[strspn(name, plain)] && strcmp(name, "kubelet.conf") != 0 &&
	       strcmp(name, "bootstrap-kubelet.conf") != 0;
}

static void read_folder(struct reading *reading, const char *folder, int depth)
{
	DIR *entries = opendir(folder);
	const struct dirent *entry;

	if (!entries) {
		note_unreadable(reading, folder);
		return;
	}
	while ((entry = readdir(entries)) && reading->found->files < KUBE_FILES_MAX) {
		char path[KUBE_PATH_BYTES];
		struct stat what;
		int size = snprintf(path, sizeof(path), "%s/%s", folder, entry->d_name);

		if (size < 0 || (size_t)size >= sizeof(path) || !is_wanted(entry->d_name))
			continue;
		reading->found->files++;
		if (stat(path, &what))
			note_unreadable(reading, path);
		else if (S_ISDIR(what.st_mode) && depth > 0)
			read_folder(reading, path, depth - 1);
		else if (S_ISREG(what.st_mode) &&
			 (ends_with(path, ".crt") || ends_with(path, ".conf")))
			read_file(reading, path);
	}
	closedir(entries);
}

void kube_certificates_read(const char *root, struct kube_certificates *ret_certificates)
{
	struct reading *reading = calloc(1, sizeof(*reading));
	char folder[KUBE_PATH_BYTES];

	*ret_certificates = (struct kube_certificates){0};
	if (!reading)
		return; /* the next look has them */
	reading->found = ret_certificates;
	snprintf(folder, sizeof(folder), "%s/etc/kubernetes/manifests/etcd.yaml", root);
	reading->has_external_etcd = access(folder, F_OK) && errno == ENOENT;
	for (unsigned i = 0; i < sizeof(places) / sizeof(*places); i++) {
		reading->place = i;
		snprintf(folder, sizeof(folder), "%s%s", root, places[i].folder);
		read_folder(reading, folder, places[i].depth);
	}
	free(reading);
}

void kube_certificates_read_k3s(const char *data_dir, struct kube_certificates *ret_certificates)
{
	struct reading reading = {.found = ret_certificates, .place = PLACE_K3S};
	char folder[KUBE_PATH_BYTES];

	*ret_certificates = (struct kube_certificates){0};
	snprintf(folder, sizeof(folder), "%s/server/tls", data_dir);
	read_folder(&reading, folder, DEPTH_MAX);
}

/* --- what they say ---------------------------------------------------------------------------- */

bool kube_certificate_is_k3s_leaf(const struct kube_certificate *certificate)
{
	return certificate->place == PLACE_K3S && !certificate->is_ca;
}

size_t kube_certificates_soon(const struct kube_certificates *certificates, int64_t now_s)
{
	size_t count = 0;

	while (count < certificates->count &&
	       certificates->soonest[count].expiry_s - now_s < KUBE_SOON_S)
		count++;
	return count;
}

const char *kube_certificate_mend(const struct kube_certificate *certificate)
{
	const struct place *place = &places[certificate->place];

	if (certificate->is_skipped)
		return "kubeadm does not renew the certificates of an external etcd. Switch the "
		       "API "
		       "server to those of kedge, which do not expire, and move the old files "
		       "away; see "
		       "\"Migrate a kubeadm cluster\" in the manual's how-to/migrate.md";
	return certificate->is_ca ? place->mend_ca : place->mend;
}

static void name_one(const struct kube_certificate *certificate, int64_t now_s, char *text)
{
	int64_t left_s = certificate->expiry_s - now_s;
	size_t used = strlen(text);

	snprintf(text + used, KUBE_TEXT_BYTES - used, "%s%s %s %s%s", used ? ", " : "",
		 certificate->path, left_s < 0 ? "expired" : "expires in",
		 COUNTED((left_s < 0 ? -left_s : left_s) / 86400, "day"), left_s < 0 ? " ago" : "");
}

bool kube_certificates_name(const struct kube_certificates *certificates, size_t at, int64_t now_s,
			    char text[KUBE_TEXT_BYTES])
{
	const char *mend = kube_certificate_mend(&certificates->soonest[at]);
	size_t soon = kube_certificates_soon(certificates, now_s);

	text[0] = 0;
	for (size_t i = 0; i < soon; i++) {
		if (kube_certificate_mend(&certificates->soonest[i]) != mend)
			continue;
		if (i < at)
			return false;
		name_one(&certificates->soonest[i], now_s, text);
	}
	return true;
}
