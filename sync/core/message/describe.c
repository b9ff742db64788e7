/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/message/describe.h"

#include "shim/base/plural.h"

#include <stdio.h>

static void describe_window(const struct window *window, char text[DESCRIPTION_BYTES])
{
	snprintf(text, DESCRIPTION_BYTES, "changes (%lld, %lld], group %d, %s%s%s",
		 (long long)window->from, (long long)window->to, window->group,
		 COUNTED(window->entry_count, "key"),
		 window->delta_is_whole ? ", complete vector" : "",
		 window->barrier     ? ", barrier"
		 : window->overtakes ? ", overtaking"
				     : "");
}

void describe_message(const struct message *message, size_t size, char text[DESCRIPTION_BYTES])
{
	if (message->kind == MESSAGE_WINDOW)
		describe_window(&message->as.window, text);
	else if (message->kind == MESSAGE_ACK)
		snprintf(text, DESCRIPTION_BYTES, "ack %lld, group %d",
			 (long long)message->as.ack.cursor, message->as.ack.group);
	else if (message->kind == MESSAGE_SESSION_PAGE)
		snprintf(text, DESCRIPTION_BYTES, "page of %s",
			 COUNTED(message->as.session_page.entry_count, "key"));
	else if (message->kind == MESSAGE_SEGMENT)
		snprintf(text, DESCRIPTION_BYTES, "segment at %llu of %llu, %zu bytes",
			 (unsigned long long)message->as.segment.offset,
			 (unsigned long long)message->as.segment.whole_bytes, size);
	else if (message->kind == MESSAGE_HELLO)
		snprintf(text, DESCRIPTION_BYTES, "hello, %s%zu hubs, %zu bytes",
			 message->as.hello.is_answer ? "answer, " : "",
			 message->as.hello.cloud_count, size);
	else
		snprintf(text, DESCRIPTION_BYTES, "%s, %zu bytes", message_name(message->kind),
			 size);
}

void describe_row(const struct log_row *row, char text[DESCRIPTION_BYTES])
{
	snprintf(text, DESCRIPTION_BYTES, "%s%s", row->merged ? "merged" : "written",
		 row->invisible ? ", not visible to clients" : "");
}
