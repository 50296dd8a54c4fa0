package blueprint

import (
	"context"
	"errors"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/api/optional"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// adapted has the optional methods of the parts of a Config.
type adapted struct {
	optional.Absences
	optional.HoldersReader
	optional.ShardRouting
	optional.FunctionLister
}

func adapt(c Config) adapted {
	basic := fallback{publisher: c.Publisher, consumers: c.Consumers}
	return adapted{
		Absences:       optional.Or[optional.Absences](c.Publisher, basic),
		HoldersReader:  optional.Or[optional.HoldersReader](c.Consumers, basic),
		ShardRouting:   optional.Or[optional.ShardRouting](c.Routing, basic),
		FunctionLister: optional.Or[optional.FunctionLister](c.Functions, basic),
	}
}

// fallback answers with what the released interfaces can tell.
type fallback struct {
	publisher Publisher
	consumers Consumers
}

func (f fallback) IsAbsent(ctx context.Context, provider logicalcluster.Name) bool {
	return f.publisher.HasLeft(ctx, provider)
}

func (f fallback) ReadHolders(ctx context.Context, export v1alpha1.ExportKey) (sets.Set[logicalcluster.Name], error) {
	if holders, known := f.consumers.Holders(ctx, export); known {
		return holders, nil
	}
	return nil, errors.New("the bindings are not known")
}

func (fallback) ShardProblems(v1alpha1.ExportKey) error { return nil }

func (fallback) Names(context.Context, logicalcluster.Name) ([]string, error) { return nil, nil }
