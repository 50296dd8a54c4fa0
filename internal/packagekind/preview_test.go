package packagekind

import (
	"context"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestADryRunLooksAtInstancesInTheTimeOfARequest(t *testing.T) {
	const requestTime = 34 * time.Second // what the handlers of k8s.io/apiserver give a write at most
	s := start(t)
	s.push("db 1.0.0", blueprint("db", "1"))
	s.push("db 2.0.0", blueprint("db", "2"))
	s.install("db", "^1")
	request, cancel := context.WithTimeout(s.ctx, requestTime)
	defer cancel()
	s.ctx = request
	_, err := s.write(s.rest, s.manifest("db"), []string{metav1.DryRunAll}, set("version", "^2"))
	if s.must(err); s.fullPreviews == 0 {
		t.Error("the dry run has not looked at the instances")
	}
}
