# SPDX-License-Identifier: Apache-2.0
"""The oracle of volumes.py: no file of a volume disappears before its expiry, and every expired volume is deleted.

The provisioner's journal says when files were deleted. The earliest expiry comes from what the site's API server has
shown, and from what the users have asked for. A late observation can only make that time earlier, so a busy machine
causes no false alarm."""
import collections
import dataclasses
import datetime
import json
import threading
import time

from api import CLAIM, VOLUME
from checks import Failed

KEPT_UNTIL = "kedge.dev/kept-until"
POLICY = "persistentVolumeReclaimPolicy"


def seconds(timestamp):
    return datetime.datetime.fromisoformat(timestamp.replace("Z", "+00:00")).timestamp()


def annotation(volume):
    return volume["metadata"].get("annotations", {}).get(KEPT_UNTIL)


def announced_expiry(volume):
    return seconds(annotation(volume)) if annotation(volume) else 0


def is_kept(volume):
    return volume["spec"][POLICY] == "Retain" and annotation(volume) is not None


def is_retained(volume):
    return volume["spec"][POLICY] == "Retain" and annotation(volume) is None


def is_released(volume):
    return volume["status"].get("phase") == "Released"


def user_of(volume, claims):
    """The UID of the claim that uses the volume, or None."""
    claim = claims.get(volume["spec"].get("claimRef", {}).get("uid"))
    if claim and claim["spec"].get("volumeName") in (None, volume["metadata"]["name"]):
        return claim["metadata"]["uid"]
    return None


def state(volume):
    return (f"{volume['status'].get('phase')}, {volume['spec'][POLICY]}, kept until {annotation(volume)}, claim "
            + "/".join(volume["spec"].get("claimRef", {}).get(field, "-") for field in ("namespace", "name", "uid")))


@dataclasses.dataclass
class Record:
    used_at: float = 0  # The volume had a claim at this time or later.
    announced: float = 0  # the latest time that the annotation has had
    claims: set = dataclasses.field(default_factory=set)  # the UIDs of all that have used the volume
    policies: set = dataclasses.field(default_factory=set)  # all that users have asked for
    retained_at: int = None  # a revision of the site at which a user's Retain was in effect
    awaited_by: str = None  # the UID of a claim that has asked for the kept volume before its expiry
    is_deleted: bool = False
    is_freed: bool = False  # A user has asked for Delete, and saw that the volume had no claim.
    may_be_orphan: bool = False  # A restore has removed the only copy of the object.
    state: str = None


class Oracle:
    def __init__(self, provisioner, term_s, note):
        self.provisioner, self.term_s, self.note = provisioner, term_s, note
        self.records, self.counts = collections.defaultdict(Record), collections.Counter()
        self.judged = 0  # lines of the journal
        self.lock, self.stopped, self.error = threading.Lock(), threading.Event(), None

    def start(self, api):
        """`api` is a connection to the site that nobody else uses."""
        def observe_until_stopped():
            try:
                while not self.stopped.wait(0.3):
                    with self.lock:
                        self.observe(api)
            except Exception as error:
                self.error = error
        threading.Thread(target=observe_until_stopped, daemon=True).start()

    def check(self):
        if self.error:
            raise self.error

    def observe(self, api):
        began = time.time()
        claims = {claim["metadata"]["uid"]: claim for claim in api.list(CLAIM, None)}
        volumes = api.list(VOLUME)
        ended = time.time()
        wishes = {claim["spec"].get("volumeName"): uid for uid, claim in claims.items()
                  if "deletionTimestamp" not in claim["metadata"]}
        self.judge_wishes(wishes)
        self.judge_deletions()  # The lists may be newer than these deletions, so they must not count yet.
        for volume in volumes:
            name = volume["metadata"]["name"]
            record = self.records[name]
            if claim := user_of(volume, claims):
                record.used_at = began
                record.claims.add(claim)
            record.announced = max(record.announced, announced_expiry(volume))
            if is_kept(volume) and announced_expiry(volume) > ended and not record.is_deleted:
                record.awaited_by = wishes.get(name)
            if is_retained(volume) and record.policies == {"Retain"} and not record.retained_at:
                record.retained_at = int(volume["metadata"]["resourceVersion"])
            if record.state != state(volume):
                record.state = state(volume)
                self.note(f"the site shows {name}: {record.state}")

    def judge_wishes(self, wishes):
        """A restored claim ends the term, unless it is deleted again before it has got its volume."""
        for name, record in self.records.items():
            if record.awaited_by != wishes.get(name):
                record.awaited_by = None
            if record.awaited_by and record.is_deleted and not record.is_freed:
                raise Failed(f"the files of {name} were lost although its claim was restored before the expiry")

    def judge_deletions(self):
        for line in self.provisioner.journal.read_text().split("\n")[self.judged:-1]:
            self.judged += 1
            entry = json.loads(line)
            name = entry["volume"]["metadata"]["name"]
            self.note(f"the provisioner has deleted {name}: {state(entry['volume'])}")
            record = self.records[name]
            if not record.is_freed and (reason := self.objection(record, entry["volume"], entry["time"])):
                raise Failed(f"the files of {name} were lost {reason}")
            record.is_deleted = True
            self.counts["freed" if record.is_freed else "expired"] += 1

    def objection(self, record, volume, deleted_at):
        unused_s = deleted_at - max(record.used_at, seconds(volume["metadata"]["creationTimestamp"]))
        if unused_s < self.term_s:
            return f"at most {unused_s:.1f} s after it had a claim, instead of {self.term_s} s"
        if (early_s := max(record.announced, announced_expiry(volume)) - deleted_at) > 0:
            return f"{early_s:.1f} s before the time in its annotation"
        # A Retain that arrives after the expiry can be too late for the provisioner.
        if record.policies == {"Retain"} and 0 < (record.retained_at or 0) < int(volume["metadata"]["resourceVersion"]):
            return "although a user's Retain was in effect at the site"
        return None

    def user_asks(self, volume, policy):
        """Call this before the request, whose outcome may stay unknown. `volume` is what the user sees."""
        with self.lock:
            record = self.records[volume["metadata"]["name"]]
            record.policies.add(policy)
            record.is_freed |= policy == "Delete" and (is_kept(volume) or is_released(volume))

    def note_site_restore(self):
        """It can undo a Retain or an undelete. The caller holds the lock."""
        for record in self.records.values():
            record.retained_at = record.awaited_by = None

    def excuse_orphans(self, before, after):
        """The arguments are the names of the volumes that either side had before and after a restore."""
        for name in self.provisioner.directories() - after:
            if name in before or not self.records[name].state:
                self.records[name].may_be_orphan = True

    def leftovers(self, volumes):
        """Describes what has still to be deleted, if no claim is left. It omits what a user has retained."""
        found = {volume["metadata"]["name"]: volume for volume in volumes}
        with self.lock:
            return [f"{name} is not deleted: {state(volume)}" for name, volume in found.items()
                    if not (is_retained(volume) and is_released(volume) and "Retain" in self.records[name].policies)
                    ] + [f"{name} has files, but no object" for name in self.provisioner.directories() - set(found)
                         if not self.records[name].may_be_orphan]
