package main

import (
	"fmt"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// key is where a consumer has an instance.
type key struct{ namespace, name string }

func (k key) String() string { return k.namespace + "/" + k.name }

func (k key) path(version string) string { return gadgetsPath(version, k.namespace) + "/" + k.name }

// keys are those that all consumers use.
var keys = func() (all []key) {
	for _, namespace := range []string{"default", passing} {
		for _, name := range []string{"one", "two", "three", "four"} {
			all = append(all, key{namespace, name})
		}
	}
	return all
}()

// passing is the namespace that is deleted now and then.
const passing = "passing"

// history is what was sent to a consumer's instances in a round, and answered.
type history struct {
	mu         sync.Mutex
	operations map[key][]porcupine.Operation
}

// clock is when an operation began or ended.
func clock() int64 { return int64(time.Since(epoch)) }

var epoch = time.Now()

// never is the end of an operation without an answer: it may have its effect at any time.
const never = math.MaxInt64

// record takes up an operation that ends now.
func (h *history) record(k key, actor int, began int64, in input, out output) {
	ended := clock()
	if out.result == maybe {
		ended = never
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations[k] = append(h.operations[k], porcupine.Operation{
		ClientId: actor, Input: in, Call: began, Output: out, Return: ended,
	})
}

// outputOf is what an answer says about an instance. It says nothing if the request was rejected for another reason.
func outputOf(in input, k key, a answer) (out output, tells bool) {
	switch {
	case a.outcome == unknown && in.verb == read:
		return output{}, false
	case a.outcome == unknown:
		return output{result: maybe}, true
	case a.names(metav1.StatusReasonNotFound, resource, k.name):
		return output{result: absent}, true
	case a.names(metav1.StatusReasonAlreadyExists, resource, k.name):
		return output{result: exists}, true
	case a.outcome == rejected:
		return output{}, false
	case in.verb == remove:
		return output{result: deleted}, true
	case a.code == http.StatusCreated:
		return output{made, gadgetOf(a.object)}, true
	default:
		return output{found, gadgetOf(a.object)}, true
	}
}

func gadgetOf(object *unstructured.Unstructured) gadget {
	text, _, _ := unstructured.NestedString(object.Object, "spec", "text")
	note, _, _ := unstructured.NestedString(object.Object, "spec", noteField(object.GroupVersionKind().Version))
	return gadget{
		uid: string(object.GetUID()), text: text, note: note,
		protected: v1alpha1.IsProtected(object), deleting: object.GetDeletionTimestamp() != nil,
	}
}

// recordList takes up a list of one namespace, or of all if it is empty: a read of each instance that could be in it.
func (h *history) recordList(of verb, namespace string, actor int, began int64, items []unstructured.Unstructured) {
	for _, k := range keys {
		if namespace != "" && k.namespace != namespace {
			continue
		}
		out := output{result: absent}
		for i := range items {
			if items[i].GetNamespace() == k.namespace && items[i].GetName() == k.name {
				out = output{found, gadgetOf(&items[i])}
			}
		}
		h.record(k, actor, began, input{verb: of}, out)
	}
}

// startRound forgets what was, apart from the instances that there are.
func (h *history) startRound(items []unstructured.Unstructured) {
	h.mu.Lock()
	h.operations = map[key][]porcupine.Operation{}
	h.mu.Unlock()
	h.recordList(start, "", 0, clock(), items)
}

// checkTimeout bounds the search for an order of one instance's operations. Most take milliseconds.
const checkTimeout = 20 * time.Second

// check says which instances have had answers that don't fit any order of the requests, and draws them into a folder.
func (h *history) check(of string, folder string) (wrong []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, k := range keys {
		operations := h.operations[k]
		if fitsWithoutUnanswered(operations) {
			continue
		}
		outcome, details := porcupine.CheckOperationsVerbose(register, operations, checkTimeout)
		if outcome == porcupine.Ok {
			continue
		}
		drawn := filepath.Join(folder, fmt.Sprintf("%s-%s-%s.html", of, k.namespace, k.name))
		what := "answers about %s of %s fit no order of the requests: see %s\n%s"
		if outcome == porcupine.Unknown {
			what = "no order of the requests for %s of %s was found in time: see %s\n%s"
		}
		if err := porcupine.VisualizePath(register, details, drawn); err != nil {
			drawn = err.Error()
		}
		wrong = append(wrong, fmt.Sprintf(what, k, of, drawn, told(operations)))
	}
	return wrong
}

// fitsWithoutUnanswered tries the orders in which no request of unknown fate has had an effect. The full search tries those last, and each
// such request at least doubles its work.
func fitsWithoutUnanswered(operations []porcupine.Operation) bool {
	answered := slices.DeleteFunc(slices.Clone(operations), func(o porcupine.Operation) bool { return o.Return == never })
	return porcupine.CheckOperationsTimeout(register, answered, checkTimeout) == porcupine.Ok
}

// told is a history as text, in the order of the requests.
func told(operations []porcupine.Operation) string {
	sorted := slices.SortedFunc(slices.Values(operations), func(a, b porcupine.Operation) int {
		return int(time.Duration(a.Call - b.Call))
	})
	var lines []string
	for _, each := range sorted {
		ended := "never"
		if each.Return != never {
			ended = fmt.Sprintf("%.3f", time.Duration(each.Return).Seconds())
		}
		lines = append(lines, fmt.Sprintf("      %.3f-%s #%d %s",
			time.Duration(each.Call).Seconds(), ended, each.ClientId, describe(each.Input.(input), each.Output.(output))))
	}
	return strings.Join(lines, "\n")
}
