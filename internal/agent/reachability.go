package agent

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/agent/conversion"
	"go.opendefense.cloud/krop/internal/agent/definition"
	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// The garbage collector and the deletion of namespaces list an API in its newest version. If the API server can't convert the stored
// instances to that, both hang. So such a version waits until the API server has converted an instance to conversion.ProbeVersion.

// What a version waits for.
const (
	awaitsPort          = "its API server can reach the agent's webhook, by default on port 9443"
	awaitsConfiguration = "it has the chart's ValidatingWebhookConfiguration " + api.Name
)

// installIfReadable is install, unless the cluster couldn't convert. Then it keeps its versions, and notice says why.
func (i *installer) installIfReadable(ctx context.Context, installed, served *apiextensionsv1.CustomResourceDefinition, connection string) (_ *apiextensionsv1.CustomResourceDefinition, notice string, err error) {
	var awaits string
	if needsCheck(installed, served) {
		installed, awaits, err = i.checkWebhook(ctx, installed, served, connection)
	}
	if err != nil {
		return installed, "", err
	}
	if awaits == "" {
		installed, err = i.install(ctx, installed, served, connection)
		return installed, "", err
	}
	notice = fmt.Sprintf("this cluster gets the other versions of %s once %s", i.name, awaits)
	if !apihelpers.HasServedCRDVersion(served, versionIn(installed)) {
		err = api.Problemf(api.ReasonNotServed, "the workspace no longer serves version %s, and %s", versionIn(installed), notice)
	}
	return installed, notice, err
}

// needsCheck is false if install will write no webhook, or replaces that of the tool which has handed the definition over.
func needsCheck(installed, served *apiextensionsv1.CustomResourceDefinition) bool {
	if !needsWebhook(served) || installed == nil {
		return needsWebhook(served)
	}
	hash := installed.Annotations[api.AnnotationHash]
	return hash != instance.Hash(served.Spec) && definition.HasVersion(served, versionIn(installed)) && (hash != "" || !needsWebhook(installed))
}

func (i *installer) checkWebhook(ctx context.Context, installed, served *apiextensionsv1.CustomResourceDefinition, connection string) (_ *apiextensionsv1.CustomResourceDefinition, awaits string, _ error) {
	_, err := i.agent.readWebhook(ctx)
	switch {
	case apierrors.IsNotFound(err) && installed != nil && needsWebhook(installed):
		return installed, awaitsConfiguration, nil
	case apierrors.IsNotFound(err):
		installed, err = i.install(ctx, installed, definition.Interim(installed, served), connection)
		return installed, awaitsConfiguration, err
	case err != nil, installed == nil, versionIn(installed) == versionIn(served), i.probe(ctx, installed) == nil:
		return installed, "", err
	}
	probing, err := i.install(ctx, installed, definition.WithProbe(definition.Interim(installed, served)), connection)
	if err != nil || probing.Generation == installed.Generation {
		return probing, awaitsPort, err
	}
	if err := check(ctx, api.Problem{}, func(ctx context.Context) error { return i.probe(ctx, probing) }); err != nil {
		klog.FromContext(ctx).Error(err, "the cluster can't convert instances yet")
		return probing, awaitsPort, nil
	}
	return probing, "", nil
}

// probe has the API server convert an instance. If there is none, nothing can become unreadable.
func (i *installer) probe(ctx context.Context, installed *apiextensionsv1.CustomResourceDefinition) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	resource, instances := schema.ParseGroupResource(i.name), i.agent.local.metadata
	found, err := instances.Resource(resource.WithVersion(versionIn(installed))).List(ctx, metav1.ListOptions{Limit: 1})
	switch {
	case err != nil || len(found.Items) == 0:
		return err
	case !definition.HasVersion(installed, conversion.ProbeVersion):
		return errors.New("the definition has no version to probe")
	}
	one := found.Items[0] // unlike a list, a get isn't answered from a cache
	_, err = instances.Resource(resource.WithVersion(conversion.ProbeVersion)).Namespace(one.Namespace).Get(ctx, one.Name, metav1.GetOptions{})
	return err
}
