package offerings

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestThePageListsEachInstanceOnceWhateverItsVersionsAndScope(t *testing.T) {
	t.Parallel()
	provider := bed.NewProvider(t, "atlas")
	kubectlAs(t, provider, "apply", "-f=testdata/listed.yaml")
	consumer := bed.NewConsumer(t, "surveyor", provider)
	kubectlAs(t, provider, "wait", "--for=condition=Ready", "rgd", "--all", "--timeout="+patience.String())
	for _, resource := range []string{"regions", "towns"} {
		kubectlAs(t, consumer, "krop", "bind", provider.Workspace()+":"+resource+".listed.example.org", "--timeout="+patience.String())
	}
	kubectlAs(t, consumer, "create", "namespace", "west")
	for _, order := range [][]string{{"region", "north"}, {"town", "near"}, {"town", "far", "--namespace=west"}} {
		kubectlAs(t, consumer, append([]string{"krop", "create"}, order...)...)
	}

	address := servePage(t, consumer, "--namespace=west")
	eventually(t, func() error { // kcp takes a moment to describe what was just bound
		if got, want := listedAt(t, address), []string{"listed.example.org/v1 north", "listed.example.org/v2 far"}; !slices.Equal(got, want) {
			return fmt.Errorf("the page lists %q, want %q", got, want)
		}
		return nil
	})
}

// listedAt returns the instances in the first list that a page gets.
func listedAt(t *testing.T, address string) []string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address+"api/instances", nil)
	must(t, err)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	for events := bufio.NewScanner(response.Body); events.Scan(); {
		data, isData := strings.CutPrefix(events.Text(), "data: ")
		if !isData {
			continue
		}
		var list struct {
			Instances []struct{ APIVersion, Name string }
		}
		must(t, json.Unmarshal([]byte(data), &list))
		var listed []string
		for _, instance := range list.Instances {
			listed = append(listed, instance.APIVersion+" "+instance.Name)
		}
		return listed
	}
	t.Fatalf("the answer %s has no list", response.Status)
	return nil
}
