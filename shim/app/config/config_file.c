/* SPDX-License-Identifier: Apache-2.0 */
/* config_file.c - the configuration file as bytes: YAML, or variables as systemd reads them. */
#include "shim/app/config/config_internal.h"

#include "shim/base/buffer.h"
#include "shim/base/input.h"
#include "shim/base/small_file.h"
#include "shim/base/yaml_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool config_load_file(struct config *config, const char *path, struct findings *findings)
{
	/* One byte more than is allowed tells the readers that it is too long. */
	struct buffer text = BUFFER_INIT(YAML_TEXT_BYTES_MAX + 1);
	int error = small_file_take(input_open(path, INPUT_WAIT_MS), &text);
	bool ok = false;

	if (error == EFBIG)
		error = 0;
	config->file = strdup(path);
	if (error || !config->file)
		findings_add(findings,
			     &(struct finding){
				     .level = FINDING_WRONG,
				     .where = path,
				     .subject = "cannot read the configuration file",
				     .text = strerror(error ? error : ENOMEM),
				     .mend = "check the file's path, owner and permissions",
			     });
	else if (config_is_variables(buffer_bytes(&text)))
		ok = config_read_variables(config, buffer_bytes(&text), findings);
	else
		ok = config_read_yaml(config, buffer_bytes(&text), findings);
	buffer_fini(&text);
	return ok;
}
