package hosts

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/metadata"

	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// secretWatch tells of changes of a Host's Secret. It only saves time, since each probe reads the Secret too. So it needs no list, and
// fails silently if krop may not watch.
type secretWatch struct {
	host types.UID
	of   v1alpha1.KubeconfigReference
	stop context.CancelFunc
}

// follow watches the Host's Secret until ctx ends, and says whether that is another one than before.
func (w *secretWatch) follow(ctx context.Context, planes *plane.Set, host *v1alpha1.Host, changed func()) (isOther bool) {
	of := host.Spec.KubeconfigSecretRef
	if w.host == host.UID && w.of == of {
		return false
	}
	if w.stop != nil {
		w.stop()
	}
	ctx, stop := context.WithCancel(ctx)
	*w = secretWatch{host: host.UID, of: of, stop: stop}
	provider := v1alpha1.ExportKey{Cluster: hostaccess.KeyOf(host).Cluster}
	go wait.UntilWithContext(ctx, func(ctx context.Context) { watchSecret(ctx, planes, provider, of, changed) }, probePeriod)
	return true
}

func watchSecret(ctx context.Context, planes *plane.Set, provider v1alpha1.ExportKey, of v1alpha1.KubeconfigReference, changed func()) {
	config, err := planes.Config(ctx, v1alpha1.TargetProvider, provider, "")
	if err != nil {
		return
	}
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return
	}
	byName := metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, of.Name).String()}
	events, err := client.Resource(hostaccess.Secrets).Namespace(of.Namespace).Watch(ctx, byName)
	if err != nil {
		return
	}
	defer events.Stop()
	for range events.ResultChan() {
		changed()
	}
}
