/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/verb/verb.h"

#include "shim/base/exit.h"
#include "shim/base/plain.h"

#include <stdlib.h>

bool verb_wants_help(int count, char *const *words)
{
	for (int i = 0; i < count; i++)
		if (!strcmp(words[i], "--help") || !strcmp(words[i], "-h"))
			return true;
	return false;
}

int verb_usage(const char *usage, int status)
{
	fputs(usage, status == EXIT_OK ? stdout : stderr);
	return status;
}

int verb_fail(const char *verb, const char *problem)
{
	plain_line(stderr, "kedge %s: %s", verb, problem);
	return EXIT_FAILED;
}

const char *verb_data_dir(const char *said)
{
	const char *folder = said ? said : getenv("ETCD_DATA_DIR");

	return folder && *folder ? folder : DEFAULT_DATA_DIR;
}

void verb_print_command(const char *before, const char *data_dir)
{
	char *word = plain_word(data_dir);

	printf("%s --data-dir %s\n", before, word ? word : "DIR");
	free(word);
}

enum err verb_print(struct out *out, enum out_form form)
{
	struct buffer text = BUFFER_INIT(4 * OUT_BYTES_MAX);
	enum err e = out_print(out, form, &text);

	if (!e)
		fwrite(buffer_bytes(&text).data, 1, text.size, stdout);
	buffer_fini(&text);
	out_fini(out);
	return e;
}
