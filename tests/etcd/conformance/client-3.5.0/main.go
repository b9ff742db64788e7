// SPDX-License-Identifier: Apache-2.0

// Client-3.5.0 writes, reads and watches a key with etcd's client 3.5.0, that of Kubernetes 1.22 and 1.23.
// It tells servers an authority that is no host, which stricter ones than Go's refuse.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func run(url string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}})
	if err != nil {
		return err
	}
	defer client.Close()
	put, err := client.Put(ctx, "client", "3.5.0")
	if err != nil {
		return fmt.Errorf("put: %w", err)
	}
	got, err := client.Get(ctx, "client")
	if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "3.5.0" {
		return fmt.Errorf("get: %v, %w", got, err)
	}
	heard := <-client.Watch(ctx, "client", clientv3.WithRev(put.Header.Revision))
	if err := heard.Err(); err != nil || len(heard.Events) != 1 {
		return fmt.Errorf("watch: %v, %w", heard, err)
	}
	return nil
}

func main() {
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
