/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade_source.h - the files with which a machine allows upgrades from the hub. */
#ifndef DEPLOY_MACHINE_SYSTEM_UPGRADE_SOURCE_H
#define DEPLOY_MACHINE_SYSTEM_UPGRADE_SOURCE_H

#define UPGRADE_SOURCE_DIR "/etc/kedge/upgrades"
/* Upgrades are allowed while this file exists. */
#define UPGRADE_SOURCE_FILE UPGRADE_SOURCE_DIR "/kedge.sources"
#define UPGRADE_KEY_FILE UPGRADE_SOURCE_DIR "/release.gpg"
#define UPGRADE_AUTH_FILE UPGRADE_SOURCE_DIR "/auth.conf" /* only if the URL has a password */
#define UPGRADE_TIMER "kedge-upgrade.timer"

#endif
