/* SPDX-License-Identifier: Apache-2.0 */
/* site_kubeconfig.h - `kedge fleet kubeconfig`, which derives a kubeconfig for a site's twin from
 * one for the fleet. */
#ifndef SHIM_APP_FLEET_SITE_KUBECONFIG_H
#define SHIM_APP_FLEET_SITE_KUBECONFIG_H

#include "shim/app/cli/invocation.h"

int site_kubeconfig_run(const struct invocation *call);

#endif
