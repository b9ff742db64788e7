#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""static_pool.py KEDGE : the only volume of a class is freed when a Pod has waited five minutes for one.

It runs a real scheduler and controller manager. The controller manager itself deletes a hostPath volume below /tmp."""
import pathlib
import sys
import tempfile

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("../lib", "controllers")]
from api import CLAIM, NAMESPACE, VOLUME  # noqa: E402
from checks import PATIENCE_S, eventually, happens, require  # noqa: E402
from machines import hub_and_site, run_all  # noqa: E402
from programs import ControllerManager, Program, SiteApiServer, kube_bin  # noqa: E402

MODES = "Immediate", "WaitForFirstConsumer"


def create_pod(api, name, claim_class):
    api.create(CLAIM, name, spec={"storageClassName": claim_class, "accessModes": ["ReadWriteOnce"],
                                  "resources": {"requests": {"storage": "1Gi"}}})
    api.create("Pod", name, spec={
        "containers": [{"name": "db", "image": "none.invalid/db:1"}], "terminationGracePeriodSeconds": 0,
        "tolerations": [{"operator": "Exists"}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]})


def pool(site, mode):
    _, shop = hub_and_site(site)
    server = SiteApiServer(site, "apiserver")
    api = server.start(shop.address)
    ControllerManager(site, "controllers").start(server)
    Program(site, "scheduler").spawn(kube_bin() + "/kube-scheduler", "--leader-elect=false", "--secure-port=0",
                                     "--kubeconfig", server.directory / "pki/admin.conf")
    api.create("Namespace", NAMESPACE)
    api.request("POST", "/api/v1/nodes", {"metadata": {"name": "box"}, "status": {"allocatable": {"pods": "9"}}})
    api.request("POST", "/apis/storage.k8s.io/v1/storageclasses", {
        "metadata": {"name": "pool"}, "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": mode})
    with tempfile.TemporaryDirectory(dir="/tmp") as disk:
        data = pathlib.Path(disk, "only/data")
        data.parent.mkdir()
        data.touch()
        api.create(VOLUME, "only", spec={
            "storageClassName": "pool", "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"],
            "persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": str(data.parent)}})
        create_pod(api, "first", "pool")
        eventually("the volume is bound", lambda: api.get(VOLUME, "only")["status"]["phase"] == "Bound")
        api.delete("Pod", "first")
        api.delete(CLAIM, "first")
        eventually("the volume is released", lambda: api.get(VOLUME, "only")["status"]["phase"] == "Released")
        create_pod(api, "second", "pool")
        require("it is kept at first", data.exists())
        is_deleted = happens(lambda: not api.get(VOLUME, "only"), 300 + PATIENCE_S, pause_s=2)
        require(f"it is deleted: {api.get('Pod', 'second')['status']}", is_deleted and not data.exists())
    require("the log has the cause", "unbound for five minutes" in shop.log.read_text())


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or ["pool:" + mode for mode in MODES]))
