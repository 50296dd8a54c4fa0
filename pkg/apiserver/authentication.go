package apiserver

import (
	"context"
	"errors"
	"net/http"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/apis/apiserver"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/authentication/group"
	"k8s.io/apiserver/pkg/authentication/request/anonymous"
	"k8s.io/apiserver/pkg/authentication/request/headerrequest"
	"k8s.io/apiserver/pkg/authentication/request/union"
	"k8s.io/apiserver/pkg/authentication/request/x509"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"

	"go.opendefense.cloud/krop/pkg/apis/wire"
)

// publicPaths need no authentication.
var publicPaths = []string{"/livez", "/readyz", "/healthz", "/version"}

// identities are the certificates that the server trusts, and what for.
type identities struct {
	// clientCA verifies certificates that name their owner.
	clientCA dynamiccertificates.CAContentProvider
	// proxies verifies proxies' certificates and names the headers they send. Nil if there are none.
	// Its AllowedClientNames are the proxies that speak for users.
	proxies *authenticatorfactory.RequestHeaderConfig
	// nameless says that a proxy without a common name speaks for users too.
	nameless bool
	// routers are the proxies that may speak for shards.
	routers []string
	// shards are the names of shards.
	shards sets.Set[string]
}

// authenticator authenticates callers. If a certificate is both a proxy's and a user's, the headers count.
func (i identities) authenticator() authenticator.Request {
	var known []authenticator.Request
	if i.proxies != nil {
		known = append(known,
			routed(i.shardOrUser(i.headers(headerrequest.StaticStringSlice(i.routers)))),
			onlyUser(i.headers(i.proxies.AllowedClientNames)))
		if i.nameless {
			known = append(known, onlyUser(i.namelessProxy()))
		}
	}
	known = append(known, forUser(i.shardOrUser(x509.NewDynamic(i.clientCA.VerifyOptions, x509.CommonNameUserConversion))))

	conditions := make([]apiserver.AnonymousAuthCondition, 0, len(publicPaths))
	for _, path := range publicPaths {
		conditions = append(conditions, apiserver.AnonymousAuthCondition{Path: path})
	}
	// A certificate that can't be verified is an error: its owner isn't anonymous.
	return union.NewFailOnError(union.New(known...), authenticator.RequestFunc(passBearer), anonymous.NewAuthenticator(conditions))
}

// headers authenticates the user that a proxy with one of these names sends in headers.
func (i identities) headers(names headerrequest.StringSliceProvider) authenticator.Request {
	if len(names.Value()) == 0 { // the verifier would take an empty list for all certificates of the authority
		return authenticator.RequestFunc(func(*http.Request) (*authenticator.Response, bool, error) { return nil, false, nil })
	}
	named := headerrequest.NewDynamic(i.proxies.UsernameHeaders, i.proxies.UIDHeaders, i.proxies.GroupHeaders, i.proxies.ExtraHeaderPrefixes)
	once := authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		for _, header := range i.proxies.UsernameHeaders.Value() {
			if len(r.Header.Values(header)) > 1 {
				return nil, false, errors.New("a proxy named more than one user")
			}
		}
		return named.AuthenticateRequest(r)
	})
	return x509.NewDynamicCAVerifier(i.proxies.CAContentProvider.VerifyOptions, once, names)
}

// shardOrUser trusts shards as such. Only the client authority and routers may name them.
func (i identities) shardOrUser(delegate authenticator.Request) authenticator.Request {
	return calling(delegate, func(named user.Info) trust {
		if i.isShard(named) {
			return trustShard
		}
		return trustUser
	})
}

func (i identities) isShard(named user.Info) bool {
	return i.shards.Has(named.GetName()) || named.GetName() == wire.ForwarderName
}

// forUser adds whom a shard asks for. Shards of kcp v0.33 name the user in these headers, whatever the client sent. Those of v0.32
// name nobody and pass on what the client sent: so the user may only lose rights by it, never gain any.
func forUser(delegate authenticator.Request) authenticator.Request {
	headers := headerrequest.NewDynamic(headerrequest.StaticStringSlice{"X-Remote-User"}, headerrequest.StaticStringSlice{},
		headerrequest.StaticStringSlice{"X-Remote-Group"}, headerrequest.StaticStringSlice{"X-Remote-Extra-"})
	return authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		response, ok, err := delegate.AuthenticateRequest(r)
		if err != nil || !ok {
			return nil, false, err
		}
		who := callerOf(response.User)
		if !who.isShard() {
			return response, true, nil
		}
		named, ok, err := headers.AuthenticateRequest(r)
		if err != nil {
			return nil, false, err
		}
		if ok {
			who.askedFor = named.User
		}
		return response, true, nil
	})
}

// routed marks the callers that a router has named.
func routed(delegate authenticator.Request) authenticator.Request {
	return authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		response, ok, err := delegate.AuthenticateRequest(r)
		if ok {
			callerOf(response.User).viaRouter = true
		}
		return response, ok, err
	})
}

// onlyUser trusts all callers as users, even those with a shard's name.
func onlyUser(delegate authenticator.Request) authenticator.Request {
	return calling(delegate, func(user.Info) trust { return trustUser })
}

// calling makes a caller of the authenticated user.
func calling(delegate authenticator.Request, trusted func(user.Info) trust) authenticator.Request {
	grouped := group.NewAuthenticatedGroupAdder(delegate)
	return authenticator.RequestFunc(func(r *http.Request) (*authenticator.Response, bool, error) {
		response, ok, err := grouped.AuthenticateRequest(r)
		if err != nil || !ok {
			return nil, false, err
		}
		who := &caller{Info: withoutPrivilegedGroups(response.User), trust: trusted(response.User)}
		return &authenticator.Response{User: who, Audiences: response.Audiences}, true, nil
	})
}

// passBearer accepts requests with a token that are forwarded to kcp, which authenticates them.
func passBearer(r *http.Request) (*authenticator.Response, bool, error) {
	if !carriesBearer(r.Context()) {
		return nil, false, nil
	}
	nobody := &user.DefaultInfo{Name: user.Anonymous, Groups: []string{user.AllUnauthenticated}}
	return &authenticator.Response{User: &caller{Info: nobody, trust: trustBearer}}, true, nil
}

func carriesBearer(ctx context.Context) bool {
	_, found := bearerFrom(ctx)
	return found && routeFrom(ctx).surface == surfaceForward
}
