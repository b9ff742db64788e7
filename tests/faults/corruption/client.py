# SPDX-License-Identifier: Apache-2.0
"""A client of etcd's JSON API that keeps its connection and logs in when the server asks for that."""
import base64
import collections
import http.client
import json

from machines import encode

Row = collections.namedtuple("Row", "value revision lease")  # a deletion has the value None
ROOT_USER = {"name": "root", "password": "secret"}


class Refused(OSError):
    """The server has answered with an error."""


class Client:
    def __init__(self, member):
        self.connection = http.client.HTTPConnection(member.address, timeout=20)
        self.headers = {}

    def send(self, path, message, headers):
        try:
            self.connection.request("POST", "/v3/" + path, json.dumps(message).encode(), headers)
            response = self.connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise OSError(f"{path}: {error!r}") from error
        if response.status != 200:
            raise Refused(f"{path}: {body.decode()[:200]}")
        return json.loads(body)

    def call(self, path, **message):
        try:
            return self.send(path, message, self.headers)
        except Refused as error:
            if not any(text in str(error) for text in ("user name is empty", "auth token", "auth store")):
                raise
        self.headers = {}
        self.headers = {"Authorization": self.send("auth/authenticate", ROOT_USER, {})["token"]}
        return self.send(path, message, self.headers)

    def enable_users(self):
        self.call("auth/user/add", **ROOT_USER)
        self.call("auth/role/add", name="root")
        self.call("auth/user/grant", user="root", role="root")
        self.call("auth/enable")

    def admits_anyone(self):
        try:
            return bool(self.send("kv/range", {"key": encode("any")}, {}))
        except OSError:
            return False

    def write(self, key, value, lease=0):
        answer = (self.call("kv/deleterange", key=encode(key)) if value is None else
                  self.call("kv/put", key=encode(key), value=encode(value), lease=lease))
        return Row(value, int(answer["header"]["revision"]), lease)

    def read(self, key, **options):
        """Returns the store's revision and the rows by key. A key that ends with a slash is a prefix."""
        if key.endswith("/"):
            options["range_end"] = encode(key[:-1] + "0")
        answer = self.call("kv/range", key=encode(key), **options)
        return int(answer["header"]["revision"]), {
            decode(row["key"]): Row(decode(row.get("value", "")), int(row["mod_revision"]), int(row.get("lease", 0)))
            for row in answer.get("kvs", [])}


def decode(text):
    return base64.b64decode(text).decode("latin-1")
