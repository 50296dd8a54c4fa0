package integration

import (
	"testing"

	"go.opendefense.cloud/krop/test/demo/story"
)

// TestStoryOfProviderAndConsumers plays what make demo shows.
func TestStoryOfProviderAndConsumers(t *testing.T) {
	alone(t)
	scene, err := story.NewScene(bed.Bed, checkout)
	must(t, err)
	must(t, story.Play(t.Context(), scene, story.Log(t.Logf), story.Chapters()...))
}
