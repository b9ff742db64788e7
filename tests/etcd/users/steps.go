// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"sort"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

var (
	users = []string{"root", "ann", "bob", "eve", "kit"}
	roles = []string{"root", "r1", "r2", "r3"}
	keys  = []string{"a", "b", "c", "d", "e", "f"}
)

func (t *story) n(n int) int { return t.rng.Intn(n) }

func (t *story) one(of []string) string { return of[t.n(len(of))] }

// known is mostly one of them, and now and then none.
func (t *story) known(of []string) string {
	switch t.n(25) {
	case 0:
		return ""
	case 1:
		return "none"
	}
	return t.one(of)
}

// plain is a message in words: no ids and terms, no tokens, lists in one order.
func plain(m proto.Message) string {
	if m == nil {
		return ""
	}
	var all []string
	m.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch name := string(f.Name()); {
		case name == "cluster_id" || name == "member_id" || name == "raft_term":
		case name == "token" || name == "hashedPassword":
			all = append(all, name)
		case f.IsList():
			var list []string
			for i := 0; i < v.List().Len(); i++ {
				list = append(list, word(f, v.List().Get(i)))
			}
			if name == "keys" || name == "leases" {
				sort.Strings(list)
			}
			all = append(all, name+":["+strings.Join(list, " ")+"]")
		default:
			all = append(all, name+":"+word(f, v))
		}
		return true
	})
	sort.Strings(all)
	return strings.Join(all, " ")
}

func word(f protoreflect.FieldDescriptor, v protoreflect.Value) string {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return "{" + plain(v.Message().Interface()) + "}"
	case protoreflect.BytesKind:
		return fmt.Sprintf("%q", v.Bytes())
	}
	return fmt.Sprint(v.Interface())
}

// --- users and roles ---------------------------------------------------------------------------

func auth(method string) string { return "/etcdserverpb.Auth/" + method }

func (t *story) login(user, password string) {
	answer := new(pb.AuthenticateResponse)
	if t.ask("", auth("Authenticate"), &pb.AuthenticateRequest{Name: user, Password: password}, answer) {
		t.tokens = append(t.tokens, token{user, answer.Token})
	}
}

func (t *story) loginAll() {
	t.tokens = nil
	for _, user := range users {
		t.login(user, user)
	}
}

func (t *story) begin() {
	for _, user := range users {
		t.ask("", auth("UserAdd"), &pb.AuthUserAddRequest{Name: user, Password: user}, new(pb.AuthUserAddResponse))
	}
	t.login("root", "root")
	t.ask("", auth("AuthEnable"), &pb.AuthEnableRequest{}, new(pb.AuthEnableResponse))
	t.ask("", auth("UserGrantRole"), &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}, new(pb.AuthUserGrantRoleResponse))
	for _, role := range roles {
		t.ask("", auth("RoleAdd"), &pb.AuthRoleAddRequest{Name: role}, new(pb.AuthRoleAddResponse))
	}
	t.ask("", auth("AuthEnable"), &pb.AuthEnableRequest{}, new(pb.AuthEnableResponse))
	t.loginAll()
}

// permission: a key begins one range alone. Where there are two, etcd may keep what a newer one replaces.
func (t *story) permission() (string, string) {
	key := t.known(keys)
	switch key {
	case "a", "none":
		return key, ""
	case "b":
		return key, "d"
	case "c":
		return key, "\x00"
	case "d":
		return key, "f"
	case "e":
		return key, "a" // nothing
	}
	return key, "g"
}

func (t *story) change(as string) {
	key, end := t.permission()
	user, role := t.known(users), t.known(roles)
	switch x := t.n(100); {
	case x < 6:
		t.ask(as, auth("UserAdd"), &pb.AuthUserAddRequest{Name: user, Password: user, Options: &authpb.UserAddOptions{NoPassword: t.n(6) == 0}}, new(pb.AuthUserAddResponse))
	case x < 9:
		t.ask(as, auth("UserDelete"), &pb.AuthUserDeleteRequest{Name: user}, new(pb.AuthUserDeleteResponse))
	case x < 13:
		password := []string{user, user, "", strings.Repeat("x", 73)}[t.n(4)]
		t.ask(as, auth("UserChangePassword"), &pb.AuthUserChangePasswordRequest{Name: user, Password: password}, new(pb.AuthUserChangePasswordResponse))
	case x < 33:
		t.ask(as, auth("UserGrantRole"), &pb.AuthUserGrantRoleRequest{User: user, Role: role}, new(pb.AuthUserGrantRoleResponse))
	case x < 41:
		t.ask(as, auth("UserRevokeRole"), &pb.AuthUserRevokeRoleRequest{Name: user, Role: role}, new(pb.AuthUserRevokeRoleResponse))
	case x < 46:
		t.ask(as, auth("RoleAdd"), &pb.AuthRoleAddRequest{Name: role}, new(pb.AuthRoleAddResponse))
	case x < 49:
		t.ask(as, auth("RoleDelete"), &pb.AuthRoleDeleteRequest{Role: role}, new(pb.AuthRoleDeleteResponse))
	case x < 80:
		perm := &authpb.Permission{PermType: authpb.Permission_Type(t.n(3)), Key: []byte(key), RangeEnd: []byte(end)}
		if t.n(30) == 0 {
			perm = nil
		}
		t.ask(as, auth("RoleGrantPermission"), &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: perm}, new(pb.AuthRoleGrantPermissionResponse))
	case x < 92:
		t.ask(as, auth("RoleRevokePermission"), &pb.AuthRoleRevokePermissionRequest{Role: role, Key: []byte(key), RangeEnd: []byte(end)}, new(pb.AuthRoleRevokePermissionResponse))
	case x < 94:
		t.ask(as, auth("AuthDisable"), &pb.AuthDisableRequest{}, new(pb.AuthDisableResponse))
	default:
		t.ask(as, auth("AuthEnable"), &pb.AuthEnableRequest{}, new(pb.AuthEnableResponse))
	}
}

