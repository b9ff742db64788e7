// SPDX-License-Identifier: Apache-2.0

// Command hosts asks a store what those who run many control planes ask of theirs, call for call as their source has
// it (k3s-io/kine pkg/client, loft-sh/vcluster pkg/etcd, clastix/kamaji internal/datastore/etcd.go), and prints the
// answers, without what two servers cannot have in common.
//
//	hosts ENDPOINT k3s|vcluster|kamaji
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

type host struct {
	ctx    context.Context
	client *clientv3.Client
}

func say(what string, err error, more ...any) {
	fmt.Println(what, "error:", err, fmt.Sprint(more...))
}

func (h host) get(key string, options ...clientv3.OpOption) int64 {
	answer, err := h.client.Get(h.ctx, key, options...)
	say("get "+key, err)
	if err != nil {
		return 0
	}
	var revision int64
	for _, kv := range answer.Kvs {
		fmt.Printf("  %s = %s @%d\n", kv.Key, kv.Value, kv.ModRevision)
		revision = kv.ModRevision
	}
	fmt.Println("  more:", answer.More, "count:", answer.Count)
	return revision
}

func (h host) create(key, value string) {
	answer, err := h.client.Txn(h.ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, value)).Commit()
	say("create "+key, err, err == nil && answer.Succeeded)
}

func (h host) update(key, value string, revision int64) {
	answer, err := h.client.Txn(h.ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
	say("update "+key, err, err == nil && answer.Succeeded)
}

// k3s and RKE2 keep what a server needs to join under /bootstrap; the apiserver does the rest.
func (h host) k3s() {
	h.get("/bootstrap", clientv3.WithPrefix(), clientv3.WithRev(0))
	h.create("/bootstrap/token", "")
	h.create("/bootstrap/token", "again")
	revision := h.get("/bootstrap/token")
	h.update("/bootstrap/token", "sealed", revision)
	h.update("/bootstrap/token", "late", revision)
	revision = h.get("/bootstrap/token")
	answer, err := h.client.Txn(h.ctx).If(clientv3.Compare(clientv3.ModRevision("/bootstrap/token"), "=", revision)).
		Then(clientv3.OpDelete("/bootstrap/token")).Else(clientv3.OpGet("/bootstrap/token")).Commit()
	say("delete", err, err == nil && answer.Succeeded)
	h.get("/bootstrap", clientv3.WithPrefix())
	compacted, err := h.client.Compact(h.ctx, revision)
	say("compact", err, compacted.Header.GetRevision())
}

func (h host) vcluster() {
	members, err := h.client.MemberList(h.ctx)
	say("members", err, err == nil && len(members.Members) > 0)
	watch := h.client.Watch(h.ctx, "/vcluster/", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	h.create("/vcluster/a", "1")
	h.update("/vcluster/a", "2", h.get("/vcluster/a"))
	h.create("/vcluster/b", "1")
	h.get("/vcluster/", clientv3.WithPrefix(), clientv3.WithRev(0), clientv3.WithLimit(1))
	h.get("/vcluster/a", clientv3.WithRange("/vcluster0"), clientv3.WithRev(0), clientv3.WithLimit(1000))
	_, err = h.client.Txn(h.ctx).Then(clientv3.OpGet("/vcluster/a"), clientv3.OpDelete("/vcluster/a")).Commit()
	say("delete", err)
	_, err = h.client.Delete(h.ctx, "/vcluster/", clientv3.WithPrefix(), clientv3.WithRev(0))
	say("delete all", err)
	for seen := 0; seen < 5; {
		answer, open := <-watch
		if !open || answer.Err() != nil {
			say("watch", answer.Err(), open)
			return
		}
		for _, event := range answer.Events {
			fmt.Println("  event", event.Type, string(event.Kv.Key), string(event.Kv.Value), event.PrevKv != nil)
			seen++
		}
	}
}

// A tenant comes and goes; its apiserver shows a certificate in the user's name.
func (h host) kamaji() {
	const tenant, database = "default_tenant", "default_tenant"
	status, err := h.client.AuthStatus(h.ctx)
	say("status", err, err == nil && status.Enabled)
	_, err = h.client.UserGet(h.ctx, tenant)
	say("user", err)
	_, err = h.client.UserAddWithOptions(h.ctx, tenant, "", &clientv3.UserAddOptions{NoPassword: true})
	say("add user", err)
	_, err = h.client.RoleGet(h.ctx, database)
	say("role", err)
	_, err = h.client.RoleAdd(h.ctx, database)
	say("add role", err)
	_, err = h.client.RoleGrantPermission(h.ctx, tenant, "/"+database+"/", "\\0", clientv3.PermissionType(authpb.READWRITE))
	say("permit", err)
	_, err = h.client.UserGrantRole(h.ctx, tenant, database)
	say("grant", err)
	user, err := h.client.UserGet(h.ctx, tenant)
	say("user", err, err == nil && len(user.Roles) == 1 && user.Roles[0] == database)
	_, err = h.client.Delete(h.ctx, "/"+database+"/", clientv3.WithPrefix())
	say("delete keys", err)
	_, err = h.client.RoleDelete(h.ctx, database)
	say("delete role", err)
	_, err = h.client.UserDelete(h.ctx, tenant)
	say("delete user", err)
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:2], DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	h := host{ctx, client}
	map[string]func(){"k3s": h.k3s, "vcluster": h.vcluster, "kamaji": h.kamaji}[os.Args[2]]()
}
