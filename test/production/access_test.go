package production

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// TestWhoMayDoWhat asks as everybody for everything and compares the answers with the table.
func TestWhoMayDoWhat(t *testing.T) {
	bed := theBed(t)
	targets, clients := setUp(t, bed), map[caller]client{}
	for _, who := range callers {
		clients[who] = newClient(t, bed, who)
	}
	for _, way := range ways {
		for _, what := range objectsOf(way) {
			t.Run(string(way)+"/"+string(what), func(t *testing.T) {
				t.Parallel()
				address := addressOf(t, bed, way, targets[what])
				for _, who := range callers {
					for _, request := range requests {
						got := clients[who].ask(t, address, request, targets[what])
						if problem := rowOf(way, who, what).compare(request, got); problem != "" {
							t.Errorf("%s, %s: %s", who, request.verb, problem)
						}
					}
				}
			})
		}
	}
}

// rowOf is the first row that fits.
func rowOf(way way, who caller, what object) *row {
	for i := range table[way] {
		if table[way][i].fits(who, what) {
			return &table[way][i]
		}
	}
	return &row{}
}

// answer is what came back, with the message if it is a Status.
type answer struct {
	code    int
	message string
}

// compare says how an answer differs from the row.
func (r row) compare(request request, got answer) string {
	want := r.codes[request.column]
	switch {
	case got.code != want:
		return fmt.Sprintf("%d, want %d: %s", got.code, want, got.message)
	case want == http.StatusForbidden && !strings.Contains(got.message, r.says):
		return fmt.Sprintf("%q doesn't say %q", got.message, r.says)
	default:
		return ""
	}
}

// client sends the requests of one caller.
type client struct {
	caller
	*http.Client
}

// attempts for one answer are more than it ever takes.
const attempts = 10

// ask sends a request, again if it is lost: kcp's front-proxy has one connection for everybody, which the shard ends after a
// request that it can't authenticate. Writes that are under way then are answered with 502.
func (c client) ask(t *testing.T, address string, request request, at target) answer {
	t.Helper()
	got := answer{code: http.StatusBadGateway}
	for attempt := 0; attempt < attempts && got.code == http.StatusBadGateway; attempt++ {
		got = c.send(t, request.to(t, address, at))
	}
	return got
}

func (c client) send(t *testing.T, request *http.Request) answer {
	t.Helper()
	if c.caller == proxied {
		request.Header.Set("X-Remote-User", string(consumerUser))
	}
	response, err := c.Do(request)
	must(t, err)
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode == http.StatusOK {
		return answer{code: response.StatusCode} // a watch would not end
	}
	body, err := io.ReadAll(response.Body)
	must(t, err)
	said := metav1.Status{}
	if json.Unmarshal(body, &said) != nil || said.Message == "" {
		said.Message = string(body)
	}
	return answer{response.StatusCode, said.Message}
}

// addressOf is what comes before the path of an object.
func addressOf(t *testing.T, bed *fixture.Bed, way way, at target) string {
	t.Helper()
	config, err := bed.Config(testbed.Admin)
	must(t, err)
	front, _, _ := strings.Cut(config.Host, "/clusters/")
	inside := "/clusters/" + at.cluster
	switch {
	case way == direct:
		path, err := bed.ShardPath(t.Context(), at.export) // the secret gives nothing to anybody but a shard
		must(t, err)
		return bed.KropURL() + path + inside
	case at.throughExport:
		return front + "/services/apiexport/" + at.export + inside
	default:
		return front + inside
	}
}

// certificates of the callers. Who is not here has none.
var certificates = map[caller]struct {
	authority pki.Authority
	identity  pki.Identity
}{
	consumer:        {pki.Client, pki.Identity{Name: string(consumerUser)}},
	anotherConsumer: {pki.Client, pki.Identity{Name: string(anotherConsumerUser)}},
	provider:        {pki.Client, pki.Identity{Name: string(providerUser)}},
	anotherProvider: {pki.Client, pki.Identity{Name: string(anotherProviderUser)}},
	shard:           {pki.Client, pki.Identity{Name: "kcp-shard", Groups: []string{"system:masters"}}},
	proxied:         {pki.RequestHeader, pki.Identity{Name: "kcp-front-proxy"}},
	hostUser:        {pki.HostClient, pki.Identity{Name: "host-admin", Groups: []string{"system:masters"}}},
}

func newClient(t *testing.T, bed *fixture.Bed, who caller) client {
	t.Helper()
	ca, err := os.ReadFile(bed.PKI().CAFile(pki.Serving))
	must(t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	if has, ok := certificates[who]; ok {
		files, err := bed.PKI().Client(has.authority, has.identity)
		must(t, err)
		pair, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
		must(t, err)
		// shown even if the server names other authorities
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return client{who, &http.Client{Transport: transport}}
}
