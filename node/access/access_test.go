package access

import (
	"testing"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

func TestCaller(t *testing.T) {
	anna := &transport.Principal{Role: "user", Name: "anna"}
	for _, c := range []struct {
		role    string
		claimed *transport.Principal
		want    string
	}{
		{"", anna, "user/anna"},
		{"", nil, ""},
		{tcp.RoleNode, anna, "user/anna"},
		{tcp.RoleNode, nil, ""},
		{tcp.RoleGateway, anna, "user/anna"},
		{tcp.RoleGateway, nil, ""}, // a user who has not logged in, as on a node's own web port
		{tcp.RoleClient, anna, "client/shop"},
		{tcp.RoleClient, nil, "client/shop"},
		{tcp.RoleAdmin, anna, "admin/shop"},
	} {
		got := ""
		if p := Caller(tcp.Principal{Role: c.role, Name: "shop"}, c.claimed); p != nil {
			got = p.Role + "/" + p.Name
		}
		if got != c.want {
			t.Errorf("%q claims %v: got %q, want %q", c.role, c.claimed, got, c.want)
		}
	}
}

func TestUnknownDoorsAreMembers(t *testing.T) {
	for _, r := range []Right{Request("nonsense"), Frames[transport.Kind(200)]} {
		if r.Allows(tcp.RoleAdmin) || !r.Allows(tcp.RoleNode) || !r.Allows("") {
			t.Errorf("a door without a row takes the right %v", r)
		}
	}
}

func TestOnlyGatewaysAndNodesMayNameUsers(t *testing.T) {
	for _, role := range append([]string{""}, everyRole...) {
		peer := tcp.Principal{Role: role, Name: "shop"}
		for _, noUser := range []*transport.Principal{nil, {Role: role, Name: "shop"},
			{Role: tcp.RoleAdmin}} {
			if err := CheckClaim(peer, noUser); err != nil {
				t.Errorf("%q claims %v: %v", role, noUser, err)
			}
		}

		may := role == "" || role == tcp.RoleNode || role == tcp.RoleGateway
		for _, user := range []transport.Principal{{}, {Role: "user", Name: "anna"},
			{Role: role, Name: "anna"}} {
			if err := CheckClaim(peer, &user); (err == nil) != may {
				t.Errorf("%q claims %v: %v", role, user, err)
			}
		}
	}
}
