/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/setup.h"
