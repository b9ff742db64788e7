// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math/rand"
	"strings"
)

const registry = "/registry/example.com/"

// ids is what an object holds: for each column that the load writes, the id of the write that it came from.
type ids map[string]string

// keyOf: two in three keys are objects of a custom resource, the others are values without structure.
func keyOf(n int) string {
	resource := "widgets"
	if n%3 == 2 {
		resource = "blobs"
	}
	return fmt.Sprintf("%s%s/ns%d/k%03d", registry, resource, n%4, n)
}

func isBlob(key string) bool { return strings.HasPrefix(key, registry+"blobs/") }

type object struct {
	m    map[string]any
	blob string
}

func field(m map[string]any, name string) map[string]any {
	inner, ok := m[name].(map[string]any)
	if !ok {
		inner = map[string]any{}
		m[name] = inner
	}
	return inner
}

// parse takes what a server stores; of nil it is an object that is not there.
func parse(key string, value []byte) (*object, error) {
	o := &object{}
	if value == nil {
		return o, nil
	}
	if isBlob(key) {
		o.blob = string(value)
		return o, nil
	}
	if err := json.Unmarshal(value, &o.m); err != nil {
		return nil, fmt.Errorf("%s is no JSON: %v: %.200q", key, err, value)
	}
	return o, nil
}

func (o *object) encode() []byte {
	if o.blob != "" {
		return []byte(o.blob)
	}
	if o.m == nil {
		return nil
	}
	text, err := json.Marshal(o.m) // sorted and without white space, as apiservers store custom resources
	if err != nil {
		panic(err)
	}
	return text
}

func (o *object) ids() ids {
	found := ids{}
	if o.blob != "" {
		found["value"], _, _ = strings.Cut(o.blob, " ")
	}
	if o.m == nil {
		return found
	}
	metadata := field(o.m, "metadata")
	for _, group := range []string{"labels", "annotations"} {
		for name, id := range field(metadata, group) {
			found[group+"."+name] = fmt.Sprint(id)
		}
	}
	for _, name := range []string{"spec", "status"} {
		if id, ok := field(o.m, name)["id"]; ok {
			found[name] = fmt.Sprint(id)
		}
	}
	return found
}

func (o *object) uid() string {
	if o.m == nil {
		return ""
	}
	uid, _ := field(o.m, "metadata")["uid"].(string)
	return uid
}

func filler(rng *rand.Rand) string { return strings.Repeat("x", rng.Intn(300)) }

// create fills an object that is not there.
func (o *object) create(rng *rand.Rand, key, id string) {
	if isBlob(key) {
		o.blob = id + " " + filler(rng)
		return
	}
	parts := strings.Split(key, "/")
	// Not drawn: loads with equal seeds would create two objects of one uid, and they count as one (ADR 0007).
	sum := sha256.Sum256([]byte(id))
	uid := fmt.Sprintf("%x-0000-4000-8000-%x", sum[:4], sum[4:10])
	o.m = map[string]any{
		"apiVersion": "example.com/v1", "kind": "Widget",
		"metadata": map[string]any{
			"name": parts[len(parts)-1], "namespace": parts[len(parts)-2], "uid": uid, "generation": 1.0,
			"creationTimestamp": "2026-01-02T03:04:05Z", "labels": map[string]any{"l0": id},
		},
		"spec": map[string]any{"id": id, "filler": filler(rng), "list": []any{1.0, "two", nil, true}},
	}
}

// change writes one column, as one request to an apiserver does.
func (o *object) change(rng *rand.Rand, key, id string) {
	if isBlob(key) {
		o.blob = id + " " + filler(rng)
		return
	}
	metadata := field(o.m, "metadata")
	switch n := rng.Intn(8); n {
	case 0, 1, 2:
		field(metadata, "labels")[fmt.Sprintf("l%d", n)] = id
	case 3:
		field(metadata, "annotations")["example.com/note"] = id
	case 4, 5:
		o.m["status"] = map[string]any{"id": id, "filler": filler(rng)}
	default:
		generation, _ := metadata["generation"].(float64)
		metadata["generation"] = generation + 1
		o.m["spec"] = map[string]any{"id": id, "filler": filler(rng)}
	}
}
