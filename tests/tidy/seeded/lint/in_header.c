/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/tidy/seeded/lint/in_header.h"
