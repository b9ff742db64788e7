// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"
)

// tellDelays prints one line of JSON: how many requests of `made` were answered in time, and how fast.
func tellDelays(delays []time.Duration, made int, seconds int) error {
	if len(delays) == 0 {
		return fmt.Errorf("nothing was answered in time")
	}
	slices.Sort(delays)
	at := func(share float64) float64 {
		return float64(delays[int(share*float64(len(delays)-1))].Nanoseconds()) / 1000
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]any{
		"seconds": seconds, "requests": len(delays), "made": made,
		"rate": float64(len(delays)) / float64(seconds), "p50_us": at(0.5), "p99_us": at(0.99), "problem": "",
	})
}
