package main

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"sync"
	"text/template"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed offer.yaml
var offering string

var offerTemplate = template.Must(template.New("offer").Parse(offering))

// variation is what one offering has of its own.
type variation struct {
	Number, Fields int
	Workload       bool
}

const (
	// shelfSize is how many blueprints a provider has: half of what krop allows by default.
	shelfSize = 50
	// mostFields are those that an offering has beside the common ones.
	mostFields = 8
)

// shelves are pairs of a provider and its consumer.
type shelves struct {
	*bench
	mutex sync.Mutex
	count int
}

func shelf(number int) (provider, consumer testbed.User) {
	return testbed.User(fmt.Sprint("vendor-", number)), testbed.User(fmt.Sprint("customer-", number))
}

func (s *shelves) ensure(ctx context.Context, count int) error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for ; s.count < count; s.count++ {
		provider, consumer := shelf(s.count)
		if err := s.bed.AddProvider(ctx, provider); err != nil {
			return err
		}
		if err := s.bed.AddUser(ctx, consumer); err != nil {
			return err
		}
	}
	return nil
}

// publish applies a blueprint with a kind of its own. A consumer binds it and creates an instance.
func (s *shelves) publish(ctx context.Context, i int) error {
	if err := s.ensure(ctx, i/shelfSize+1); err != nil {
		return err
	}
	var manifest strings.Builder
	if err := offerTemplate.Execute(&manifest, variation{Number: i, Fields: 1 + i%mostFields, Workload: i%3 != 0}); err != nil {
		return err
	}
	provider, consumer := shelf(i / shelfSize)
	kind := fmt.Sprintf("Offer%dThing", i)
	resource := schema.GroupVersionResource{Group: "many.example.org", Version: "v1", Resource: strings.ToLower(kind) + "s"}
	if err := s.offer(ctx, provider, manifest.String(), resource, consumer); err != nil {
		return err
	}
	client, err := s.client(consumer)
	if err != nil {
		return err
	}
	only := object(resource.GroupVersion().String(), kind, fmt.Sprint("offer-", i), "spec", map[string]any{})
	return onceServed(func() error { return create(ctx, client, resource, only) })
}
