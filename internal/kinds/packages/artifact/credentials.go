package artifact

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	corev1 "k8s.io/api/core/v1"
)

// Keychain has the credentials for registries.
type Keychain = authn.Keychain

// UserKeychain has the credentials of docker login and podman login, and runs their helpers. It is not for the server.
func UserKeychain() Keychain { return authn.DefaultKeychain }

// Password is for whichever registry the client is asked to call.
func Password(user, password string) Keychain { return oneLogin{Username: user, Password: password} }

type oneLogin authn.AuthConfig

// Resolve implements authn.Keychain.
func (l oneLogin) Resolve(authn.Resource) (authn.Authenticator, error) {
	return authn.FromConfig(authn.AuthConfig(l)), nil
}

// PullSecret reads the data of a Secret of the type kubernetes.io/dockerconfigjson or kubernetes.io/dockercfg. It runs no helpers.
func PullSecret(data map[string][]byte) (Keychain, error) { return readPullSecret(data) }

// PullSecretFor returns a .dockerconfigjson for a kubelet, with only the login of a Secret that is for the image.
func PullSecretFor(image string, data map[string][]byte) ([]byte, error) {
	config, err := readPullSecret(data)
	if err != nil {
		return nil, err
	}
	reference, err := name.ParseReference(image)
	if err != nil {
		return nil, err
	}
	registry := reference.Context().RegistryStr()
	switch login, err := config.loginFor(reference.Context()); {
	case err != nil:
		return nil, err
	case login.Password == "":
		return nil, fmt.Errorf("the Secret has only a token for %s, and a kubelet needs a name and a password", registry)
	default:
		return json.Marshal(dockerConfig{Auths: map[string]authn.AuthConfig{registry: {Username: login.Username, Password: login.Password}}})
	}
}

// dockerConfig is Docker's config.json. The kubelet's reader of it is in no library.
type dockerConfig struct {
	Auths   map[string]authn.AuthConfig `json:"auths"`
	Store   string                      `json:"credsStore,omitempty"`
	Helpers map[string]string           `json:"credHelpers,omitempty"`
}

func readPullSecret(data map[string][]byte) (config dockerConfig, err error) {
	byteOrderMark := []byte("\ufeff")
	if content, has := data[corev1.DockerConfigJsonKey]; has {
		err = json.Unmarshal(bytes.TrimPrefix(content, byteOrderMark), &config)
	} else {
		err = json.Unmarshal(bytes.TrimPrefix(data[corev1.DockerConfigKey], byteOrderMark), &config.Auths)
	}
	if err != nil || len(config.Auths) == 0 && !config.hasHelper() { // the decoder's error may quote a password
		return dockerConfig{}, errors.New(`the Secret needs the key .dockerconfigjson with "auths", as kubectl create secret docker-registry writes it, or .dockercfg`)
	}
	return config, nil
}

func (c dockerConfig) hasHelper() bool { return c.Store != "" || len(c.Helpers) > 0 }

// noLogin is anonymous access, which is enough for a public repository. why explains a denial.
type noLogin struct {
	authn.Authenticator
	why error
}

// Resolve implements authn.Keychain.
func (c dockerConfig) Resolve(repository authn.Resource) (authn.Authenticator, error) {
	login, missing := c.loginFor(repository)
	if missing != nil {
		return noLogin{authn.Anonymous, missing}, nil
	}
	return authn.FromConfig(login), nil
}

// loginFor takes the entry that the kubelet tries first: the last in the alphabet, where * comes before names and a folder before its parts.
func (c dockerConfig) loginFor(repository authn.Resource) (login authn.AuthConfig, _ error) {
	var best scope
	wanted, missing := scopeOf(repository.String()), repository.RegistryStr()
	for _, key := range slices.Sorted(maps.Keys(c.Auths)) {
		switch s, entry := scopeOfKey(key), c.Auths[key]; {
		case cmp.Or(entry.Username, entry.Password, entry.IdentityToken, entry.RegistryToken) == "", !s.hasRegistryOf(wanted):
		case !strings.HasPrefix(wanted.folder, s.folder):
			missing = repository.String()
		case s.host+s.folder >= best.host+best.folder:
			best, login = s, entry
		}
	}
	switch {
	case best != scope{}:
		return login, nil
	case c.hasHelper():
		return login, fmt.Errorf("the Secret has no login for %s, and krop runs no credential helper: create the Secret with --docker-username and --docker-password", missing)
	default:
		return login, fmt.Errorf("the Secret has no login for %s", missing)
	}
}

// scope is what a login is for. The folder begins and ends with a slash.
type scope struct{ host, port, folder string }

func scopeOf(repository string) scope {
	registry, folder, _ := strings.Cut(strings.TrimRight(repository, "/")+"/", "/")
	s := scope{host: strings.ToLower(registry), folder: "/" + folder}
	if host, port, err := net.SplitHostPort(s.host); err == nil {
		s.host, s.port = host, port
	}
	if s.host == "docker.io" {
		s.host = name.DefaultRegistry
	}
	return s
}

// scopeOfKey also takes the URL of a registry's API.
func scopeOfKey(key string) scope {
	bare := strings.TrimPrefix(strings.TrimPrefix(key, "https://"), "http://")
	s := scopeOf(bare)
	for _, api := range []string{"/v1/", "/v2/"} {
		if rest, has := strings.CutPrefix(s.folder, api); has && (rest == "" || bare != key) {
			return scope{s.host, s.port, "/" + rest}
		}
	}
	return s
}

// hasRegistryOf lets a * stand for characters within one label of the name.
func (s scope) hasRegistryOf(repository scope) bool {
	return s.port == repository.port && slices.EqualFunc(strings.Split(s.host, "."), strings.Split(repository.host, "."), func(pattern, label string) bool {
		isMatch, _ := path.Match(pattern, label) // a malformed pattern matches nothing
		return isMatch || pattern == label
	})
}