func (t *story) look(as string) {
	switch t.n(5) {
	case 0:
		t.ask(as, auth("AuthStatus"), &pb.AuthStatusRequest{}, new(pb.AuthStatusResponse))
	case 1:
		t.ask(as, auth("UserList"), &pb.AuthUserListRequest{}, new(pb.AuthUserListResponse))
	case 2:
		t.ask(as, auth("UserGet"), &pb.AuthUserGetRequest{Name: t.known(users)}, new(pb.AuthUserGetResponse))
	case 3:
		t.ask(as, auth("RoleList"), &pb.AuthRoleListRequest{}, new(pb.AuthRoleListResponse))
	case 4:
		t.ask(as, auth("RoleGet"), &pb.AuthRoleGetRequest{Role: t.known(roles)}, new(pb.AuthRoleGetResponse))
	}
}

// --- what they may -----------------------------------------------------------------------------

func (t *story) span() ([]byte, []byte) {
	key := t.known(keys)
	if t.n(2) == 0 {
		return []byte(key), nil
	}
	end := []string{"c", "d", "e", "g", "\x00"}[t.n(5)]
	if end != "\x00" && end <= key {
		end = "z"
	}
	return []byte(key), []byte(end)
}

func (t *story) put() *pb.PutRequest {
	r := &pb.PutRequest{Key: []byte(t.known(keys)), Value: []byte{byte('0' + t.n(10))}, PrevKv: t.n(4) == 0}
	if t.n(4) == 0 {
		r.Lease = t.lease
	}
	return r
}

func (t *story) remove() *pb.DeleteRangeRequest {
	r := &pb.DeleteRangeRequest{PrevKv: t.n(4) == 0}
	r.Key, r.RangeEnd = t.span()
	return r
}

func (t *story) get() *pb.RangeRequest {
	r := &pb.RangeRequest{Serializable: t.n(3) == 0, Revision: int64(t.n(8) / 7)}
	r.Key, r.RangeEnd = t.span()
	return r
}

func (t *story) txn(depth int) *pb.TxnRequest {
	r := new(pb.TxnRequest)
	for i := t.n(3); i > 0; i-- {
		c := &pb.Compare{Target: pb.Compare_VERSION, Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Version{Version: 0}}
		c.Key, c.RangeEnd = t.span()
		r.Compare = append(r.Compare, c)
	}
	for i := t.n(3); i > 0; i-- {
		o := new(pb.RequestOp)
		switch x := t.n(6); {
		case x < 3:
			o.Request = &pb.RequestOp_RequestRange{RequestRange: t.get()}
		case x < 4 && len(r.Success) == 0 && len(r.Failure) == 0:
			o.Request = &pb.RequestOp_RequestPut{RequestPut: t.put()}
		case x < 5 && len(r.Success) == 0 && len(r.Failure) == 0:
			o.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: t.remove()}
		case depth < 2:
			o.Request = &pb.RequestOp_RequestTxn{RequestTxn: t.txn(depth + 1)}
		default:
			continue
		}
		if t.n(2) == 0 {
			r.Success = append(r.Success, o)
		} else {
			r.Failure = append(r.Failure, o)
		}
	}
	return r
}

func (t *story) keysOf(as string) {
	const kv = "/etcdserverpb.KV/"
	switch x := t.n(100); {
	case x < 25:
		t.ask(as, kv+"Put", t.put(), new(pb.PutResponse))
	case x < 50:
		t.ask(as, kv+"Range", t.get(), new(pb.RangeResponse))
	case x < 60:
		t.ask(as, kv+"DeleteRange", t.remove(), new(pb.DeleteRangeResponse))
	case x < 80:
		t.ask(as, kv+"Txn", t.txn(0), new(pb.TxnResponse))
	case x < 82:
		t.ask(as, kv+"Compact", &pb.CompactionRequest{Revision: int64(t.n(20))}, new(pb.CompactionResponse))
	case x < 90:
		t.stream(as, kv+"RangeStream", t.get(), func() proto.Message { return new(pb.RangeStreamResponse) })
	default:
		r := new(pb.WatchCreateRequest)
		r.Key, r.RangeEnd = t.span()
		r.StartRevision = int64(t.n(10)/9) * -1
		t.stream(as, "/etcdserverpb.Watch/Watch", &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}, func() proto.Message { return new(pb.WatchResponse) })
	}
}

