package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	albumUsers, albumsPerUser, mostPages = 3, 4, 4
	// albumPause is the most time between two writes of a user.
	albumPause = 600 * time.Millisecond

	albumsPath = "/apis/functions.example.org/v1/namespaces/default/albums"
	coversPath = "/api/v1/namespaces/default/secrets"
	pagesPath  = "/api/v1/namespaces/default/configmaps"
)

type albumSpec struct {
	Text  string `json:"text"`
	Pages int    `json:"pages"`
}

// album is an instance that exists and is not deleted.
type album struct {
	// albumSpec is that of the last accepted write.
	albumSpec
	// lasting has the UIDs of the children that every spec has, by path, once they were seen.
	lasting map[string]types.UID
}

// albumUser is the only writer of some instances, so it knows what they must be.
type albumUser struct {
	*functionRun
	number, writes int
	albums         map[string]*album
	// answers counts those to creates and updates, by code.
	answers map[int]int
}

// write lets its last request finish when writing ends, so that its result is known.
func (u *albumUser) write(ctx, writing context.Context, random *rand.Rand) {
	for sleep(writing, time.Duration(random.Int64N(int64(albumPause)))) {
		u.writes++
		which := random.IntN(albumsPerUser)
		spec, move := albumSpec{Text: fmt.Sprintf("text-%d", u.writes), Pages: 1 + random.IntN(mostPages)}, random.IntN(6)
		if which < albumsPerUser/2 { // these are never deleted, or a long fault would leave none
			move = max(move, 1)
		}
		if err := u.act(ctx, fmt.Sprintf("a%d-%d", u.number, which), spec, move); ctx.Err() == nil {
			u.report(err)
		}
	}
}

// act makes one of six moves. Reads and deletions must succeed whatever the function does.
func (u *albumUser) act(ctx context.Context, name string, spec albumSpec, move int) error {
	path := albumsPath + "/" + name
	if u.albums[name] == nil {
		return u.submit(ctx, name, spec)
	}
	if err := errors.Join(u.consumer.get(ctx, path).err, u.checkLasting(ctx, name)); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	switch move {
	case 0:
		delete(u.albums, name)
		return until(ctx, requestTimeout, func(ctx context.Context) error { return u.consumer.delete(ctx, path) })
	case 1, 2: // drift, which has the controller call the function
		edit := u.consumer.send(ctx, http.MethodPatch, pagesPath+"/"+name+"-0", mergePatch, map[string]map[string]string{"data": {"text": "drift"}})
		if edit.missing() { // checkLasting knows whether it may be missing
			return nil
		}
		return edit.err
	default:
		return u.submit(ctx, name, spec)
	}
}

// writeTimeout is more than the 25 seconds in which krop answers a write. With a stalled function, a write may first wait for a pass
// of the controller, and then for its own call, and each of these takes five seconds.
const writeTimeout = 30 * time.Second

// submit creates or updates. A rejection because of the function must have no effect, which the end of the round shows.
func (u *albumUser) submit(ctx context.Context, name string, spec albumSpec) error {
	body := struct {
		APIVersion string            `json:"apiVersion"`
		Kind       string            `json:"kind"`
		Metadata   map[string]string `json:"metadata"`
		Spec       albumSpec         `json:"spec"`
	}{"functions.example.org/v1", "Album", map[string]string{"name": name}, spec}
	writer := *u.consumer
	writer.timeout = writeTimeout
	got := writer.send(ctx, http.MethodPatch, albumsPath+"/"+name+"?fieldManager=chaos", applyPatch, body)
	u.answers[got.code]++
	switch {
	case got.outcome == done && u.albums[name] == nil:
		u.albums[name] = &album{albumSpec: spec, lasting: map[string]types.UID{}}
	case got.outcome == done:
		u.albums[name].albumSpec = spec
	case got.code != http.StatusServiceUnavailable && got.code != http.StatusUnprocessableEntity:
		return fmt.Errorf("a write of %s: %w", name, got.err)
	}
	return nil
}

// checkLasting checks what must hold at any time: a child that every spec has is never deleted.
func (u *albumUser) checkLasting(ctx context.Context, name string) error {
	lasting := u.albums[name].lasting
	for _, path := range []string{coversPath + "/" + name, pagesPath + "/" + name + "-0"} {
		switch got := u.consumer.get(ctx, path); {
		case got.missing() && lasting[path] == "": // the function has not asked for it yet
		case got.err != nil:
			return fmt.Errorf("%s: %w", path, got.err)
		case lasting[path] != "" && lasting[path] != got.object.GetUID():
			return fmt.Errorf("%s was deleted and created again", path)
		default:
			lasting[path] = got.object.GetUID()
		}
	}
	return nil
}

// settleAlbums waits until all instances and children are as the users have left them, and none is written any more.
func (r *functionRun) settleAlbums(ctx context.Context) error {
	err := until(ctx, convergeWithin, func(ctx context.Context) error {
		before, err := r.compareAlbums(ctx)
		if err != nil {
			return err
		}
		waitFor(ctx, idleFor)
		after, err := r.compareAlbums(ctx)
		if err == nil && !maps.Equal(before, after) {
			err = fmt.Errorf("objects are written though nothing happens: %v, then %v", before, after)
		}
		return err
	})
	if err != nil {
		return err
	}
	answers := map[int]int{}
	for _, user := range r.users {
		for code, count := range user.answers {
			answers[code] += count
		}
	}
	r.say("instances and children are as they were written, and idle; answers to writes by code: %v", answers)
	_, err = r.bed.Settled(ctx)
	return err
}

// compareAlbums returns the resourceVersion of each instance and child.
func (r *functionRun) compareAlbums(ctx context.Context) (map[string]string, error) {
	wanted, found, versions := []string{}, []string{}, map[string]string{}
	for _, user := range r.users {
		for name, album := range user.albums {
			if err := user.checkLasting(ctx, name); err != nil {
				return nil, err
			}
			wanted = append(wanted, "Album "+name+" "+album.Text, "Secret "+name+" ")
			for page := range album.Pages {
				wanted = append(wanted, fmt.Sprintf("ConfigMap %s-%d %s", name, page, album.Text))
			}
		}
	}
	const produced = "?labelSelector=" + v1alpha1.LabelComposite
	for _, of := range []struct{ kind, path, field string }{
		{"Album", albumsPath, "spec"}, {"Secret", coversPath + produced, "data"}, {"ConfigMap", pagesPath + produced, "data"},
	} {
		objects, err := r.consumer.list(ctx, of.path)
		if err != nil {
			return nil, err
		}
		for _, object := range objects {
			if err := testbed.ConditionIs(&object, "Ready", "True"); err != nil && of.path == albumsPath {
				return nil, err
			}
			text, _, _ := unstructured.NestedString(object.Object, of.field, "text")
			found = append(found, of.kind+" "+object.GetName()+" "+text)
			versions[of.kind+" "+object.GetName()] = object.GetResourceVersion()
		}
	}
	slices.Sort(wanted)
	if slices.Sort(found); !slices.Equal(found, wanted) {
		return nil, fmt.Errorf("the workspace has %q, and not %q", found, wanted)
	}
	return versions, nil
}
