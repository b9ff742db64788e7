/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/credentials.h"

#include <stdlib.h>

static char *text_of(const struct buffer *buffer)
{
	struct bytes bytes = buffer_bytes(buffer);

	return strndup((const char *)bytes.data, bytes.size);
}

void enrol_credentials_fini(struct enrol_credentials *credentials)
{
	free(credentials->ca);
	free(credentials->certificate);
	free(credentials->key);
}

bool credentials_copy(const struct buffer *ca, const struct buffer *certificate,
		      const struct buffer *key, struct enrol_credentials *ret_credentials)
{
	struct enrol_credentials texts = {text_of(ca), text_of(certificate), text_of(key)};

	if (texts.ca && texts.certificate && texts.key) {
		*ret_credentials = texts;
		return true;
	}
	enrol_credentials_fini(&texts);
	return false;
}
