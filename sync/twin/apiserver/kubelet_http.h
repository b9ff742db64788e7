/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_http.h - parses the requests that an API server sends to a kubelet, and builds refusals.
 *
 * The site validates names, parameters and headers, so this module only separates them.
 * Ownership: results point into the head.  Pure; any thread. */
#ifndef SYNC_TWIN_APISERVER_KUBELET_HTTP_H
#define SYNC_TWIN_APISERVER_KUBELET_HTTP_H

#include "shim/base/buffer.h"
#include "sync/core/message/access.h"

#define KUBELET_HEAD_BYTES_MAX (16 * 1024)
#define KUBELET_MESSAGE_BYTES_MAX 2048 /* A longer message in a refusal is truncated. */
#define KUBELET_REFUSAL_BYTES_MAX (16 * 1024)

/* Returns the target of a complete head that has this method, or nothing. */
struct bytes kubelet_http_target(struct bytes head, const char *method);
/* Returns false unless the head is a complete request for logs, exec, attach or port-forward. */
bool kubelet_http_parse(struct bytes head, struct access_request *ret_request);
/* Returns the value of the first header with this name, or nothing. */
struct bytes kubelet_http_header(struct bytes head, const char *name);
/* Returns the key of a WebSocket handshake that prefers kubectl's protocol, or NULL. */
const uint8_t *kubelet_http_websocket_key(struct bytes head);
/* Appends a response to `head` that makes kubectl print the message and fail.  The head may be
 * invalid.  Returns false if there is not enough memory. */
bool kubelet_http_refuse(struct bytes head, int status, const char *message, struct buffer *out);

#endif
