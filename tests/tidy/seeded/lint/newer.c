/* SPDX-License-Identifier: Apache-2.0 */
#include <stddef.h>

struct twice {
	int b;
};

int sum(int a, int b, int c, int d, int e, int f, int g)
{
	return a + b + c + d + e + f + g;
}
