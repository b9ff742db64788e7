/* SPDX-License-Identifier: Apache-2.0 */
/* config_help.c - `kedge serve --help`. */
#include "shim/app/config/config_internal.h"

#include "shim/output/paragraph.h"

#define GROUP_ROW(title, options, X) {title, 0 options(X)},
#define IGNORED_WORD(flag, is_bool) "--" flag " "

/* config_options has the options in the order of these groups. */
static const struct {
	const char *title;
	size_t count;
} groups[] = {OPTION_GROUPS(GROUP_ROW, CONFIG_ONE_MORE)};

/* The layout is that of etcd, because launchers such as envtest search it for flags. */
static void print_groups(void)
{
	const struct option *option = config_options;

	for (size_t group = 0; group < sizeof(groups) / sizeof(*groups); group++) {
		printf("\n%s:\n", groups[group].title);
		for (size_t i = 0; i < groups[group].count; i++, option++) {
			printf("  --%s '%s'\n    ", option->flag, option->fallback);
			paragraph_print(stdout, option->help, 4);
		}
	}
}

void config_print_help(void)
{
	const struct config_name *end = config_names + CONFIG_NAME_COUNT;

	printf("Serve the etcd v3 API from a local data directory.\n\n"
	       "Usage:\n"
	       "  kedge serve [flags]\n\n"
	       "Each flag is shown with its default. It is also a key of the configuration file\n"
	       "and an environment variable: --data-dir is data-dir and ETCD_DATA_DIR.\n");
	print_groups();
	printf("\nFlag names from older etcd versions:\n");
	for (const struct config_name *name = config_names; name < end; name++)
		if (name->successor)
			printf("  --%s: --%s%s%s\n", name->flag, name->successor,
			       name->value ? "=" : "", name->value ? name->value : "");
	printf("\nAccepted for compatibility with etcd and ignored:\n  ");
	paragraph_print(stdout, IGNORED_OPTIONS(IGNORED_WORD), 2);
}
