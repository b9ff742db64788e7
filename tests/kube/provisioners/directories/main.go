// SPDX-License-Identifier: Apache-2.0

// A provisioner that gives each volume a directory with one file, as local-path does, but without Pods. The upstream
// library decides when a volume is created and deleted.
//
// Before it deletes a directory, it appends a line to the journal, with the time and the volume as the library saw it.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"
)

const name = "directories.kedge.invalid"

type directories struct {
	root    string
	journal *os.File
}

// The volume does not name its path, because kedge would free it early on a machine whose disk is almost full.
func (d directories) Provision(_ context.Context, options controller.ProvisionOptions) (
	*core.PersistentVolume, controller.ProvisioningState, error) {
	claim, path := options.PVC, filepath.Join(d.root, options.PVName)
	if err := os.MkdirAll(path, 0o755); err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	if err := os.WriteFile(filepath.Join(path, "rows"), []byte(claim.Name), 0o644); err != nil {
		return nil, controller.ProvisioningFinished, err
	}
	return &core.PersistentVolume{
		Name: options.PVName,
		Spec: core.PersistentVolumeSpec{
			PersistentVolumeReclaimPolicy: *options.StorageClass.ReclaimPolicy,
			AccessModes:                   claim.Spec.AccessModes,
			Capacity:                      claim.Spec.Resources.Requests,
			CSI:                           &core.CSIPersistentVolumeSource{Driver: name, VolumeHandle: options.PVName},
		},
	}, controller.ProvisioningFinished, nil
}

func (d directories) Delete(_ context.Context, volume *core.PersistentVolume) error {
	path := filepath.Join(d.root, volume.Name)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil // A restore has brought back the object of a deleted volume.
	}
	entry := map[string]any{"time": float64(time.Now().UnixMicro()) / 1e6, "volume": volume}
	if err := json.NewEncoder(d.journal).Encode(entry); err != nil {
		return err
	}
	return os.RemoveAll(path)
}

func main() {
	kubeconfig := flag.String("kubeconfig", "", "the kubeconfig of the cluster")
	root := flag.String("root", "", "the directory for the volumes")
	journalPath := flag.String("journal", "", "the file that lists the deletions")
	flag.Parse()
	if *kubeconfig == "" || *root == "" || *journalPath == "" {
		log.Fatal("--kubeconfig, --root and --journal are required")
	}
	config, err := clientcmd.BuildConfigFromFlags("", *kubeconfig)
	if err != nil {
		log.Fatal(err)
	}
	config.QPS, config.Burst = 500, 1000
	journal, err := os.OpenFile(*journalPath, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	// By default, the library waits 10 s or more before each retry, and gives up after some.
	ctx := context.Background()
	controller.NewProvisionController(ctx, kubernetes.NewForConfigOrDie(config), name, directories{*root, journal},
		controller.LeaderElection(false),
		controller.RateLimiter(workqueue.NewTypedItemExponentialFailureRateLimiter[string](time.Second/10, time.Second)),
		controller.FailedProvisionThreshold(0),
		controller.FailedDeleteThreshold(0),
		controller.CreateProvisionedPVInterval(time.Second),
		controller.CreateProvisionedPVRetryCount(600),
	).Run(ctx)
}
