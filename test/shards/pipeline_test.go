package shards

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestAPipelineServesAnotherShardFromTwoReplicas(t *testing.T) {
	s, c := newScene(t), rootOfBeta
	s.startSecondReplica()
	function, err := bed.StartFunction(s.Context(), testbed.FunctionOptions{Program: testbed.PatchAndTransform})
	s.must(err)
	s.must(bed.Apply(s.Context(), c.provider, function.Manifest("signs")))
	s.kubectl(c.provider, "apply", "-f", "testdata/pipeline.yaml")
	s.kubectl(c.provider, "wait", "rgd/signs", "--for=condition=Ready", "--timeout="+patience.String())
	s.must(c.bind(s.Context(), "signs.example.org"))

	children := func(user testbed.User, sign string) string {
		return s.kubectl(user, "get", "configmaps", "-l", "crossplane.io/composite="+sign, "-o", "jsonpath=<{.items[*].kind} {.items[*].data.text}>")
	}
	names := []string{"first", "second"}
	for i, replica := range []*testbed.Server{bed.Krop, bed.SecondKrop} {
		bed.Proxies.Krop.Lead(replica.Address())
		sign := fmt.Sprintf("apiVersion: example.org/v1\nkind: Sign\nmetadata: {name: %[1]s}\nspec: {text: %[1]s}", names[i])
		s.eventually(func() error { // the replica may not serve the kind yet
			_, err := bed.Kubectl(c.user).RunWithInput(s.Context(), sign, "apply", "-f", "-")
			return err
		})
		s.must(mentions(children(c.user, names[i])+children(c.provider, names[i]), "<ConfigMap "+names[i]+"><ConfigMap >"))
	}

	bed.Krop.Kill()
	for _, name := range names {
		s.kubectl(c.user, "delete", "configmaps", "-l", "crossplane.io/composite="+name, "--wait=false")
		s.eventually(func() error { return mentions(children(c.user, name), "<ConfigMap "+name+">") })
	}
	s.kubectl(c.user, "delete", "signs", "--all")
	s.must(mentions(children(c.provider, names[0])+children(c.provider, names[1]), strings.Repeat("< >", 2)))
	s.kubectl(c.user, "delete", "apibinding", "signs")
	s.kubectl(c.provider, "delete", "rgd", "signs")
}
