/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/serve.h"
