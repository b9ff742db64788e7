/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/message/tell.h"

#include "shim/base/plural.h"

#include <stdio.h>

static void tell_window(const struct window *window, char text[TELL_BYTES])
{
	snprintf(text, TELL_BYTES, "changes (%lld, %lld], group %d, %s%s%s",
		 (long long)window->from, (long long)window->to, window->group,
		 COUNTED(window->entry_count, "key"),
		 window->delta_is_whole ? ", complete vector" : "",
		 window->barrier ? ", barrier" : "");
}

void tell_message(const struct message *message, size_t size, char text[TELL_BYTES])
{
	if (message->kind == MESSAGE_WINDOW)
		tell_window(&message->as.window, text);
	else if (message->kind == MESSAGE_ACK)
		snprintf(text, TELL_BYTES, "ack %lld, group %d", (long long)message->as.ack.cursor,
			 message->as.ack.group);
	else if (message->kind == MESSAGE_SESSION_PAGE)
		snprintf(text, TELL_BYTES, "page of %s",
			 COUNTED(message->as.session_page.entry_count, "key"));
	else if (message->kind == MESSAGE_HELLO)
		snprintf(text, TELL_BYTES, "hello, %s%zu hubs, %zu bytes",
			 message->as.hello.is_answer ? "answer, " : "",
			 message->as.hello.cloud_count, size);
	else
		snprintf(text, TELL_BYTES, "%s, %zu bytes", message_name(message->kind), size);
}

void tell_row(const struct log_row *row, bool is_claimed, char text[TELL_BYTES])
{
	snprintf(text, TELL_BYTES, "%s%s%s", row->merged ? "merged" : "written",
		 row->invisible ? ", not visible to clients" : "", is_claimed ? ", claimed" : "");
}
