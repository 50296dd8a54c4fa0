package apiserver

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
)

// trust follows from how the caller was authenticated. Nothing that the caller sends can change it.
type trust int

const (
	// trustUser is a named user: by certificate, or by the headers of a trusted proxy.
	trustUser trust = iota
	// trustShard is a shard of kcp, which has authenticated and authorized its user.
	trustShard
	// trustBearer is a caller whom kcp will authenticate by the token.
	trustBearer
	// trustTicket has spent a ticket for exactly this watch, which a shard has authorized.
	trustTicket
	// trustNone has sent a ticket that was not accepted.
	trustNone
)

// caller is an authenticated user.
type caller struct {
	user.Info
	trust trust
	// askedFor is the user whom a shard asks for; nil if it doesn't say.
	askedFor user.Info
	// viaRouter says that a router has named the caller.
	viaRouter bool
	// rejection is the answer for trustNone.
	rejection error
}

// callerOf returns nil if the user was not authenticated.
func callerOf(info user.Info) *caller {
	found, _ := info.(*caller)
	return found
}

func callerFrom(ctx context.Context) *caller {
	info, _ := request.UserFrom(ctx)
	return callerOf(info)
}

func (c *caller) isShard() bool { return c != nil && c.trust == trustShard }

// author is who is responsible for the request; nil if that isn't known.
func (c *caller) author() user.Info {
	if c.isShard() {
		return c.askedFor
	}
	return c.Info
}

// withoutPrivilegedGroups removes the groups that kcp's front-proxy drops by default (--authentication-drop-groups). They are for
// kcp's own components.
func withoutPrivilegedGroups(info user.Info) user.Info {
	return &user.DefaultInfo{
		Name:   info.GetName(),
		UID:    info.GetUID(),
		Groups: slices.DeleteFunc(slices.Clone(info.GetGroups()), privilegedGroup),
		Extra:  info.GetExtra(),
	}
}

func privilegedGroup(group string) bool {
	return group == user.SystemPrivilegedGroup ||
		group == "system:kcp:logical-cluster-admin" ||
		strings.HasPrefix(group, "system:kcp:initializer:") ||
		strings.HasPrefix(group, "system:kcp:terminator:")
}
