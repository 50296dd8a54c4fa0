package manual_test

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"go.opendefense.cloud/krop/test/manual"
)

// Only the example runs with the real operator.
func TestTheTutorialWritesThePostgresExampleWithoutItsNetworkPolicy(t *testing.T) {
	tutorial, tutorialErr := manual.Read("docs/tutorials/offer-postgresql.md")
	example, exampleErr := manual.Read("examples/postgres/blueprint.yaml")
	if err := errors.Join(tutorialErr, exampleErr); err != nil {
		t.Fatal(err)
	}
	var written strings.Builder
	for _, block := range tutorial.Blocks() {
		if block.Language == "yaml" && strings.HasSuffix(block.Before, "`postgres/blueprint.yaml`:") {
			written.WriteString(block.Text)
		}
	}
	withoutComments := regexp.MustCompile(`(?m)^ *#.*\n`).ReplaceAllString(example.Text, "")
	plain := regexp.MustCompile(`(?m)^  hosts:\n(    .*\n)+`).ReplaceAllString(withoutComments, "")
	if diff := cmp.Diff(plain, written.String()); diff != "" {
		t.Errorf("the example (-) and the tutorial (+):\n%s", diff)
	}
}
