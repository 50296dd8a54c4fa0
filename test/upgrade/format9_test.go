package upgrade

import "go.opendefense.cloud/krop/test/testbed"

// fillFormat9 stores what the earlier formats lack. Safes have a rule for their names, and the data of one is retained with the Secret
// that it reads. A release's workloads and volume claims are left out, since the host is a workspace.
func fillFormat9(s shell) {
	s.t.Helper()
	kubectl(s.t, s.bed, testbed.Provider, "apply", "-f", "testdata/safes.yaml")
	must(s.t, s.bed.Bind(s.t.Context(), testbed.Consumer, testbed.Provider, "safes"))
	s.run(testbed.Consumer, "krop create safe gold --wait")
}

// format9Holds shows that each state of fillFormat9 still has its effect.
func format9Holds(s shell) {
	s.t.Helper()
	s.wantRejection(testbed.Consumer, "krop create safe far-too-long", "metadata.name")
	const key = "kubectl get secrets -l safe=gold -o jsonpath='<{.items[*].data.password}>'"
	before := s.run(testbed.Provider, key)
	s.run(testbed.Consumer, "kubectl delete safe/gold --timeout=60s")
	if after := s.run(testbed.Provider, key); after != before || after == "<>" {
		s.t.Errorf("the key to the retained data is %s, and was %s", after, before)
	}
}
