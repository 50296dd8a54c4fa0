package integration

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// TestLongLimitsAndExactNamesHoldAcrossReplicas asks the replicas as kcp's shard does, so that it can choose which one.
func TestLongLimitsAndExactNamesHoldAcrossReplicas(t *testing.T) {
	alone(t)
	provider, consumers := theOffers(t), []actor{newUser(t, "fencedone"), newUser(t, "fencedtwo")}
	provider.submits(editOf("Berth", "", mapResource("id: far, target: provider, naming: {exact: true}", "berth", ""))+
		"---"+editOf("Permit", "limits: {instances: 1}"), true)
	for _, consumer := range consumers {
		must(t, bindOfferings(t.Context(), consumer.user, "berths", "permits"))
	}
	var childless atomic.Bool
	lossy := throughLossyProxy(t, func(r *http.Request) bool {
		return childless.Load() && r.Method != http.MethodGet && strings.Contains(r.URL.Path, "/configmaps") && !r.URL.Query().Has("dryRun")
	})
	both := startReplicas(t, lossy)
	client, export, one, two := shardClient(t), provider.cluster(), consumers[0].cluster(), consumers[1].cluster()
	create := func(at replica, cluster, kind, name string) <-chan int {
		_, port, _ := net.SplitHostPort(at.address)
		plural := strings.ToLower(kind) + "s"
		path, err := bed.ShardPath(t.Context(), export+"/"+plural+"."+authoringGroup)
		must(t, err)
		target := fmt.Sprintf("https://localhost:%s%s/clusters/%s/apis/%s/v1alpha1/namespaces/default/%s", port, path, cluster, authoringGroup, plural)
		body, err := instance(kind, name, map[string]any{}).MarshalJSON()
		must(t, err)
		code := make(chan int, 1)
		go func() {
			defer close(code)
			if response, err := client.Post(target, "application/json", strings.NewReader(string(body))); err == nil {
				_ = response.Body.Close()
				code <- response.StatusCode
			}
		}()
		return code
	}
	// onlyOne checks the answers of both replicas. The second may be paused until the first has answered.
	onlyOne := func(rejected int, pause bool, second, first <-chan int) {
		t.Helper()
		if pause {
			both.second.Pause()
		}
		codes := []int{<-first}
		both.second.Resume()
		if codes = append(codes, <-second); slices.Min(codes) != http.StatusCreated || slices.Max(codes) != rejected {
			t.Errorf("the answers are %v, want 201 and %d", codes, rejected)
		}
	}
	both.Lead(both.first.address)
	for round := range 6 {
		name, pause := fmt.Sprint("round", round), round > 3
		onlyOne(http.StatusConflict, pause, create(both.second, two, "Berth", name), create(both.first, one, "Berth", name))
		onlyOne(http.StatusForbidden, pause, create(both.second, one, "Permit", "a"), create(both.first, one, "Permit", "b"))
		consumers[0].kubectl("delete", "permits", "--all", "--timeout=60s")
	}

	// A replica dies between storing an instance and creating its child.
	childless.Store(true)
	accepted := <-create(both.second, two, "Berth", "last")
	both.second.Kill()
	must(t, provider.missing(configMaps, "last-berth"))
	if next := <-create(both.first, one, "Berth", "last"); accepted != http.StatusCreated || next != http.StatusConflict {
		t.Errorf("the answers are %d and %d, want 201 and 409", accepted, next)
	}
}
