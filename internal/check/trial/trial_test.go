package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/check/setupcheck"
	"go.opendefense.cloud/krop/pkg/kcp"
)

// These tests force answers that no healthy kcp gives. test/setup and test/shards run the trial on real ones.

type answer struct {
	code   int
	header http.Header
	body   string
}

func ofKcp(code int, body string) answer { return answer{code: code, body: body} }

func ofKrop(code int, body string) answer {
	return answer{code, http.Header{kcp.HeaderServedBy: {"krop"}}, body}
}

// answers is a server without a network.
type answers func(*http.Request) answer

func (a answers) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := request.Context().Err(); err != nil {
		return nil, err
	}
	got := a(request)
	return &http.Response{Request: request, StatusCode: got.code, Header: got.header, Body: io.NopCloser(strings.NewReader(got.body))}, nil
}

func trialOn(user answers) *trial {
	return &trial{
		Config: Config{Parent: "root"}, id: "mine", table: table{out: io.Discard},
		server: &server{address: &url.URL{Scheme: "https", Host: "kcp.invalid"}, user: user},
	}
}

func orderOn(user answers) *order {
	t := trialOn(user)
	t.addSite("root", corev1alpha1.ShardSpec{BaseURL: "http://shard.invalid"})
	o := newOrder(t.sites[0], t.sites[0])
	o.first.instanceName, o.second.instanceName = "first", "second"
	return o
}

func listOf(names ...string) string {
	var items []string
	for _, name := range names {
		items = append(items, fmt.Sprintf(`{"metadata":{"name":%q}}`, name))
	}
	return `{"items":[` + strings.Join(items, ",") + `]}`
}

func TestAClaimPassesOnlyWithProof(t *testing.T) {
	control, denied, exists := ofKcp(200, listOf("second")), ofKcp(403, ""), ofKrop(200, "{}")
	for name, c := range map[string]struct {
		everywhere, inFirst, instance answer
		passes, leaks                 bool
	}{
		"only the accepted instance":  {control, denied, exists, true, false},
		"no label filter":             {ofKcp(200, listOf("first", "second")), denied, exists, false, true},
		"a leak without the control":  {ofKcp(200, listOf("first")), denied, exists, false, true},
		"a leak in the workspace":     {control, ofKcp(200, listOf("first")), exists, false, true},
		"an empty list":               {ofKcp(200, listOf()), denied, exists, false, false},
		"a denied list":               {denied, denied, exists, false, false},
		"a kind that is not served":   {ofKcp(404, ""), denied, exists, false, false},
		"a failure in the workspace":  {control, ofKcp(500, ""), exists, false, false},
		"no instance that could leak": {control, denied, ofKrop(404, ""), false, false},
	} {
		o := orderOn(func(r *http.Request) answer {
			switch {
			case strings.Contains(r.URL.Path, "/clusters/*/"):
				return c.everywhere
			case strings.HasPrefix(r.URL.Path, "/services/"):
				return c.inFirst
			default:
				return c.instance
			}
		})
		err := o.checkViewOfClaimant(t.Context(), o.server)
		if (err == nil) != c.passes || errors.Is(err, errClaimLeak) != c.leaks {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestAClaimFailsWithoutTheVirtualWorkspacesOfItsShard(t *testing.T) {
	o := orderOn(func(*http.Request) answer { return ofKcp(200, listOf()) })
	got := o.attempt(t.Context(), step{run: o.checkClaim})
	if got.Result != setupcheck.Failed || !strings.Contains(got.Message, "does not use TLS") {
		t.Errorf("got %+v", got)
	}
}

func TestIsolationPassesOnlyWithProof(t *testing.T) {
	control, absent := ofKrop(200, listOf("second")), ofKrop(404, "")
	for name, c := range map[string]struct {
		list, get     answer
		passes, leaks bool
	}{
		"only its own":     {control, absent, true, false},
		"a leak in a list": {ofKrop(200, listOf("first", "second")), absent, false, true},
		"a leak by name":   {control, ofKrop(200, "{}"), false, true},
		"an empty list":    {ofKrop(200, listOf()), absent, false, false},
		"a list from kcp":  {ofKcp(200, listOf("second")), absent, false, false},
		"a 404 from kcp":   {control, ofKcp(404, ""), false, false},
	} {
		_, err := orderOn(func(r *http.Request) answer {
			switch {
			case !strings.Contains(r.URL.Path, "-neighbour-"):
				return ofKrop(200, "{}")
			case path.Base(r.URL.Path) == trials.plural:
				return c.list
			default:
				return c.get
			}
		}).checkIsolation(t.Context())
		if (err == nil) != c.passes || errors.Is(err, errConsumerLeak) != c.leaks {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestOnlyKropsAnswerProvesTheRouteOfLog(t *testing.T) {
	for _, c := range []struct {
		answer
		passes bool
	}{
		{ofKrop(400, ""), true},
		{ofKcp(404, ""), false},
		{ofKcp(400, ""), false},
		{ofKrop(404, ""), false},
		{ofKrop(200, "{}"), false},
	} {
		_, err := orderOn(func(*http.Request) answer { return c.answer }).readLog(t.Context())
		if (err == nil) != c.passes {
			t.Errorf("%+v: got %v", c.answer, err)
		}
	}
}

func TestStepsFailIfWritesHaveNoEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := orderOn(func(*http.Request) answer {
			return ofKrop(200, `{"metadata":{"resourceVersion":"1"},"data":{"text":"stale"},"status":{"conditions":[{"type":"Ready","status":"True"}]}}`)
		})
		steps := o.steps()
		for name, want := range map[string]string{
			"reject": "has stored", "create": "stale", "watch": "has not shown", "drift": "stale", "edit": "stale", "delete": "still exists",
		} {
			got := o.attempt(t.Context(), steps[slices.IndexFunc(steps, func(s step) bool { return s.name == name })])
			if got.Result != setupcheck.Failed || !strings.Contains(got.Message, want) || got.Action == "" {
				t.Errorf("%s: got %+v", name, got)
			}
		}
	})
}

func TestHowLongAnErrorIsRetried(t *testing.T) {
	const patience = 10 * time.Second
	for cause, want := range map[error]time.Duration{
		errors.New("denied"):                    patience,
		pending(errors.New("not ready")):        stepTimeout,
		apierrors.NewServiceUnavailable("busy"): stepTimeout,
		pending(errClaimLeak):                   0,
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), stepTimeout)
			defer cancel()
			began := time.Now()
			err := retry(ctx, patience, isPendingOrBusy, func() error { return cmp.Or(ctx.Err(), cause) })
			if !errors.Is(err, cause) || time.Since(began) != want {
				t.Errorf("%v: got %v after %s", cause, err, time.Since(began))
			}
		})
	}
}

