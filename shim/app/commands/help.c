/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/help.h"

#include "shim/app/cli/verb.h"
#include "shim/app/commands/parse.h"
#include "shim/app/config/config.h"
#include "shim/base/exit.h"
#include "shim/output/paragraph.h"

#include <string.h>

#define LINE_BYTES 256
#define HELP_COLUMN 30 /* where the description of a flag begins */
#define SUMMARY_COLUMN 14 /* where the summary of a command begins in the overview */

/* --- text ------------------------------------------------------------------------------------- */

static void print_entry(FILE *to, const char *name, const char *text, int column)
{
	int used = fprintf(to, "  %s", name);

	if (used + 2 > column) {
		fputc('\n', to);
		used = 0;
	}
	fprintf(to, "%*s", column - used, "");
	paragraph_print(to, text, column);
}

__attribute__((format(printf, 2, 3))) static void append(char line[LINE_BYTES], const char *format,
							 ...)
{
	size_t used = strlen(line);
	va_list args;

	va_start(args, format);
	vsnprintf(line + used, LINE_BYTES - used, format, args);
	va_end(args);
}

static const char *synopsis(const struct command *command, char line[LINE_BYTES])
{
	const struct command_flag *flag;

	snprintf(line, LINE_BYTES, "kedge %s", command->name);
	if (command_is_group(command))
		append(line, " COMMAND");
	if (command->argument)
		append(line, " %s", command->argument);
	for (size_t i = 0; (flag = command_flag_at(command, i)); i++)
		if (flag->is_required)
			append(line, " %s %s", flag->name, flag->value);
	if (command->traits || command->flags || command_is_group(command))
		append(line, " [flags]");
	return line;
}

/* "-o, --output text|json|yaml" */
static const char *flag_label(const struct command_flag *flag, char line[LINE_BYTES])
{
	line[0] = 0;
	if (flag->aliases && flag->aliases[1] != '-')
		append(line, "%.2s, ", flag->aliases);
	append(line, "%s", flag->name);
	if (flag->value)
		append(line, flag->is_value_optional ? " [%s]" : " %s", flag->value);
	return line;
}

/* The overview lists these commands before and after the areas, instead of in their own. */
static const char *const first_commands[] = {"setup", "serve", "status", "doctor",    "snapshot",
					     "site",  "join",  "twin",	 "conflicts", NULL};
static const char *const systemd_commands[] = {"witness", "k3s", "upgrade", NULL};

static bool is_listed(const char *const *names, const struct command *command)
{
	for (; *names; names++)
		if (strcmp(*names, command->name) == 0)
			return true;
	return false;
}

static void print_selection(FILE *to, const char *title, const char *const *names)
{
	fprintf(to, "\n%s:\n", title);
	for (; *names; names++)
		print_entry(to, *names, command_find(*names)->summary, SUMMARY_COLUMN);
}

/* Prints nothing, not even the title, if the selections have all commands of the area. */
static void print_area(FILE *to, const struct command_area *area)
{
	bool has_title = false;

	for (const struct command *command = area->commands; command->name; command++) {
		if (!command_word_in(command, NULL) || is_listed(first_commands, command) ||
		    is_listed(systemd_commands, command))
			continue;
		if (!has_title)
			fprintf(to, "\n%s:\n", area->title);
		has_title = true;
		print_entry(to, command->name, command->summary, SUMMARY_COLUMN);
	}
}

static void print_overview(FILE *to)
{
	fputs("kedge is an etcd-compatible datastore for Kubernetes at the edge.\n\n"
	      "Usage: kedge COMMAND [flags]\n",
	      to);
	print_selection(to, "Start with these commands", first_commands);
	for (const struct command_area *area = command_areas; area->title; area++)
		print_area(to, area);
	print_selection(to, "Commands that systemd runs for you", systemd_commands);
	fputs("\nRun `kedge help COMMAND` for the flags and examples of a command.\n"
	      "To get started, run `kedge serve --data-dir DIR`, then start kube-apiserver with\n"
	      "--etcd-servers=http://127.0.0.1:2379.\n",
	      to);
}

