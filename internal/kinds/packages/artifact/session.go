package artifact

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"go.opendefense.cloud/krop/internal/kinds/packages/artifact/resolve"
)

// session sends requests with the credentials for one repository.
type session struct {
	http.RoundTripper
	credentials authn.Authenticator
}

func (c *Client) login(ctx context.Context, repository name.Repository) (s session, err error) {
	var login *authn.AuthConfig
	if s.credentials, err = authn.Resolve(ctx, c.options.Keychain, repository); err == nil {
		login, err = authn.Authorization(ctx, s.credentials)
	}
	if err != nil { // it may quote a helper's output
		return s, fmt.Errorf("the credentials of Docker can't be read: check its config.json and its credential helper for %s", repository.RegistryStr())
	}
	c.hide(login)
	s.RoundTripper, err = transport.NewWithContext(ctx, repository.Registry, s.credentials, transport.NewUserAgent(guard{c}, "krop"), []string{repository.Scope(transport.PullScope)})
	if err = s.explain(err); errors.Is(err, resolve.ErrNotFound) {
		err = errors.New("there is no registry at this address")
	}
	return s, err
}

// explain also says if a request was denied because the Secret has no login for it.
func (s session) explain(err error) error {
	err = explain(err)
	if denied, is := errors.AsType[deniedError](err); is {
		if missing, is := s.credentials.(noLogin); is {
			return deniedError{denied.status, missing.why.Error()}
		}
	}
	return err
}
