package artifact

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	// maxRefusalBytes is how much of an answer is searched for its reason.
	maxRefusalBytes = 16 << 10
	// maxReasons is more than fits into a message.
	maxReasons = 8
	// minSignatureLength tells the signature in an address from parameters such as a page's size.
	minSignatureLength = 12
)

// refusal is the body of an answer with an error.
type refusal struct {
	Errors []transport.Diagnostic `json:"errors,omitempty"`
	// Token servers and gateways use one of these instead.
	Details     string `json:"details,omitempty"`
	Description string `json:"error_description,omitempty"`
	Message     string `json:"message,omitempty"`
}

// keepOnlyReasons replaces the body of an error by a registry's list of errors, without secrets. That is the only form that the
// library hands on.
func (c *Client) keepOnlyReasons(response *http.Response) {
	body, _ := readAtMost(response.Body, maxRefusalBytes) // the status still says what has happened
	_ = response.Body.Close()
	reasons, secrets := reasonsIn(response, body), c.secretsOf(response.Request)
	var kept refusal
	for _, reason := range reasons[:min(len(reasons), maxReasons)] {
		kept.Errors = append(kept.Errors, transport.Diagnostic{Code: reason.Code, Message: quote.Text(cmp.Or(reason.Message, string(reason.Code)), secrets...)})
	}
	body, _ = json.Marshal(kept) // it has only strings
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
}

func reasonsIn(response *http.Response, body []byte) []transport.Diagnostic {
	var said refusal
	// A registry can refer krop to any path of an allowed server, whose pages are not for providers.
	if json.Unmarshal(body, &said) != nil && strings.HasPrefix(response.Header.Get("Content-Type"), "text/plain") &&
		response.Request.Response == nil && strings.HasPrefix(response.Request.URL.Path, "/v2/") {
		said.Message = string(body)
	}
	if text := cmp.Or(said.Details, said.Description, said.Message); text != "" && len(said.Errors) == 0 {
		code := transport.DeniedErrorCode
		if isOutage(response.StatusCode) { // the library repeats uploads by the code
			code = transport.UnavailableErrorCode
		}
		return []transport.Diagnostic{{Code: code, Message: text}}
	}
	return said.Errors
}

// hide keeps a login out of all later messages.
func (c *Client) hide(login *authn.AuthConfig) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.secrets.Insert(login.Password, login.Auth, login.IdentityToken, login.RegistryToken)
}

func (c *Client) secretsOf(request *http.Request) []string {
	secrets := quote.SecretsOf(request.Header.Get("Authorization"))
	if request.Response != nil { // a redirect to a signed address
		secrets = append(secrets, request.URL.RawQuery)
		for _, values := range request.URL.Query() {
			secrets = append(secrets, slices.DeleteFunc(values, func(value string) bool { return len(value) < minSignatureLength })...)
		}
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return append(secrets, c.secrets.UnsortedList()...)
}
