// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/api/annotations"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// What two servers cannot have in common.
var own = regexp.MustCompile(`"(cluster_id|member_id|raft_term|token)":"[^"]*"`)

// post sends a request to the gateway, and returns the status and the body, without JSON's optional whitespace.
func (t *story) post(as, path string, body []byte) (int, []byte) {
	request, err := http.NewRequest(http.MethodPost, t.URL()+path, bytes.NewReader(body))
	must(err)
	if text := t.token(as); text != "" {
		request.Header.Set("Authorization", text)
	}
	client := http.Client{Timeout: patience}
	answer, err := client.Do(request)
	if err != nil {
		return 0, []byte(strings.ReplaceAll(err.Error(), t.Address, ""))
	}
	defer answer.Body.Close()
	said, err := io.ReadAll(answer.Body)
	must(err)
	// protojson puts a space after commas in some builds of etcd, depending on a hash of the program.
	if compact := new(bytes.Buffer); json.Compact(compact, said) == nil {
		said = compact.Bytes()
	}
	return answer.StatusCode, said
}

// pathOf is where the gateway has a method; "" where it has none.
func pathOf(method string) string {
	name := protoreflect.FullName(strings.ReplaceAll(method[1:], "/", "."))
	found, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
	must(err)
	rule, _ := proto.GetExtension(found.Options(), annotations.E_Http).(*annotations.HttpRule)
	return rule.GetPost()
}

// askJSON is ask through the gateway. Keys and leases of an answer come in any order, and are sorted by plain.
func (t *story) askJSON(as, method string, request, answer proto.Message) bool {
	body, err := protojson.MarshalOptions{
		UseProtoNames: t.n(2) == 0, UseEnumNumbers: t.n(2) == 0, EmitUnpopulated: t.n(2) == 0}.Marshal(request)
	must(err)
	status, said := t.post(as, pathOf(method), body)
	if status == http.StatusOK {
		must(protojson.Unmarshal(said, answer))
	}
	text := own.ReplaceAllString(string(said), `"$1":_`)
	if strings.Contains(text, `"keys":`) || strings.Contains(text, `"leases":`) {
		text = plain(answer)
	}
	say("%-8s %s {%s} in JSON: %d %s", as, method[strings.LastIndex(method, "/")+1:], plain(request), status, text)
	return status == http.StatusOK
}

// locksOf: each name has a lease of its own, so that nobody waits for another.
func (t *story) locksOf(as string) {
	at := t.n(len(keys))
	lease := int64(9000 + at)
	coded := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	name, key := coded(keys[at]), coded(fmt.Sprintf("%s/%x", keys[at], lease))
	leader := fmt.Sprintf(`{"name":"%s","key":"%s","rev":"%d","lease":"%d"}`, name, key, t.created[at], lease)
	path, body := "", ""
	switch t.n(8) {
	case 0:
		t.ask(as, "/etcdserverpb.Lease/LeaseGrant", &pb.LeaseGrantRequest{ID: lease, TTL: 6000}, new(pb.LeaseGrantResponse))
		return
	case 1, 2:
		path, body = "lock/lock", fmt.Sprintf(`{"name":"%s","lease":"%d"}`, name, lease)
	case 3:
		path, body = "lock/unlock", fmt.Sprintf(`{"key":"%s"}`, key)
	case 4:
		path, body = "election/campaign", fmt.Sprintf(`{"name":"%s","lease":"%d","value":"%s"}`, name, lease, coded(as))
	case 5:
		path, body = "election/leader", fmt.Sprintf(`{"name":"%s"}`, name)
	case 6:
		path, body = "election/proclaim", fmt.Sprintf(`{"leader":%s,"value":"%s"}`, leader, coded("new "+as))
	case 7:
		path, body = "election/resign", fmt.Sprintf(`{"leader":%s}`, leader)
	}
	begun := time.Now()
	status, said := t.post(as, "/v3/"+path, []byte(body))
	if rev := revision.FindSubmatch(said); rev != nil && path == "election/campaign" {
		fmt.Sscan(string(rev[1]), &t.created[at])
	}
	if time.Since(begun) > patience/2 {
		say("it took long")
	}
	say("%-8s %s %s: %d %s", as, path, body, status, own.ReplaceAll(said, []byte(`"$1":_`)))
}

var revision = regexp.MustCompile(`"rev":"([0-9]+)"`)
