package artifact

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
)

// Keychain has the credentials for registries.
type Keychain = authn.Keychain

// UserKeychain has the credentials of docker login and podman login, and runs their helpers. It is not for the server.
func UserKeychain() Keychain { return authn.DefaultKeychain }

// Password is for whichever registry the client is asked to call.
func Password(user, password string) Keychain {
	return logins{"": {Username: user, Password: password}}
}

// DockerConfig reads the value of a Secret of the type kubernetes.io/dockerconfigjson. It runs no helpers.
func DockerConfig(content []byte) (Keychain, error) {
	var file struct {
		Auths map[string]authn.AuthConfig `json:"auths"`
	}
	if json.Unmarshal(content, &file) != nil || len(file.Auths) == 0 { // the decoder's error may quote a password
		return nil, errors.New(`expected the JSON of a Docker configuration with "auths"`)
	}
	found := logins{}
	for _, key := range slices.Sorted(maps.Keys(file.Auths)) {
		host, path, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(key, "https://"), "http://"), "/")
		if path = strings.Trim(path, "/"); path == "v1" || path == "v2" {
			path = ""
		}
		if registry, err := name.NewRegistry(host, name.StrictValidation); err == nil {
			found[strings.TrimSuffix(registry.Name()+"/"+path, "/")+"/"] = file.Auths[key]
		}
	}
	return found, nil
}

// logins are credentials by the beginning of a repository's name.
type logins map[string]authn.AuthConfig

// Resolve implements authn.Keychain. The longest match wins, as for the kubelet.
func (l logins) Resolve(repository authn.Resource) (authn.Authenticator, error) {
	for _, prefix := range slices.Backward(slices.Sorted(maps.Keys(l))) {
		if strings.HasPrefix(repository.String()+"/", prefix) {
			return authn.FromConfig(l[prefix]), nil
		}
	}
	return authn.Anonymous, nil
}
