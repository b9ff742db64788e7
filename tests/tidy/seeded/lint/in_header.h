/* SPDX-License-Identifier: Apache-2.0 */
static inline int is_same(int number)
{
	return number == number;
}
