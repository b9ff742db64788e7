/* SPDX-License-Identifier: Apache-2.0 */
/* object_display.h - changes that a decoded object needs before people see it.
 *
 * Both functions modify the object.  They return false if there is no memory; the object must not
 * be shown then. */
#ifndef SYNC_CORE_OBJECT_OBJECT_DISPLAY_H
#define SYNC_CORE_OBJECT_OBJECT_DISPLAY_H

#include <jansson.h>
#include <stdbool.h>

/* Not valid base64, so an apiserver refuses a Secret that is applied with this value. */
#define OBJECT_HIDDEN "<hidden>"

/* Does what an apiserver does when it reads an object of its own release: it converts a
 * CustomResourceDefinition from v1beta1 to v1, and gives a new claim the phase Pending. */
bool object_display_as_served(json_t *object);
/* Replaces the values of a Secret, and the annotations in which tools keep a copy of them. */
bool object_display_hide_secrets(json_t *object);

#endif