// stream says the first answer of a stream, or how it ended.
func (t *story) stream(as, method string, request proto.Message, answer func() proto.Message) {
	ctx, cancel := context.WithTimeout(t.context(as), patience)
	defer cancel()
	s, err := t.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	must(err)
	err = s.SendMsg(request)
	if err == nil && !strings.Contains(method, "Watch") && !strings.Contains(method, "KeepAlive") {
		s.CloseSend()
	}
	got := answer()
	err = s.RecvMsg(got)
	say("%-8s %s {%s}: %s %v", as, method[strings.LastIndex(method, "/")+1:], plain(request), plain(got), err)
}

func (t *story) leasesOf(as string) {
	const lease = "/etcdserverpb.Lease/"
	switch t.n(5) {
	case 0:
		t.lease++
		t.ask(as, lease+"LeaseGrant", &pb.LeaseGrantRequest{ID: t.lease, TTL: 6000}, new(pb.LeaseGrantResponse))
	case 1:
		t.ask(as, lease+"LeaseRevoke", &pb.LeaseRevokeRequest{ID: t.lease}, new(pb.LeaseRevokeResponse))
	case 2:
		t.ask(as, lease+"LeaseLeases", &pb.LeaseLeasesRequest{}, new(pb.LeaseLeasesResponse))
	case 3:
		answer := new(pb.LeaseTimeToLiveResponse)
		ctx, cancel := context.WithTimeout(t.context(as), patience)
		defer cancel()
		r := &pb.LeaseTimeToLiveRequest{ID: t.lease, Keys: t.n(2) == 0}
		err := t.conn.Invoke(ctx, lease+"LeaseTimeToLive", r, answer)
		answer.TTL = min(answer.TTL, 1) // time passes
		say("%-8s LeaseTimeToLive {%s}: %s %v", as, plain(r), plain(answer), err)
	case 4:
		t.stream(as, lease+"LeaseKeepAlive", &pb.LeaseKeepAliveRequest{ID: t.lease}, func() proto.Message { return new(pb.LeaseKeepAliveResponse) })
	}
}

// refused: what may be done tells too much of a server, so that only refusals are compared.
func (t *story) refused(as, method string, request, answer proto.Message) {
	ctx, cancel := context.WithTimeout(t.context(as), patience)
	defer cancel()
	err := t.conn.Invoke(ctx, method, request, answer)
	say("%-8s %s: %v", as, method, err)
}

func (t *story) serverOf(as string) {
	const maintenance, cluster = "/etcdserverpb.Maintenance/", "/etcdserverpb.Cluster/"
	switch t.n(10) {
	case 0:
		t.refused(as, maintenance+"Status", &pb.StatusRequest{}, new(pb.StatusResponse))
	case 1:
		t.refused(as, maintenance+"Defragment", &pb.DefragmentRequest{}, new(pb.DefragmentResponse))
	case 2:
		t.refused(as, maintenance+"HashKV", &pb.HashKVRequest{}, new(pb.HashKVResponse))
	case 3:
		t.refused(as, maintenance+"Hash", &pb.HashRequest{}, new(pb.HashResponse))
	case 4:
		t.ask(as, maintenance+"Alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_AlarmAction(t.n(2) * 2)}, new(pb.AlarmResponse))
	case 5:
		t.refused(as, maintenance+"MoveLeader", &pb.MoveLeaderRequest{TargetID: 1}, new(pb.MoveLeaderResponse))
	case 6:
		t.refused(as, cluster+"MemberList", &pb.MemberListRequest{}, new(pb.MemberListResponse))
	case 7:
		t.refused(as, cluster+"MemberAdd", &pb.MemberAddRequest{PeerURLs: []string{"bad"}}, new(pb.MemberAddResponse))
	case 8:
		t.refused(as, cluster+"MemberRemove", &pb.MemberRemoveRequest{ID: 1}, new(pb.MemberRemoveResponse))
	case 9:
		t.refused(as, maintenance+"Downgrade", &pb.DowngradeRequest{Version: "x"}, new(pb.DowngradeResponse))
	}
}

func (t *story) step() {
	as := t.one(append([]string{"", "?"}, users...))
	switch x := t.n(100); {
	case x < 18:
		if t.n(4) > 0 {
			as = "root"
		}
		t.change(as)
	case x < 25:
		t.look(as)
	case x < 35:
		user := t.known(users)
		t.login(user, []string{user, user, user, "wrong"}[t.n(4)])
	case x < 72:
		t.keysOf(as)
	case x < 82:
		t.locksOf(as)
	case x < 92:
		t.leasesOf(as)
	default:
		t.serverOf(as)
	}
}

func (t *story) end() {
	t.login("root", "root")
	t.ask("root", auth("AuthDisable"), &pb.AuthDisableRequest{}, new(pb.AuthDisableResponse))
	all := &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}
	t.ask("root", "/etcdserverpb.KV/Range", all, new(pb.RangeResponse))
}
