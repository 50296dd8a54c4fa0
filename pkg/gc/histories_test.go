package gc_test

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/test/histories"
)

func TestEndToEndHistories(t *testing.T) {
	histories.Run(t, histories.Options{Length: 3, Samples: 20, SampleLength: 7, NewLoop: manualLoop})
}

func TestLongHistories(t *testing.T) {
	histories.Run(t, histories.Options{Length: 4, Samples: 150, SampleLength: 10, NewLoop: manualLoop})
}

func manualLoop(controller *gc.InstanceController) histories.Loop {
	return gc.NewManualLoop(controller)
}
