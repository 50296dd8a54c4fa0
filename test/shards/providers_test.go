package shards

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

func TestAProviderSeesAndChangesTheInstancesOfAllShards(t *testing.T) {
	const provider testbed.User = "editor"
	s, near, far := newScene(t), consumer{"edited-on-beta", beta, provider}, consumer{"edited-on-root", root, provider}
	s.must(offer(s.Context(), provider, beta, near))
	s.order(near, "shop")
	s.step("krop consumers, with none on the root shard", func(s scene) { s.wantConsumers(provider, near) })
	s.must(far.join(s.Context()))
	s.order(far, "shop")
	s.step("krop consumers", func(s scene) { s.wantConsumers(provider, near, far) })
	s.step("the page", func(s scene) {
		s.awaitOnPage(provider, "blueprint?name=projects", `"instances":2}`)
		s.awaitOnPage(far.user, "instances", `"shop"`)
	})
	s.step("a preview", func(s scene) {
		s.must(mentions(s.kubectl(provider, "apply", "--dry-run=server", "-f", example+"blueprint-v2.yaml"), "2 of 2 instances in 2 workspaces"))
		output, _ := bed.Kubectl(far.user).Run(s.Context(), "krop", "plan", "-f", example+"shop-large.yaml") // a change is exit code 1
		s.must(mentions(output.Stdout+output.Stderr, "1 to change"))
	})
	s.step("a rollout", func(s scene) {
		s.kubectl(provider, "apply", "-f", example+"blueprint-v2.yaml")
		s.kubectl(provider, "krop", "rollout", "status", "rgd/projects", "--timeout="+patience.String())
		s.find(near.user, configMaps, "shop-contact")
		s.find(far.user, configMaps, "shop-contact")
	})
}

// wantConsumers checks that krop consumers shows these, with one instance each.
func (s scene) wantConsumers(provider testbed.User, want ...consumer) {
	s.Helper()
	table := s.kubectl(provider, "krop", "consumers", "rgd/projects")
	for _, c := range want {
		s.must(mentions(strings.Join(strings.Fields(table), " "), c.user.Workspace()+" 1 "))
	}
	if strings.Count(table, "\n") != len(want)+1 {
		s.Errorf("want %d rows:\n%s", len(want), table)
	}
}

// awaitOnPage runs krop ui, and reads what it sends to the page until that has a text.
func (s scene) awaitOnPage(user testbed.User, view, want string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	command := bed.Kubectl(user).Command(ctx, "krop", "ui")
	out, err := command.StdoutPipe()
	s.must(err)
	s.must(command.Start())
	s.Cleanup(func() { _ = command.Wait() }) // it is killed
	line, err := bufio.NewReader(out).ReadString('\n')
	s.must(err)
	_, address, _ := strings.Cut(strings.TrimSpace(line), "Open ")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"api/"+view, nil)
	s.must(err)
	response, err := http.DefaultClient.Do(request)
	s.must(err)
	defer func() { _ = response.Body.Close() }()
	var sent string
	for lines := bufio.NewScanner(response.Body); !strings.Contains(sent, want) && lines.Scan(); {
		sent += lines.Text()
	}
	s.must(mentions(sent, want))
}

// wildcard is how a provider's controller reads the projects of one shard.
func (s scene) wildcard(provider testbed.User, shard string) dynamic.ResourceInterface {
	config, err := bed.Config(provider)
	s.must(err)
	config.Host = fmt.Sprintf("%s/services/apiexport/%s/%s/clusters/*", bed.Shard(shard).VirtualWorkspaceURL(), s.cluster(provider), export)
	return dynamic.NewForConfigOrDie(config).Resource(projects)
}

// listedOnlyOn says what is wrong unless wildcard lists have a project once, and on this shard.
func (s scene) listedOnlyOn(want string, p project) error {
	var found []string
	for _, shard := range []string{root, beta} {
		list, err := s.wildcard(p.provider, shard).List(s.Context(), metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, item := range list.Items {
			if item.GetUID() == p.instance.GetUID() {
				found = append(found, shard)
			}
		}
	}
	if !slices.Equal(found, []string{want}) {
		return fmt.Errorf("%s of %s is listed on %v, want only %s", p.instance.GetName(), p.user, found, want)
	}
	return nil
}

func TestWildcardsShowEachInstanceOnce(t *testing.T) {
	s := newScene(t)
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	want, watches := map[consumer][]types.UID{}, map[consumer]watch.Interface{}
	orderAll := func(name string) {
		for _, c := range placements {
			p := s.order(c, name)
			s.must(s.listedOnlyOn(c.shard, p))
			want[c] = append(want[c], p.instance.GetUID())
		}
	}
	orderAll("wild-before")
	for _, c := range placements {
		var err error
		watches[c], err = s.wildcard(c.provider, c.shard).Watch(ctx, metav1.ListOptions{})
		s.must(err)
	}
	orderAll("wild-during")
	orderAll("wild-last")
	for _, c := range placements {
		if got := addedUntil(watches[c], "wild-", "wild-last"); !slices.Equal(got, want[c]) {
			s.Errorf("the watch of %s on %s has added %v, want %v", c.provider, c.shard, got, want[c])
		}
	}
}

// addedUntil is the objects with a prefix that a watch adds, up to the first of some name.
func addedUntil(events watch.Interface, prefix, last string) (added []types.UID) {
	for event := range events.ResultChan() {
		if o, is := event.Object.(*unstructured.Unstructured); is && event.Type == watch.Added && strings.HasPrefix(o.GetName(), prefix) {
			if added = append(added, o.GetUID()); o.GetName() == last {
				break
			}
		}
	}
	return added
}
