package shards

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// meters has one instance of each name in a consumer's workspace on each shard, and knows the runs that they are to get.
type meters struct {
	consumers []consumer
	// runs has TRIGGER:INSTANCE:STATE, and receipts INSTANCE=READING.
	runs, receipts []string
}

func (m *meters) set(s scene, name, reading string) {
	for _, c := range m.consumers {
		meter := fmt.Sprintf("apiVersion: example.org/v1\nkind: Meter\nmetadata: {name: %s-%s}\nspec: {reading: %s}", name, c.shard, reading)
		s.eventually(func() error { // the replica may not serve the kind yet
			_, err := bed.Kubectl(c.user).RunWithInput(s.Context(), meter, "apply", "-f", "-")
			return err
		})
	}
}

func (m *meters) expect(trigger v1alpha1.RunTrigger, name, reading string) {
	for _, c := range m.consumers {
		m.runs = append(m.runs, fmt.Sprintf("%s:%s-%s:Succeeded", trigger, name, c.shard))
		m.receipts = append(m.receipts, fmt.Sprintf("%s-%s=%s", name, c.shard, reading))
	}
}

// await returns when there are exactly the expected runs and receipts.
func (m *meters) await(s scene) {
	s.Helper()
	has := func(want []string, resource, fields string) error {
		output, err := bed.Kubectl(providerOnBeta).Run(s.Context(), "get", resource, "-l", v1alpha1.LabelOperation+"=receipts", "-o", "jsonpath={range .items[*]}"+fields+" {end}")
		if got := strings.Fields(output.Stdout); err == nil && !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			return fmt.Errorf("the %s are %q, want %q", resource, got, want)
		}
		return err
	}
	s.eventually(func() error {
		return has(m.runs, "operationruns", "{.spec.trigger}:{.spec.instance.name}:{.status.state}")
	})
	s.must(has(m.receipts, "configmaps", "{.data.text}"))
}

func TestAnOperationRunsOnceForEachInstanceAndTriggerWithTwoReplicasAndTwoShards(t *testing.T) {
	s, provider, m := newScene(t), providerOnBeta, &meters{consumers: []consumer{rootOfBeta, betaOfBeta}}
	s.startSecondReplica()
	function, err := bed.StartFunction(s.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "meters"})
	s.must(err)
	s.must(bed.Apply(s.Context(), provider, function.Manifest("meters")))
	s.kubectl(provider, "apply", "-f", "testdata/meters.yaml")
	s.kubectl(provider, "wait", "rgd/meters", "--for=condition=Ready", "--timeout="+patience.String())
	for _, c := range m.consumers {
		s.must(c.bind(s.Context(), "meters.example.org"))
	}
	m.set(s, "gas", "new")
	s.kubectl(provider, "apply", "-f", "testdata/operation.yaml")
	s.kubectl(provider, "wait", "operation/receipts", "--for=condition=Ready", "--timeout="+patience.String())

	replicas, names := []*testbed.Server{bed.Krop, bed.SecondKrop}, []string{"water", "heat"}
	for i, replica := range replicas {
		s.step("a change and a request through each replica", func(s scene) {
			bed.Proxies.Krop.Lead(replica.Address())
			m.set(s, "gas", names[i])
			m.expect(v1alpha1.TriggerChange, "gas", names[i])
			m.await(s)
			s.kubectl(provider, "krop", "run", "operation/receipts", "--timeout="+patience.String())
			m.runs = append(m.runs, "Request::Succeeded")
			m.expect(v1alpha1.TriggerRequest, "gas", names[i])
			m.await(s)
		})
	}
	// Whichever replica has the Operation, one of these steps leaves it without a follower until the lease has expired.
	for i, replica := range replicas {
		s.step("changes right after a replica has crashed", func(s scene) {
			bed.Proxies.Krop.Lead(replicas[1-i].Address())
			replica.Kill()
			m.set(s, names[i], "new")
			for _, name := range []string{names[i], "gas"} {
				m.set(s, name, "after-"+names[i])
				m.expect(v1alpha1.TriggerChange, name, "after-"+names[i])
			}
			m.await(s)
			s.must(replica.Start(t.Context()))
		})
	}
	m.await(s)

	s.step("deleted runs leave their data, and don't come back", func(s scene) {
		s.kubectl(provider, "delete", "operationruns", "-l", v1alpha1.LabelOperation+"=receipts", "--ignore-not-found", "--timeout="+patience.String())
		m.runs = nil
		m.set(s, "gas", "last")
		m.expect(v1alpha1.TriggerChange, "gas", "last")
		m.await(s)
	})

	s.kubectl(provider, "delete", "operation", "receipts")
	s.kubectl(provider, "delete", "configmaps", "-l", v1alpha1.LabelOperation+"=receipts")
	for _, c := range m.consumers {
		s.kubectl(c.user, "delete", "meters", "--all")
		s.kubectl(c.user, "delete", "apibinding", "meters")
	}
	s.kubectl(provider, "delete", "rgd", "meters")
	s.kubectl(provider, "delete", "functions.krop.opendefense.cloud", "meters", "--wait=false")
}
