package plane

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/authentication/user"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Verbs that krop needs on a plane: ComposeVerbs for the kinds of children, ReadVerbs for those that blueprints only
// refer to.
var (
	ComposeVerbs = []string{"get", "list", "watch", "create", "update", "patch", "delete"}
	ReadVerbs    = ComposeVerbs[:3:3]
)

const (
	// maxReviews is how many access reviews run at once: they are small, and a blueprint with many kinds has dozens.
	maxReviews = 16
	// API servers take a moment to notice rights that the same kubectl apply has granted.
	rightsPatience = time.Second
	rightsPoll     = 200 * time.Millisecond
)

// Right is verbs on a resource.
type Right struct {
	schema.GroupResource
	Verbs []string
	// Namespace and Name narrow it. Empty ones stand for all.
	Namespace, Name string
}

// Denied are those of the rights that krop's user lacks on the provider's plane or on the host, as that plane's
// API server says, in the order that they are asked for.
func (s *Set) Denied(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, rights []Right) ([]Right, error) {
	return s.denied(ctx, target, export, rights, reviewOwn)
}

// DeniedTo is Denied for another user, on the provider's plane.
func (s *Set) DeniedTo(ctx context.Context, who user.Info, export v1alpha1.ExportKey, rights []Right) ([]Right, error) {
	return s.denied(ctx, v1alpha1.TargetProvider, export, rights, reviewOf(who))
}

// User is the name of krop's user on the provider's plane or on the host, as that plane's API server knows it.
func (s *Set) User(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey) (string, error) {
	config, err := s.Config(ctx, target, export, "")
	if err != nil {
		return "", err
	}
	client, err := authenticationclient.NewForConfig(config)
	if err != nil {
		return "", fmt.Errorf("client for %s: %w", config.Host, err)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	answer, err := client.SelfSubjectReviews().Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	if err != nil {
		return "", reach(err)
	}
	return answer.Status.UserInfo.Username, nil
}

func (s *Set) denied(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, rights []Right, ask review) (denied []Right, err error) {
	config, err := s.Config(ctx, target, export, "")
	if err != nil {
		return nil, err
	}
	client, err := authorizationclient.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("client for %s: %w", config.Host, err)
	}
	err = wait.PollUntilContextTimeout(ctx, rightsPoll, rightsPatience, true, func(context.Context) (bool, error) {
		denied, err = askRights(ctx, client, ask, rights)
		return len(denied) == 0, err
	})
	if denied != nil {
		return denied, nil // the patience is over
	}
	return nil, reach(err)
}

// review asks an API server whether a user may do something.
type review func(context.Context, authorizationclient.AuthorizationV1Interface, *authorizationv1.ResourceAttributes) (authorizationv1.SubjectAccessReviewStatus, error)

// reviewOwn asks about krop's own user.
func reviewOwn(ctx context.Context, client authorizationclient.AuthorizationV1Interface, what *authorizationv1.ResourceAttributes) (authorizationv1.SubjectAccessReviewStatus, error) {
	question := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: what}}
	answer, err := client.SelfSubjectAccessReviews().Create(ctx, question, metav1.CreateOptions{})
	if err != nil {
		return authorizationv1.SubjectAccessReviewStatus{}, err
	}
	return answer.Status, nil
}

// reviewOf asks about another user, which takes a right of its own.
func reviewOf(who user.Info) review {
	spec := authorizationv1.SubjectAccessReviewSpec{
		User: who.GetName(), UID: who.GetUID(), Groups: who.GetGroups(), Extra: map[string]authorizationv1.ExtraValue{},
	}
	for key, values := range who.GetExtra() {
		spec.Extra[key] = values
	}
	return func(ctx context.Context, client authorizationclient.AuthorizationV1Interface, what *authorizationv1.ResourceAttributes) (authorizationv1.SubjectAccessReviewStatus, error) {
		question := &authorizationv1.SubjectAccessReview{Spec: spec}
		question.Spec.ResourceAttributes = what
		answer, err := client.SubjectAccessReviews().Create(ctx, question, metav1.CreateOptions{})
		if err != nil {
			return authorizationv1.SubjectAccessReviewStatus{}, err
		}
		return answer.Status, nil
	}
}

func askRights(ctx context.Context, client authorizationclient.AuthorizationV1Interface, ask review, rights []Right) (denied []Right, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(maxReviews)
	type question struct {
		schema.GroupResource
		namespace, name, verb string
	}
	var allowed sync.Map
	for _, right := range rights {
		for _, verb := range right.Verbs {
			running.Go(func() error {
				answer, err := ask(ctx, client, &authorizationv1.ResourceAttributes{
					Group: right.Group, Resource: right.Resource, Namespace: right.Namespace, Name: right.Name, Verb: verb,
				})
				if err != nil {
					return fmt.Errorf("asking who may %s %s: %w", verb, right, err)
				}
				allowed.Store(question{right.GroupResource, right.Namespace, right.Name, verb}, answer.Allowed && !answer.Denied)
				return nil
			})
		}
	}
	if err := running.Wait(); err != nil {
		return nil, err
	}
	for _, right := range rights {
		right.Verbs = slices.DeleteFunc(slices.Clone(right.Verbs), func(verb string) bool {
			is, _ := allowed.Load(question{right.GroupResource, right.Namespace, right.Name, verb})
			return is == true
		})
		if len(right.Verbs) > 0 {
			denied = append(denied, right)
		}
	}
	return denied, nil
}

// Rights knows what users may do on planes. *Set is one.
type Rights interface {
	// Denied are those of the rights that krop's user lacks.
	Denied(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, rights []Right) ([]Right, error)
	// DeniedTo are those that another user lacks in the provider's workspace.
	DeniedTo(ctx context.Context, who user.Info, export v1alpha1.ExportKey, rights []Right) ([]Right, error)
	// User is the name of krop's user on a plane.
	User(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey) (string, error)
	// HostNamespaces are those to which krop is confined on the host; none if it uses all.
	HostNamespaces(ctx context.Context) ([]string, error)
	// RightsOn returns the rights for which the target host is this one.
	RightsOn(host v1alpha1.HostKey) Rights
}
