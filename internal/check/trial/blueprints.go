package trial

import (
	"context"
	"fmt"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const repairPublishing = "Most likely kcp wants a right that krop prepare does not grant. " +
	"Check that this command has the version of krop's server, and that --krop-user names the server's user."

const aboutSlices = "docs/admin/upgrade-kcp.md#endpoint-slices."

// blueprint is one of the trial's. Its spec takes the API group and the kind.
type blueprint struct{ plural, kind, spec string }

var (
	// trials are published first, and used by most steps.
	trials = blueprint{"trials", "Trial", twoChildren}
	// spares are published last, and used once the others are withdrawn.
	spares = blueprint{"spares", "Spare", twoChildren}
)

// twoChildren has a child in the provider's workspace, and one in the consumer's. The text is also a label, so that kcp can reject it.
const twoChildren = `
  schema:
    group: %[1]s
    apiVersion: v1
    kind: %[2]s
    spec: {text: string | required=true}
    status: {record: "${record.metadata.name}"}
  resources:
  - id: record
    target: provider
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: default, name: "${schema.metadata.name}"}
      data: {text: "${schema.spec.text}"}
  - id: note
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: "${schema.metadata.name}.%[1]s", labels: {text: "${schema.spec.text}"}}
      data: {text: "${schema.spec.text}"}
`

// claimants compose a Trial, so their export claims that kind. Nobody orders one. An export that krop has not published would not do:
// it sees no instance even where its claim is accepted, so that its empty list would prove nothing.
var claimants = blueprint{"claimants", "Claimant", `
  schema: {group: %[1]s, apiVersion: v1, kind: %[2]s, spec: {text: string | required=true}}
  resources:
  - id: trial
    template:
      apiVersion: %[1]s/v1
      kind: Trial
      metadata: {name: "${schema.metadata.name}"}
      spec: {text: "${schema.spec.text}"}
`}

// manifest lets the cleanup delete the blueprint with the instances that a failed trial has left.
func (b blueprint) manifest(group string) string {
	const head = "apiVersion: %s\nkind: ResourceGraphDefinition\nmetadata: {name: %s, annotations: {%s: 'true'}}\nspec:"
	return fmt.Sprintf(head, v1alpha1.GroupVersion, b.plural, v1alpha1.AnnotationForceDelete) + fmt.Sprintf(b.spec, group, b.kind)
}

func (s *site) blueprints() resource { return s.server.kropsResource(s.provider.path, blueprintsPath) }

func (s *site) exportOf(b blueprint) string { return b.plural + "." + s.group }

func (s *site) publishTrials(ctx context.Context) (success, error) {
	return success{message: "krop publishes a blueprint as " + s.exportOf(trials)}, s.publish(ctx, trials)
}

func (s *site) publish(ctx context.Context, b blueprint) error {
	if !slices.Contains(s.requested, b) {
		s.requested = append(s.requested, b)
	}
	if err := s.await(ctx, func() error { return s.blueprints().dryRun().Create(ctx, b.manifest(s.group)) }); err != nil {
		return err
	}
	return s.until(ctx,
		func() error { return s.blueprints().Create(ctx, b.manifest(s.group)) },
		func() error { return checkReady(ctx, s.blueprints().named(b.plural), "the blueprint "+b.plural) },
	)
}

func checkReady(ctx context.Context, object resource, what string) error {
	found, err := get[conditioned](ctx, object)
	if err != nil {
		return err
	}
	return found.Status.Conditions.checkReady(what)
}
