package check

import (
	"context"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/kcp"
)

// ownObjects are the stored objects of krop's own kinds.
type ownObjects map[schema.GroupResource]map[types.UID]location

func (o ownObjects) add(at location, value []byte) error {
	var object metav1.PartialObjectMetadata
	if err := json.Unmarshal(value, &object); err != nil {
		return err
	}
	if o[at.GroupResource] == nil {
		o[at.GroupResource] = map[types.UID]location{}
	}
	o[at.GroupResource][object.UID] = at
	return nil
}

// checkOwnKind checks that a kind is published, and that krop serves all that it has stored of it. An unpublished kind is no
// difference, since an upgraded krop works without its new kinds.
func (l *look) checkOwnKind(ctx context.Context, kind kcp.OwnKind) {
	resource := kind.Resource()
	if err := l.config.Published.CheckPublished(ctx, kind); err != nil {
		l.notChecked(resource.GroupResource().String(), err)
		return
	}
	l.checkListed(ctx, l.home, resource, l.own[resource.GroupResource()])
}
