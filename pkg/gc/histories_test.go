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

func TestChosenHistoriesOfOutsideNames(t *testing.T) {
	histories.Run(t, histories.Options{Outside: true, NewLoop: manualLoop})
}

func TestEndToEndOutsideHistories(t *testing.T) {
	histories.Run(t, histories.Options{Outside: true, Length: 2, Samples: 20, SampleLength: 6, NewLoop: manualLoop})
}

func TestLongOutsideHistories(t *testing.T) {
	histories.Run(t, histories.Options{Outside: true, Length: 3, Samples: 150, SampleLength: 8, NewLoop: manualLoop})
}

func manualLoop(controller *gc.InstanceController) histories.Loop {
	return gc.NewManualLoop(controller)
}