func TestARedirectToAnotherServerGetsNoCredentials(t *testing.T) {
	o := orderOn(func(r *http.Request) answer {
		if r.URL.Host != "kcp.invalid" {
			t.Errorf("%s got credentials", r.URL)
		}
		return answer{code: http.StatusTemporaryRedirect, header: http.Header{"Location": {"https://krop.invalid/?ticket=secret"}}}
	})
	o.server.anonymous = answers(func(*http.Request) answer { return answer{code: 200} })
	if err := discard(o.first.instances().Watch(t.Context(), "1")); err != nil {
		t.Error(err)
	}
}

func TestUnschedulableShardsAreNamed(t *testing.T) {
	const closed = `{"metadata":{"name":"full","annotations":{"` + annotationUnschedulable + `":""}}}`
	run := trialOn(func(*http.Request) answer { return ofKcp(200, `{"items":[{"metadata":{"name":"root"}},`+closed+`]}`) })
	shown, err := run.findShards(t.Context())
	if err != nil || len(run.sites) != 1 || !strings.Contains(shown.warning, "full") {
		t.Errorf("got %+v, %v", shown, err)
	}
	_, err = trialOn(func(*http.Request) answer { return ofKcp(200, `{"items":[`+closed+`]}`) }).findShards(t.Context())
	if err == nil {
		t.Error("a trial on no shard passes")
	}
}

func TestAMessageIsOneBoundedLineWithTheCauseAtItsEnd(t *testing.T) {
	long := strings.Repeat("word\x1b\n", maxWords-1) + "cause"
	want := strings.Repeat("word ", maxWords-1) + "cause"
	for said, want := range map[string]string{long: want, long + " more": want + " …"} {
		if got := quoted(errors.New(said)); got != want {
			t.Errorf("got %q", got)
		}
	}
}

func TestASecondAPIWithoutARouteFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kcp := answers(func(r *http.Request) answer {
			switch {
			case strings.HasSuffix(r.URL.Path, inNamespace+"/"+claimants.plural):
				return ofKcp(500, `{"message":"error resolving resource"}`)
			case r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, bindingsPath):
				return ofKcp(200, `{"apiVersion":"v1","kind":"List","items":[]}`)
			default:
				return ofKrop(200, `{"apiVersion":"v1","kind":"Object","status":{"conditions":[{"type":"Ready","status":"True"}]}}`)
			}
		})
		o := orderOn(kcp)
		o.REST = &rest.Config{Host: o.server.address.String(), Transport: kcp}
		got := o.attempt(t.Context(), step{run: o.useSecondAPI})
		if got.Result != setupcheck.Failed || !strings.Contains(got.Message, "error resolving resource") {
			t.Errorf("got %+v", got)
		}
	})
}

func TestAParentMustBeAPath(t *testing.T) {
	for _, parent := range []string{"", "*", "root/a", "root:", "--setup"} {
		report, err := Run(t.Context(), Config{Parent: parent})
		if report != nil || err == nil {
			t.Errorf("%q: got %v, %v", parent, report, err)
		}
	}
}

func TestOnlyWhatHasYetToAppearIsAskedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run := &trial{Config: Config{Config: setupcheck.Config{Wait: time.Minute}}}
		for _, failure := range []error{apierrors.NewInternalError(errors.New("once")), apierrors.NewServiceUnavailable("once")} {
			failsOnce := func() func() error {
				left := failure
				return func() (err error) {
					err, left = left, nil
					return err
				}
			}
			if strict, waiting := run.until(t.Context(), failsOnce()), run.await(t.Context(), failsOnce()); strict == nil || waiting != nil {
				t.Errorf("%v: got %v and %v", failure, strict, waiting)
			}
		}
	})
}
