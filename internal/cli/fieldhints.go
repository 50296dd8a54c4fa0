package cli

import (
	"regexp"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// fieldHints name the repair of unknown fields that authors of blueprints often write.
var fieldHints = []struct {
	path *regexp.Regexp
	hint string
}{
	{
		regexp.MustCompile(`^spec\.resources\[\d+\]\.dependsOn$`),
		": a resource waits for those that its expressions read. To wait for others, write after: [ID]",
	},
	{
		regexp.MustCompile(`\]\.\$\{.* \? `),
		`: YAML reads the text before " : " as a key, so put the whole expression in quotes, as in '${a ? b : c}'`,
	},
}

// addFieldHints changes the errors of decoding a blueprint.
func addFieldHints(errs field.ErrorList) {
	for _, err := range errs {
		for _, known := range fieldHints {
			if known.path.MatchString(err.Field) {
				err.Detail += known.hint
			}
		}
	}
}
