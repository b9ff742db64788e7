/* SPDX-License-Identifier: Apache-2.0 */
int read_null(void);

int read_null(void)
{
	int *pointer = 0;

	return *pointer;
}
