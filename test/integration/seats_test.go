package integration

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// withSlowWebhook starts a webhook that takes eight seconds for the text "slow", and returns its configuration.
func withSlowWebhook(t *testing.T) string {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part is no review
		if bytes.Contains(body, []byte(`"text":"slow"`)) {
			time.Sleep(8 * time.Second)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		answerAdmissionReview(w, r)
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	addressed := strings.NewReplacer("$URL", server.URL, "$CA", base64.StdEncoding.EncodeToString(authority))
	return addressed.Replace(readTestdata(t, "admission/webhook.yaml")) + "\n  timeoutSeconds: 30"
}

func (a actor) unthrottled() rest.Interface {
	config, err := bed.Config(a.user)
	must(a.t, err)
	config.QPS, config.Timeout = -1, time.Minute
	client, err := discovery.NewDiscoveryClientForConfig(config)
	must(a.t, err)
	return client.RESTClient()
}

func dryCreateOnce(ctx context.Context, client rest.Interface, text string) error {
	body := strings.Replace(admissionBundle(text), `"name"`, `"generateName"`, 1)
	return client.Post().AbsPath(admissionBundles).Param("dryRun", "All").SetHeader("Content-Type", "application/json").
		Body([]byte(body)).MaxRetries(0).Do(ctx).Error()
}

// slowFlood is so many slow writes from each sender. A write follows when the last is answered, or after gap: on their way to krop, writes
// hold seats that krop can't refuse.
type slowFlood struct {
	senders []rest.Interface
	each    int
	gap     time.Duration
}

// beside sends the flood, while small writes once and bystander keeps reading.
func (f slowFlood) beside(t *testing.T, small, bystander rest.Interface) (overBudget int) {
	read := func() {
		if err := bystander.Get().AbsPath("/api/v1/namespaces/default").MaxRetries(0).Do(t.Context()).Error(); err != nil {
			t.Errorf("a tenant without krop: %v", err)
		}
	}
	answers := make(chan error, f.each*len(f.senders))
	var writes sync.WaitGroup
	for i := range f.each {
		for _, flooder := range f.senders {
			sending, answered := context.WithTimeout(t.Context(), f.gap)
			writes.Go(func() {
				defer answered()
				answers <- dryCreateOnce(t.Context(), flooder, "slow")
			})
			<-sending.Done()
		}
		if i%5 == 0 {
			read()
		}
	}
	writes.Go(func() {
		if err := dryCreateOnce(t.Context(), small, "quick"); err != nil {
			t.Errorf("a small tenant: %v", err)
		}
	})
	for ; len(answers) < cap(answers); time.Sleep(300 * time.Millisecond) {
		read()
	}
	writes.Wait()
	close(answers)
	return checkFloodAnswers(t, answers)
}

func checkFloodAnswers(t *testing.T, answers <-chan error) (overBudget int) {
	accepted := 0
	for err := range answers {
		switch _, saysWhen := apierrors.SuggestsClientDelay(err); {
		case err == nil:
			accepted++
		case !apierrors.IsTooManyRequests(err): // a busy machine runs out of time
			t.Log(err)
		case !saysWhen || !strings.Contains(err.Error(), budget.Prefix):
			t.Errorf("this 429 is not krop's, or has no Retry-After: %v", err)
		case strings.Contains(err.Error(), budget.RequestsPerShard.Name):
			overBudget++
		}
	}
	if t.Logf("of %d writes, %d were accepted, and %d got no seat", cap(answers), accepted, overBudget); accepted == 0 {
		t.Error("no write has succeeded")
	}
	return overBudget
}

func TestLongSlowWritesLockNobodyOutOfTheShard(t *testing.T) {
	alone(t)
	provider, bystander := newProvider(t, "sluggish"), newUser(t, "without-krop").unthrottled()
	must(t, bed.Apply(t.Context(), provider.user, withSlowWebhook(t)))
	provider.awaitAdmissionReason("bundles", v1alpha1.ReasonEnforced)
	var consumers []actor
	var clients []rest.Interface
	for i := range 4 {
		consumers = append(consumers, newConsumerOf(t, fmt.Sprint("seated", i), provider.user))
		clients = append(clients, consumers[i].unthrottled())
		eventually(t, "the workspace can write", func() error { return dryCreateOnce(t.Context(), clients[i], "quick") })
	}
	slowFlood{clients[:3], 220, 0}.beside(t, clients[3], bystander)

	watches := 0
	for _, consumer := range consumers {
		open, _ := consumer.watchUntilRefused(t.Context())
		watches += open
	}
	overBudget := slowFlood{clients[:2], 150, 300 * time.Millisecond}.beside(t, clients[3], bystander)
	if watches < 320 || overBudget == 0 {
		t.Errorf("beside %d watches, %d writes got no seat", watches, overBudget)
	}
}
