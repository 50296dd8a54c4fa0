package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// standing is what must stay as it is until the end of the round, because a consumer has asked for it.
type standing struct {
	mu sync.Mutex
	// paused instances, by UID.
	paused map[string]*pause
	// data to retain, by UID.
	data map[string]child
	// theirs are fields of children that others have written, by the child's UID.
	theirs map[string]string
	wrong  []string
}

// pause is that of an instance.
type pause struct {
	since    time.Time
	children map[string][]child // by plane, as they were seen first
}

// finishWithin is how long something may take that krop had begun before a pause. It is longer than a fault.
const finishWithin = faultLasts + 2*time.Second

// clear ends all that was asked for: what it is about goes.
func (s *standing) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused, s.data, s.theirs = map[string]*pause{}, map[string]child{}, map[string]string{}
}

func (s *standing) pause(uids ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, uid := range uids {
		s.paused[uid] = &pause{since: time.Now(), children: map[string][]child{}}
	}
}

func (s *standing) resume(uids ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, uid := range uids {
		delete(s.paused, uid)
	}
}

func (s *standing) isPaused(uid string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.paused[uid] != nil
}

// retain takes up which children of an instance hold data that must stay; none if its user has changed his mind.
func (s *standing) retain(instance string, children []child) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.data, func(_ string, each child) bool { return each.instance == instance })
	for _, each := range children {
		if each.instance == instance && each.resource == dataKind.resource {
			s.data[each.uid] = each
		}
	}
}

// meddled takes up what somebody else has written into a child; nothing if that isn't known.
func (s *standing) meddled(uid, value string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.theirs, uid)
	if value != "" {
		s.theirs[uid] = value
	}
}

// taken says whether a child no longer has what somebody else has written.
func (s *standing) taken(of child) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	want, is := s.theirs[of.uid]
	return is && of.theirs != want
}

// compare notes paused instances whose children on a plane have changed.
func (s *standing) compare(plane string, children []child) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for uid, each := range s.paused {
		now := slices.DeleteFunc(slices.Clone(children), func(c child) bool { return c.instance != uid })
		for i := range now {
			now[i].outlivesBinding = false // protection may reach the children of a paused instance
		}
		before, seen := each.children[plane]
		switch {
		case time.Since(each.since) < finishWithin:
		case !seen:
			each.children[plane] = now
		case !slices.Equal(before, now):
			s.wrong = append(s.wrong, fmt.Sprintf("instance %s is paused, and its children on %s were %v, and are %v", uid, plane, before, now))
			delete(s.paused, uid)
		}
	}
}

// end forgets paused instances and data to retain, and returns what was wrong. remaining are the UIDs of all objects that there
// are.
func (s *standing) end(remaining map[string]bool) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	wrong := s.wrong
	for uid, each := range s.data {
		if !remaining[uid] {
			wrong = append(wrong, fmt.Sprintf("data is lost that was to be retained: %s", each))
		}
	}
	s.wrong, s.paused, s.data = nil, map[string]*pause{}, map[string]child{}
	return wrong
}

// tidy deletes what instances have left behind because of their data policy, after a look at what should be there.
func (r *run) tidy(ctx context.Context) error {
	remaining, left := map[string]bool{}, map[plane][]string{}
	for _, p := range r.planes() {
		for _, of := range childKinds {
			items, err := p.list(ctx, "/api/v1/"+of.resource)
			if err != nil {
				return err
			}
			for i := range items {
				remaining[string(items[i].GetUID())] = true
				_, released := items[i].GetAnnotations()[v1alpha1.AnnotationReleasedBy]
				// Its consent names one provider, and its consumer may bind the other next.
				isUnclaimed := items[i].GetAnnotations()[v1alpha1.AnnotationAdoptableBy] != "" && items[i].GetLabels()[v1alpha1.LabelInstanceUID] == ""
				if released || isUnclaimed {
					r.ledger.ask(ofUID(string(items[i].GetUID())))
					left[p] = append(left[p], fmt.Sprintf("/api/v1/namespaces/%s/%s/%s", items[i].GetNamespace(), of.resource, items[i].GetName()))
				}
			}
		}
	}
	for _, c := range r.consumers {
		for _, wrong := range c.standing.end(remaining) {
			r.found("%s: %s", c.user, wrong)
		}
	}
	for p, paths := range left {
		for _, path := range paths {
			if a := p.send(ctx, http.MethodDelete, path, jsonType, nil); a.err != nil && !a.missing() {
				return a.err
			}
		}
	}
	return nil
}