static void print_lists(const struct command *command, FILE *to)
{
	const struct command_flag *flag;
	const struct command *member;
	char line[LINE_BYTES];

	if (command_is_group(command))
		fputs("\nCommands:\n", to);
	for (size_t i = 0; (member = command_at(i)); i++)
		if (command_word_in(member, command))
			print_entry(to, command_word_in(member, command), member->summary, 16);
	if (command_flag_at(command, 0))
		fputs("\nFlags:\n", to);
	for (size_t i = 0; (flag = command_flag_at(command, i)); i++)
		if (flag->help)
			print_entry(to, flag_label(flag, line), flag->help, HELP_COLUMN);
}

void help_print(const struct command *command, FILE *to)
{
	char line[LINE_BYTES];

	if (!command) {
		print_overview(to);
		return;
	}
	fprintf(to, "%s.\n\nUsage:\n  %s\n", command->summary, synopsis(command, line));
	if (command->details) {
		fputc('\n', to);
		paragraph_print(to, command->details, 0);
	}
	print_lists(command, to);
	if (command->examples)
		fputs("\nExamples:\n", to);
	for (const char *at = command->examples; at && *at; at += *at == '\n') {
		int size = (int)strcspn(at, "\n");

		fprintf(to, "  %.*s\n", size, at);
		at += size;
	}
	if (command->aliases && command->aliases[0] != '-')
		fprintf(to, "\nAlias: kedge %s\n", command->aliases);
	if (command_is_group(command))
		fprintf(to, "\nRun `kedge help %s COMMAND` for flags and examples.\n",
			command->name);
}

/* --- JSON ------------------------------------------------------------------------------------- */

static void put_text(struct out *out, const char *name, const char *text)
{
	out_bytes(out, name, bytes_of_string(text ? text : ""));
}

static void put_list(struct out *out, const char *name, const char *list)
{
	out_begin_list(out, name);
	while (list && *list) {
		size_t size = strcspn(list, "|");

		out_bytes(out, NULL, bytes_of(list, size));
		list += size + (list[size] == '|');
	}
	out_end(out);
}

static void put_flag(struct out *out, const struct command_flag *flag)
{
	char line[LINE_BYTES];

	out_begin(out, NULL);
	put_text(out, "name", flag->name);
	put_list(out, "aliases", flag->aliases);
	put_text(out, "value", flag->value);
	put_list(out, "choices", flag->kind == FLAG_CHOICE ? flag->value : NULL);
	put_text(out, "label", flag_label(flag, line));
	out_truth(out, "required", flag->is_required);
	put_text(out, "help", flag->help);
	out_end(out);
}

static void put_command(struct out *out, const char *area, const struct command *command)
{
	const struct command_flag *flag;
	char line[LINE_BYTES];

	out_begin(out, NULL);
	put_text(out, "name", command->name);
	put_list(out, "aliases", command->aliases);
	put_text(out, "area", area);
	out_truth(out, "group", command_is_group(command));
	put_text(out, "usage", synopsis(command, line));
	put_text(out, "argument", command->argument);
	put_text(out, "summary", command->summary);
	put_text(out, "details", command->details);
	put_text(out, "examples", command->examples);
	out_begin_list(out, "flags");
	for (size_t i = 0; (flag = command_flag_at(command, i)); i++)
		if (flag->help)
			put_flag(out, flag);
	out_end(out);
	out_end(out);
}

static int print_table(const struct invocation *call, const struct command *only)
{
	struct out out;

	out_init(&out);
	out_begin_list(&out, "commands");
	for (const struct command_area *area = command_areas; area->title; area++)
		for (const struct command *command = area->commands; command->name; command++)
			if (!only || command == only || command_word_in(command, only))
				put_command(&out, area->title, command);
	out_end(&out);
	return verb_print(call, &out);
}

int help_main(int word_count, char **words)
{
	const struct command *self = command_find("help"), *topic = NULL;
	struct command without_argument = *self;
	struct invocation call = {0};

	if (parse_wants_help(word_count, words)) {
		help_print(self, stdout);
		return EXIT_OK;
	}
	if (word_count && words[0][0] != '-' && !(topic = parse_command(&word_count, words, false)))
		return EXIT_USAGE;
	without_argument.argument = NULL;
	if (!parse_words(&without_argument, word_count, words, &call))
		return EXIT_USAGE;
	if (call.format != OUTPUT_TEXT)
		return print_table(&call, topic);
	if (topic == command_find("serve"))
		config_print_help();
	else
		help_print(topic, stdout);
	return EXIT_OK;
}
