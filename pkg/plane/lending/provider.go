package lending

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"
	"k8s.io/client-go/rest"
)

// scopesKey is the extra by which kcp confines a user. Each of its values has to hold.
const scopesKey = "authentication.kcp.io/scopes"

var (
	// builtInTypes are those that kcp offers to everybody.
	builtInTypes    = []target{{"root", "universal"}, {"root", "organization"}, {"root", "team"}}
	logicalClusters = schema.GroupVersionResource{Group: "core.kcp.io", Version: "v1alpha1", Resource: "logicalclusters"}

	errNotConfined = errors.New("kcp does not confine krop's user to a workspace, as happens in the group system:masters")
)

// Provider decides what one provider may refer to. It remembers its answers, so use it for one write or one report. It is not safe for
// concurrent use.
type Provider struct {
	cluster  logicalcluster.Name
	krop     *rest.Config
	confined *rest.Config // nil until it is needed
	answers  map[Reference]error
}

// NewProvider takes krop's user at the address of the provider's workspace. It does not connect.
func NewProvider(krop *rest.Config, cluster logicalcluster.Name) *Provider {
	return &Provider{cluster: cluster, krop: krop, answers: map[Reference]error{}}
}

// Check fails with an *Error unless the provider may use all references, which must be complete.
func (p *Provider) Check(ctx context.Context, references ...Reference) error {
	for _, r := range references {
		if _, isKnown := p.answers[r]; !isKnown {
			p.answers[r] = p.check(ctx, r)
		}
		if err := p.answers[r]; err != nil {
			return err
		}
	}
	return nil
}

func (p *Provider) check(ctx context.Context, r Reference) error {
	if !logicalcluster.NewPath(r.to.Path).IsValid() {
		return refusal(r, p.cluster)
	}
	if p.needsNoReview(ctx, r) {
		return nil
	}
	confined, err := p.Confined(ctx)
	if err != nil {
		return err
	}
	isAllowed, err := review(ctx, confined, r)
	// A binding allows no second one beside it: that would only conflict with the first, and could not be created confined.
	acceptsBound := r.from == workspaceTypes || r.from == endpointSlices
	if err == nil && !isAllowed && acceptsBound {
		isAllowed, err = p.hasBound(ctx, r.to)
	}
	switch {
	case err != nil:
		return undecided(err)
	case !isAllowed:
		return refusal(r, p.cluster)
	}
	return nil
}

// needsNoReview is true for the provider's own exports, which need not exist yet. Its own types can extend those of others.
func (p *Provider) needsNoReview(ctx context.Context, r Reference) bool {
	if r.isType() {
		return slices.Contains(builtInTypes, r.to)
	}
	return r.to.Path == p.cluster.String() || p.isAt(ctx, logicalcluster.NewPath(r.to.Path))
}

// isAt says whether a path is known to lead to the provider's workspace.
func (p *Provider) isAt(ctx context.Context, path logicalcluster.Path) bool {
	config := rest.CopyConfig(p.krop)
	config.Host = strings.TrimSuffix(config.Host, p.cluster.Path().RequestPath()) + path.RequestPath()
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return false
	}
	found, err := client.Resource(logicalClusters).Get(ctx, "cluster", metav1.GetOptions{})
	return err == nil && logicalcluster.From(found) == p.cluster
}

// Confined returns krop's user in the provider's workspace, without its rights in any other. It fails with an *Error.
func (p *Provider) Confined(ctx context.Context) (*rest.Config, error) {
	if p.confined != nil {
		return p.confined, nil
	}
	krop, err := userOf(ctx, p.krop)
	if err != nil {
		return nil, undecided(err)
	}
	config := rest.CopyConfig(p.krop)
	config.Impersonate = rest.ImpersonationConfig{UserName: krop.Username}
	impersonated, err := userOf(ctx, config)
	if err != nil {
		return nil, undecided(err)
	}
	if !slices.Contains(impersonated.Extra[scopesKey], "cluster:"+p.cluster.String()) {
		return nil, undecided(errNotConfined)
	}
	p.confined = config
	return config, nil
}

func userOf(ctx context.Context, config *rest.Config) (authenticationv1.UserInfo, error) {
	client, err := authenticationclient.NewForConfig(config)
	if err != nil {
		return authenticationv1.UserInfo{}, err
	}
	answer, err := client.SelfSubjectReviews().Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	if err != nil {
		return authenticationv1.UserInfo{}, err
	}
	return answer.Status.UserInfo, nil
}
