/* SPDX-License-Identifier: Apache-2.0 */
/* static.c - linked only into the static binary, which must work on any distribution.
 *
 * A static program must not load the machine's modules, because they need the machine's C library.
 * glibc and OpenSSL would do that if their configuration named one.  The modules of iconv and of
 * SQLite stay unused, because kedge sets no locale and enables no extension. */
#include <nss.h>
#include <openssl/crypto.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <unistd.h>

/* "files" and "dns" are built in.  deploy/machine/system/accounts.h finds the users of other
 * sources. */
static void use_built_in_name_services(void)
{
	static const char *const databases[] = {
		"aliases",  "ethers",	"group",  "gshadow",   "initgroups",
		"netgroup", "networks", "passwd", "protocols", "publickey",
		"rpc",	    "services", "shadow",
	};

	__nss_configure_lookup("hosts", "files dns");
	for (size_t i = 0; i < sizeof(databases) / sizeof(*databases); i++)
		__nss_configure_lookup(databases[i], "files");
}

/* OpenSSL knows only the path of the distribution that has built it. */
static void find_system_certificates(void)
{
	static const char *const bundles[] = {
		"/etc/ssl/certs/ca-certificates.crt",
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
		"/etc/ssl/ca-bundle.pem",
		"/etc/ssl/cert.pem",
	};

	if (!access(X509_get_default_cert_dir(), F_OK))
		return;
	for (size_t i = 0; i < sizeof(bundles) / sizeof(*bundles); i++)
		if (!access(bundles[i], R_OK))
			setenv(X509_get_default_cert_file_env(), bundles[i], 0);
}

__attribute__((constructor)) static void prepare_libraries(void)
{
	use_built_in_name_services();
	/* The first call decides, so it includes the option of main(). */
	OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
	find_system_certificates();
}
