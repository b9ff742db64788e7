/* SPDX-License-Identifier: Apache-2.0 */
/* inspect_rig.h - two whole sites, a hub and berlin, and a person at each who asks. */
#ifndef TESTS_UNIT_INSPECT_INSPECT_RIG_H
#define TESTS_UNIT_INSPECT_INSPECT_RIG_H

#include "sync/inspect/inspect.h"
#include "tests/unit/engine/engine_rig.h"

#include <jansson.h>

#define HUB 0
#define BERLIN 1
#define ANSWER_BYTES_MAX (1 << 20)

#define WEB "/registry/deployments/shop/web"
#define APP "/registry/configmaps/shop/app"

extern struct engine_rig rig;
extern struct inspect *inspects[2];

void begin(void);
void end(void);
void begin_inspect(size_t site);	       /* of a site that was started again */
struct store_reader *next_reader(size_t site); /* with which the next question is answered */
/* Starts the site again with what stands below `gates:` in a rule file: "{secrets: hold}". */
void set_gates(size_t site, const char *yaml);
void meet(void); /* connects, and all come to rest */
void part(void);

/* Words with blanks between them; the answer is in `answer` and `status`. */
const char *ask(size_t site, const char *question);
extern char answer[ANSWER_BYTES_MAX];
extern enum answer_status status;
void says(const char *text);
/* The same for table rows: a blank in the text matches any number of blanks. */
void says_row(const char *text);
void says_not(const char *text);
json_t *parsed(void); /* the caller's */
size_t count_in(const char *list);
void expect_counts(size_t site, int64_t open, int64_t quiet, int64_t held);

/* Valid until the next one. */
const char *deployment(unsigned generation, unsigned replicas, const char *image, const char *tier);
const char *config_map(const char *uid, const char *color, const char *size);
/* A deployment that the hub made and both changed apart: other images, other labels. */
void two_images(void);

#endif
