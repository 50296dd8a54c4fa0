package offerings

import (
	"regexp"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestTheCommandOfTheRejectionOpensAClosedNamespace(t *testing.T) {
	t.Parallel()
	s := newScene(t, "closed")
	_, err := bed.Kubectl(testbed.Host).Run(t.Context(), "create", "namespace", s.name)
	must(t, err)
	const closed = `the namespace "closed" of the shared host is not open to the provider root:provider`
	if warnings := s.offer(certificate, "namespace: certificates", "namespace: "+s.name); !strings.Contains(warnings, closed) {
		t.Errorf("the provider reads %q, want %s", warnings, closed)
	}
	o := s.of(testbed.Consumer, certificate)
	err = o.create()
	if err == nil || !strings.Contains(err.Error(), closed) {
		t.Fatalf("got %v, want %s", err, closed)
	}
	command := regexp.MustCompile("`kubectl (.*?)`").FindStringSubmatch(err.Error())[1]
	report, err := bed.Check(t.Context())
	must(t, err)
	if !strings.Contains(report.String(), command) {
		t.Errorf("krop check lacks %s:\n%s", command, report)
	}
	_, err = bed.Kubectl(testbed.Host).Run(t.Context(), strings.Fields(strings.ReplaceAll(command, "'", ""))...)
	must(t, err)
	must(t, o.create())
	o.await(ready)
}
