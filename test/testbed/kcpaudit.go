package testbed

import (
	"fmt"
	"os"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
)

const kcpAuditLog = "kcp-audit"

// kcpAuditPolicy records each request of krop in one namespace, before kcp handles it.
const kcpAuditPolicy = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [ResponseStarted, ResponseComplete]
rules:
- {level: Metadata, users: [` + kropUser + `], namespaces: [%q]}
`

// kcpAuditArgs are the flags of the root shard for Options.AuditNamespace.
func (b *Bed) kcpAuditArgs() ([]string, error) {
	if b.options.AuditNamespace == "" {
		return nil, nil
	}
	policy := b.layout.config("kcp-audit.yaml")
	if err := os.WriteFile(policy, fmt.Appendf(nil, kcpAuditPolicy, b.options.AuditNamespace), 0o600); err != nil {
		return nil, fmt.Errorf("write kcp's audit policy: %w", err)
	}
	return []string{"--audit-policy-file=" + policy, "--audit-log-path=" + b.layout.log(kcpAuditLog)}, nil
}

// KCPRequests returns the requests of krop for Options.AuditNamespace that the root shard has received, the oldest first.
func (b *Bed) KCPRequests() ([]auditv1.Event, error) { return b.auditedRequests(kcpAuditLog) }
