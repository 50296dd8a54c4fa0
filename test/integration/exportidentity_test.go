package integration

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestExportIdentityThatIsLostIsReported(t *testing.T) {
	t.Parallel()
	s := newLoginScene(t, "identity-lost")
	s.bind(ownSecrets)
	must(t, s.order("app"))
	data := s.consumer.get(configMaps, "app")

	s.provider.kubectl("delete", "secret", "-n", "kcp-system", loginExport)
	s.awaitBlueprint("False " + v1alpha1.ReasonIdentityInvalid)
	s.provider.kubectl("delete", "apiexport", loginExport, "--timeout=1m")
	s.awaitBlueprint("False " + v1alpha1.ReasonIdentityChanged)

	eventually(t, "the instance can be changed", func() error {
		failure := s.consumer.triesPatch(narrowLogins, "app", `{"spec":{"note":"second"}}`)
		told, err := bed.Kubectl(s.consumer.user).Run(t.Context(), "krop", "why", "login/app")
		if strings.Contains(told.Stdout, "delete") {
			t.Fatalf("krop why advises a deletion:\n%s", told.Stdout)
		}
		if failure != nil {
			resource, name, _ := bed.EndpointSlice(t.Context(), loginExport)
			slice, _ := bed.Kubectl(s.provider.user).Run(t.Context(), "get", resource.Resource+"/"+name, "rgd/logins", "-o=jsonpath={.items[*].status}")
			return fmt.Errorf("%w\n%s\nthe slice and the blueprint: %s", failure, told.Stdout, slice.Stdout+slice.Stderr)
		}
		return err
	})
	s.awaitReady("app")
	s.keeps(configMaps, data)

	hash := s.provider.kubectl("get", "apiexport", loginExport, "-o=jsonpath={.status.identityHash}")
	s.awaitBlueprint(v1alpha1.AnnotationAcceptIdentity + "=" + hash)
	s.provider.kubectl("annotate", "rgd/logins", v1alpha1.AnnotationAcceptIdentity+"="+hash)
	s.awaitBlueprint("True Complete")
	s.awaitOutput(s.provider, hash, "get", "rgd/logins", "-o=jsonpath={.status.identityHash}")
}
