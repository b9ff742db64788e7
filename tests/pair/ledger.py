# SPDX-License-Identifier: Apache-2.0
"""A light write load for tests in which history can go back, and the check that no acknowledged write is lost."""
import base64
import http.client
import itertools
import json
import pathlib
import threading
import time

from hosts import until
from images import keys_in

REST_S = 0.15


def call(box, path, **message):
    """Returns None if the request fails."""
    connection = http.client.HTTPConnection(box.ip, 2379, timeout=3)
    try:
        connection.request("POST", "/v3/" + path, json.dumps(message))
        response = connection.getresponse()
        return json.load(response) if response.status == 200 else None
    except (OSError, http.client.HTTPException, ValueError):
        return None
    finally:
        connection.close()


class Ledger:
    """One client writes at each member. Every write has a new key, so no write hides the loss of another."""

    def __init__(self, boxes):
        self.boxes = boxes
        self.acknowledged = []
        self.destroyed = set()  # a fault removed the last copy
        self.unserved = set()  # acknowledged, and not served at the last check
        self.kept = set()
        for box in boxes:
            threading.Thread(target=self.write, args=(box,), daemon=True).start()

    def write(self, box):
        for number in itertools.count():
            key = f"{box.name}/{number}"
            if call(box, "kv/put", key=base64.b64encode(key.encode()).decode()):
                self.acknowledged.append(key)
            time.sleep(REST_S)

    def wait_for_write(self, box):
        count = len(self.acknowledged)
        until(f"{box.name} acknowledges a write",
              lambda: any(key.startswith(box.name + "/") for key in self.acknowledged[count:]))

    def note_destruction(self, removed, remaining):
        """Takes the images that a fault removes, and those of all disks after the fault."""
        self.destroyed |= (set().union(*(image.keys() for image in removed)) -
                           set().union(*(image.keys() for image in remaining)))

    def served(self, box):
        answer = until(f"{box.name} answers a read",
                       lambda: call(box, "kv/range", key="AA==", range_end="AA==", keys_only=True))
        return {base64.b64decode(pair["key"]).decode() for pair in answer.get("kvs", [])}

    def check(self, is_ordinary):
        """After an ordinary fault, a kept file is not enough: the pair must serve all that it served before."""
        acknowledged = set(self.acknowledged)
        first, second = (self.served(box) & acknowledged for box in self.boxes)
        if first != second:
            raise ValueError(f"only one member serves {sorted(first ^ second)}")
        unserved = acknowledged - first
        if is_ordinary and unserved - self.unserved:
            raise ValueError(f"acknowledged writes are no longer served: {sorted(unserved - self.unserved)}")
        paths = [path for box in self.boxes for path in box.kept_files()] if unserved else []
        self.kept = unserved & set().union(*(keys_in(pathlib.Path(path).read_bytes()) for path in paths))
        self.destroyed -= first | self.kept  # an image can bring a write back
        self.unserved = unserved
        lost = unserved - self.kept - self.destroyed
        if lost:
            raise ValueError(f"acknowledged writes are neither served nor in a reported file: {sorted(lost)}")

    def figures(self):
        return (f"{len(self.acknowledged)} writes acknowledged, {len(self.kept)} only in kept files, "
                f"{len(self.unserved - self.kept)} destroyed by the faults")
