package testbed

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
)

const hostAuditLog = "host-audit"

// hostAuditPolicy records each request of krop once, without its body.
const hostAuditPolicy = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived, ResponseStarted]
rules:
- {level: Metadata, users: [` + kropUser + `]}
`

// hostAuditArgs are the flags of the kube-apiserver for Options.AuditHost.
func (b *Bed) hostAuditArgs() ([]string, error) {
	if !b.options.AuditHost {
		return nil, nil
	}
	policy := b.layout.config("host-audit.yaml")
	if err := os.WriteFile(policy, []byte(hostAuditPolicy), 0o600); err != nil {
		return nil, fmt.Errorf("write the host's audit policy: %w", err)
	}
	return []string{"--audit-policy-file=" + policy, "--audit-log-path=" + b.layout.log(hostAuditLog)}, nil
}

// HostRequests returns the requests of krop that the host has answered, the oldest first. It needs Options.AuditHost.
func (b *Bed) HostRequests() ([]auditv1.Event, error) { return b.auditedRequests(hostAuditLog) }

func (b *Bed) auditedRequests(name string) ([]auditv1.Event, error) {
	log, err := os.Open(b.layout.log(name))
	if err != nil {
		return nil, fmt.Errorf("open the audit log: %w", err)
	}
	defer func() { _ = log.Close() }()
	var requests []auditv1.Event
	for decoder := json.NewDecoder(log); ; {
		var request auditv1.Event
		switch err := decoder.Decode(&request); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // the last line may be half written
			return requests, nil
		case err != nil:
			return nil, fmt.Errorf("read the audit log: %w", err)
		}
		requests = append(requests, request)
	}
}
