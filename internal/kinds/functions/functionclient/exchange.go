package functionclient

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/proto"

	"go.opendefense.cloud/krop/pkg/budget"
)

// capabilities are the parts of the protocol that krop has.
var capabilities = []fnv1.Capability{
	fnv1.Capability_CAPABILITY_CAPABILITIES, fnv1.Capability_CAPABILITY_REQUIRED_RESOURCES, fnv1.Capability_CAPABILITY_CREDENTIALS,
	fnv1.Capability_CAPABILITY_CONDITIONS, fnv1.Capability_CAPABILITY_REQUIRED_SCHEMAS,
}

// reply is the answer to one request.
type reply struct {
	*fnv1.RunFunctionResponse
	// ttl is what is left of the answer's; 0 if it has none.
	ttl      time.Duration
	isCached bool
}

// fatal returns the first fatal result, or nil.
func (r reply) fatal() *fnv1.Result {
	for _, result := range r.GetResults() {
		if result.GetSeverity() == fnv1.Severity_SEVERITY_FATAL {
			return result
		}
	}
	return nil
}

// exchange answers a request from the cache, or else by a call. The request lacks the observed state and meta.
func (p *run) exchange(ctx context.Context, connection *Connection, request *fnv1.RunFunctionRequest) (reply, error) {
	rest, err := encode(request)
	if err != nil {
		return reply{}, err
	}
	key := cacheKey{connection: connection.id, consumer: p.call.Consumer, call: p.call.Hash, rest: sha256.Sum256(rest)}
	if entry, found := p.Cache.get(key); found && !p.call.Fresh {
		response, err := decode(entry.answer, p.Limits)
		return reply{RunFunctionResponse: response, ttl: max(1, time.Until(entry.expires)), isCached: true}, err
	}
	whole, tag, err := p.complete(rest)
	if err != nil {
		return reply{}, err
	}
	data, err := p.send(ctx, connection, whole)
	if err != nil {
		return reply{}, err
	}
	response, err := decode(data, p.Limits)
	answer := reply{RunFunctionResponse: response, ttl: min(max(0, response.GetMeta().GetTtl().AsDuration()), maxTTL)}
	// A fatal result may come from a system that the function calls. Whoever tries again expects that to be asked again.
	if answer.ttl > 0 && response.GetMeta().GetTag() == tag && answer.fatal() == nil {
		p.Cache.put(key, cached{answer: data, expires: time.Now().Add(answer.ttl)})
	}
	return answer, err
}

// complete adds the observed state and meta to an encoded request. Concatenated messages decode as one.
func (p *run) complete(rest []byte) (whole []byte, tag string, err error) {
	if p.observed == nil {
		if p.observed, err = encodeObserved(p.call); err != nil {
			return nil, "", err
		}
	}
	whole = slices.Concat(p.observed, rest)
	sum := sha256.Sum256(whole)
	tag = hex.EncodeToString(sum[:])
	meta, err := encode(&fnv1.RunFunctionRequest{Meta: &fnv1.RequestMeta{Tag: tag, Capabilities: capabilities}})
	if err != nil {
		return nil, "", err
	}
	return append(whole, meta...), tag, p.checkRequestSize(len(whole) + len(meta))
}

func (p *run) checkRequestSize(size int) error {
	if err := p.Limits.Check(budget.FunctionBytes, size); err != nil {
		return fmt.Errorf("the request is too large: %w", err)
	}
	return nil
}

// send calls the function, unless it or the provider's other functions hang.
func (p *run) send(ctx context.Context, connection *Connection, request []byte) ([]byte, error) {
	release, err := p.slots.acquire(ctx, p.call.Export.Cluster, p.Limits.Of(budget.FunctionCalls))
	if err != nil {
		return nil, err
	}
	defer release()
	leave, err := connection.breaker.enter(p.call.Consumer)
	if err != nil {
		return nil, err
	}
	defer leave()
	began := time.Now()
	answer, err := connection.call(ctx, request)
	callDuration.Observe(time.Since(began).Seconds())
	connection.breaker.record(err)
	return answer, err
}

// encode gives the same bytes for the same request.
func encode(request *fnv1.RunFunctionRequest) ([]byte, error) {
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("the request can't be encoded: %w", err)
	}
	return data, nil
}
