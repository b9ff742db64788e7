/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/flag.h"

#include <stddef.h>
#include <string.h>

const char *flag_value(int count, char **args, int *i, const char *flag)
{
	size_t length = strlen(flag);
	const char *arg = args[*i];

	if (!arg || strncmp(arg, flag, length) != 0)
		return NULL;
	if (arg[length] == '=')
		return arg + length + 1;
	return !arg[length] && *i + 1 < count ? args[++*i] : NULL;
}

bool flag_take(int count, char **args, int *i, const struct flag *flags)
{
	for (const struct flag *flag = flags; flag->name; flag++) {
		const char *value = flag->value ? flag_value(count, args, i, flag->name) : NULL;

		if (value)
			*flag->value = value;
		else if (flag->is_said && !strcmp(args[*i], flag->name))
			*flag->is_said = true;
		else
			continue;
		return true;
	}
	return false;
}
