/* SPDX-License-Identifier: Apache-2.0 */
/* yaml_print.h - prints a JSON document as block-style YAML with the same content. */
#ifndef SHIM_OUTPUT_YAML_PRINT_H
#define SHIM_OUTPUT_YAML_PRINT_H

#include "shim/base/bytes.h"

#include <stdbool.h>
#include <stdio.h>

/* False: the text is not JSON, or memory is exhausted.  Nothing was printed then. */
bool yaml_print(struct bytes json, FILE *to);

#endif
