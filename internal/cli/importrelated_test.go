package cli_test

import (
	"strings"
	"testing"
)

const (
	importPublished = "import -f crd.yaml -f published.yaml"
	namedBySpec     = "object: {reference: {path: spec.secretName}}"
)

func withRelated(fields string) string { return publishedQueue + "  related: [{" + fields + "}]" }

func TestImportCopiesASecretUnderEachCleanupPolicy(t *testing.T) {
	besideQueues(t)
	for fields, warning := range map[string]string{
		"origin: service, cleanupPolicy: OnPrimaryDeletion":          "",
		"origin: service, cleanup: true, syncStatus: false":          "",
		"origin: kcp, cleanupPolicy: Orphan":                         "",
		"origin: service, cleanupPolicy: Orphan":                     "cleanupPolicy: not converted: krop deletes the copy with its instance\n",
		"origin: service, cleanupPolicy: Later":                      "cleanupPolicy: not converted: krop deletes the copy with its instance\n",
		"origin: service, cleanupPolicy: MatchOrigin, cleanup: true": "keeps it while the original is absent",
		"origin: kcp, cleanupPolicy: MatchOrigin":                    "keeps it while the original is absent",
	} {
		saveFile(t, "published.yaml", withRelated(fields+", resource: secrets, "+namedBySpec))
		said := run(strings.Fields(importPublished)...)
		isCopied := strings.Contains(said, "kind: Secret") && !strings.Contains(said, "Error:")
		if !isCopied || !strings.Contains(said, warning) || strings.Contains(said, "related[0]") != (warning != "") {
			t.Errorf("%s: want a copy and the warning %q, got:\n%s", fields, warning, said)
		}
	}
}

func TestImportFailsIfItCannotTellWhetherASecretIsCopied(t *testing.T) {
	besideQueues(t)
	header, _, _ := strings.Cut(publishedQueue, "spec:")
	for published, want := range map[string]string{
		withRelated("origin: service, resource: secrets, newer: true, " + namedBySpec):        `spec.related[0]: the field "newer" is unknown`,
		withRelated("origin: kcp, kind: ConfigMap, object: {reference: {paths: spec.image}}"): `"object.reference.paths" is unknown`,
		withRelated("origin: service, resorce: secrets, " + namedBySpec):                      `"resorce" is unknown`,
		withRelated("origin: service, resource: secrets"):                                     "expected an object",
		withRelated("resource: secrets, " + namedBySpec):                                      "expected the origin",
		withRelated(""):     "expected a resource",
		header:              "has no spec.resource.kind",
		header + "spec: {}": "has no spec.resource.kind",
		"":                  "published.yaml is not used, since it is empty",
		"# nothing\n---\n":  "published.yaml is not used, since it is empty",
		"{apiVersion: v1, kind: List, items: []}": "published.yaml is not used, since it is empty",
	} {
		saveFile(t, "published.yaml", published)
		for _, flags := range []string{"", " --crd Queue"} {
			said := run(strings.Fields(importPublished + flags)...)
			if !strings.HasPrefix(said, "Error:") || !strings.Contains(said, want) {
				t.Errorf("%s: want only the error %q, got:\n%s", published, want, said)
			}
		}
	}
	saveFile(t, "published.yaml", withRelated("origin: service, resource: services, newer: true, "+namedBySpec))
	wantPrinted(t, importPublished, "resource: main", "only Secrets and ConfigMaps")
}
