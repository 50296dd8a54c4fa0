package production

import (
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/demo/story"
)

// TestStoryInProduction plays what make demo shows. The provider is on another shard than krop's workspace, and each shard has a consumer.
func TestStoryInProduction(t *testing.T) {
	checkout, err := filepath.Abs("../..")
	must(t, err)
	scene, err := story.NewScene(theBed(t).Bed, checkout)
	must(t, err)
	must(t, story.Play(t.Context(), scene, story.Log(t.Logf), story.Chapters()...))
}
