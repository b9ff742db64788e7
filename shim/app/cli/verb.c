/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/verb.h"

#include "shim/app/cli/location.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "shim/output/yaml_print.h"

#include <stdlib.h>

#define MESSAGE_BYTES (2 * PATH_MAX)

int verb_cannot(const char *problem, const char *operation_format, ...)
{
	char operation[MESSAGE_BYTES];
	va_list args;

	va_start(args, operation_format);
	vsnprintf(operation, sizeof(operation), operation_format, args);
	va_end(args);
	if (!strncmp(problem, "cannot ", strlen("cannot ")))
		plain_line(stderr, "kedge: %s", problem);
	else
		plain_line(stderr, "kedge: cannot %s: %s", operation, problem);
	return EXIT_FAILED;
}

int verb_usage_error(const struct invocation *call, const char *format, ...)
{
	char text[MESSAGE_BYTES];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	plain_line(stderr, "kedge: %s See `kedge help %s`.", text, call->command);
	return EXIT_USAGE;
}

/* Keeps the lines and quotes.  jansson does not escape every control character. */
int verb_print_json(const struct invocation *call, struct bytes json)
{
	if (call->format != OUTPUT_YAML)
		plain_write(stdout, PLAIN_JSON, json);
	else if (!yaml_print(json, stdout))
		return verb_cannot("the result is not valid JSON. Try --output json", "print YAML");
	return EXIT_OK;
}

int verb_print(const struct invocation *call, struct out *out)
{
	struct buffer text = BUFFER_INIT(4 * OUT_BYTES_MAX);
	enum err e = out_print(out, call->format == OUTPUT_TEXT ? OUT_TEXT : OUT_JSON, &text);
	int status = e ? verb_cannot(err_text(e), "print the result")
		       : verb_print_json(call, buffer_bytes(&text));

	buffer_fini(&text);
	out_fini(out);
	return status;
}

void verb_print_command(const char *before, const char *data_dir)
{
	char *word = plain_word(data_dir);

	printf("%s --data-dir %s\n", before, word ? word : "DIR");
	free(word);
}

void verb_print_start(const char *data_dir)
{
	if (location_is_of_service(data_dir))
		puts("Start it with: systemctl start kedge");
	else
		verb_print_command("Start it with: kedge serve", data_dir);
}

void verb_print_restart(const struct location *location)
{
	if (location->is_service)
		puts("    systemctl restart kedge");
	else
		verb_print_command("    kedge serve", location->data_dir);
}
