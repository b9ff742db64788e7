// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net/http"
	"time"
)

const (
	listsNamespace = "lists"
	listsObjects   = 100
	listsPause     = 20 * time.Millisecond // between two writes of another kind
)

// runLists lists ConfigMaps as kubectl does, which must show everything that was acknowledged, while somebody
// writes objects of another kind.
func runLists(o options) error {
	api, err := newAPIClient(o)
	if err != nil {
		return err
	}
	create := func(path string, body any) error {
		status, raw, err := api.request(http.MethodPost, path, "application/json", body)
		if err != nil || (status != http.StatusCreated && status != http.StatusConflict) {
			return fmt.Errorf("%s takes nothing: status %d: %s %v", path, status, firstBytes(raw), err)
		}
		return nil
	}
	if err := create("/api/v1/namespaces", map[string]any{"metadata": meta{Name: listsNamespace}}); err != nil {
		return err
	}
	folder := "/api/v1/namespaces/" + listsNamespace
	for i := range listsObjects {
		if err := create(folder+"/configmaps", configMap{Metadata: meta{Name: fmt.Sprintf("c%d", i)}}); err != nil {
			return err
		}
	}
	end := time.Now().Add(time.Duration(o.seconds) * time.Second)
	wrote := startOther(end, func(turn int) error {
		return create(folder+"/endpoints", map[string]any{"metadata": meta{Name: fmt.Sprintf("e%d", turn)}})
	})
	var delays []time.Duration
	for time.Now().Before(end) {
		start := time.Now()
		status, raw, err := api.request(http.MethodGet, folder+"/configmaps", "", nil)
		if err != nil || status != http.StatusOK {
			return fmt.Errorf("no list: status %d: %s %v", status, firstBytes(raw), err)
		}
		delays = append(delays, time.Since(start))
	}
	if err := <-wrote; err != nil {
		return err
	}
	return tellDelays(delays, len(delays), o.seconds)
}

func startOther(end time.Time, write func(turn int) error) <-chan error {
	done := make(chan error, 1)
	go func() {
		for turn := 0; time.Now().Before(end); turn++ {
			if err := write(turn); err != nil {
				done <- err
				return
			}
			time.Sleep(listsPause)
		}
		done <- nil
	}()
	return done
}
