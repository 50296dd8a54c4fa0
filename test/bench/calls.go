package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	admissionv1 "k8s.io/api/admission/v1"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// floodTime gives a neighbour 60 creates at its default rate.
	floodTime    = 15 * time.Second
	wideChildren = 200
	// slowCreates wait for a webhook that takes webhookTime for each child.
	slowCreates, webhookTime = 50, 2 * time.Second

	slowWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: slow}
webhooks:
- name: slow.example.org
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  clientConfig: {url: %q, caBundle: %q}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
`
	slowUser testbed.User = "behind-a-webhook"
)

// callLimits are the values of --max-calls-per-plane-and-consumer that are compared. The first is a whole plane's.
var callLimits = []int{64, 32, 16, 8}

// callsAtOnce shows what a limit on the calls in a consumer's workspace gains for neighbours, and what it costs that consumer.
func callsAtOnce(ctx context.Context, much size) (results []result, failure error) {
	webhook := httptest.NewTLSServer(http.HandlerFunc(admitSlowly))
	defer webhook.Close()
	err := withNeighbour(ctx, much, func(b *bench) {
		if failure = b.prepareLimits(ctx, webhook); failure != nil {
			return
		}
		var unlimited limitedLoads
		for i, limit := range callLimits {
			var loads limitedLoads
			if failure = b.withLimit(ctx, much, limit, &loads); failure != nil {
				return
			}
			if i == 0 {
				unlimited = loads
			}
			name := fmt.Sprint("calls-", limit)
			results = append(results, loads.flooded.creates.against(&loads.alone.creates, name+"-flood", noAim, p50),
				loads.burst.against(&unlimited.burst, name+"-burst", noAim, elapsed), loads.wide.against(&unlimited.wide, name+"-wide", noAim, p50),
				loads.slow.against(&unlimited.slow, name+"-webhook", noAim, elapsed))
		}
	})
	return results, errors.Join(err, failure)
}

func admitSlowly(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil || review.Request == nil {
		http.Error(w, "no review", http.StatusBadRequest)
		return
	}
	time.Sleep(webhookTime)
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	_ = json.NewEncoder(w).Encode(review) // kcp reports a broken answer
}

func (b *bench) prepareLimits(ctx context.Context, webhook *httptest.Server) error {
	if err := errors.Join(b.bed.AddUser(ctx, slowUser), b.offer(ctx, testbed.Provider, widesBlueprint, wides, testbed.Consumer2)); err != nil {
		return err
	}
	authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw}))
	return errors.Join(b.bind(ctx, testbed.Provider, slowUser, fives), b.bed.Apply(ctx, slowUser, fmt.Sprintf(slowWebhook, webhook.URL, authority)))
}

// limitedLoads are the times under one limit.
type limitedLoads struct {
	alone, flooded    *experience
	burst, wide, slow sample
}

// withLimit starts krop again, and puts each load on it once.
func (b *bench) withLimit(ctx context.Context, much size, limit int, loads *limitedLoads) error {
	flag := fmt.Sprintf("--%s=%d", budget.CallsPerConsumer.Name, limit)
	slow, err := b.client(slowUser)
	if err := errors.Join(err, b.bed.Krop.Stop(), b.bed.Krop.Start(ctx, testbed.WithFlags(flag))); err != nil {
		return err
	}
	name := func(what string, i int) string { return fmt.Sprintf("%s-%d-%d", what, limit, i) }
	if err := onceServed(func() error { return create(ctx, b.other, pieces, instance("Piece", name("first", 0))) }); err != nil {
		return err
	}
	*loads = limitedLoads{newExperience("alone"), newExperience("flood"), sample{what: "burst"}, sample{what: "wide"}, sample{what: "webhook"}}
	flood := (&hostile{codes: map[int32]int{}}).flood(b.other.Resource(pieces).Namespace(namespace), "Piece", much.flood)
	timed := func(s *sample, count, clients int, do func(i int) error) error {
		return errors.Join(b.calm(ctx), b.measure(s, func() ([]time.Duration, error) { return together(0, count, clients, do) }))
	}
	var failed atomic.Int32
	err = errors.Join(b.calm(ctx), b.beside(ctx, much.rate, loads.alone, waiting(floodTime/3)),
		b.beside(ctx, much.rate, loads.flooded, func(ctx context.Context) error {
			defer inBackground(ctx, func(ctx context.Context) { _ = flood(ctx) })() // it counts its failures
			return pause(ctx, floodTime)
		}),
		timed(&loads.burst, much.compared, much.clients, func(i int) error { return create(ctx, b.other, pieces, instance("Piece", name("burst", i))) }),
		timed(&loads.wide, much.rounds, 1, func(i int) error {
			return create(ctx, b.other, wides, object(wides.GroupVersion().String(), "Wide", name("wide", i), "spec", map[string]any{"count": int64(wideChildren)}))
		}),
		timed(&loads.slow, slowCreates, slowCreates, func(i int) error {
			if create(ctx, slow, fives, instance("Five", name("slow", i))) != nil {
				failed.Add(1)
			}
			return nil
		}))
	if err != nil {
		return err
	}
	report(fmt.Sprintf("With %s; behind the webhook, %d of %d creates have failed after their retries", flag, failed.Load(), slowCreates),
		&loads.alone.creates, &loads.flooded.creates, &loads.burst, &loads.wide, &loads.slow)
	return errors.Join(loads.alone.failure(), loads.flooded.failure())
}
