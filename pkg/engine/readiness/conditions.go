package readiness

import (
	"encoding/json"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

type condition struct {
	Type               string `json:"type"`
	Status             string `json:"status"`
	Reason             string `json:"reason"`
	Message            string `json:"message"`
	ObservedGeneration int64  `json:"observedGeneration"`
}

func (c condition) String() string { return c.Type + "=" + oneWord(c.Status) }

func (c condition) report() Report {
	return Report{Summary: c.String(), Reason: oneWord(c.Reason), Message: c.Message}
}

var word = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]{0,63}$`)

// oneWord drops any other text. Some controllers put a whole error into a reason, with the names of other tenants' objects.
func oneWord(text string) string { return word.FindString(text) }

type conditionList []condition

// conditionHolder is an item of a list in the status, such as a route's parent.
type conditionHolder struct {
	Conditions conditionList `json:"conditions"`
}

// HasCondition says whether status.conditions has one of this type.
func HasCondition(object *unstructured.Unstructured, name string) bool {
	return conditionsOf(object, "").has(name)
}

// conditionsOf returns status.conditions, or those of the items of another list in the status.
func conditionsOf(object *unstructured.Unstructured, list string) (found conditionList) {
	if list == "" {
		return statusList[condition](object, "conditions")
	}
	holders, highest := statusList[conditionHolder](object, list), int64(0)
	for _, holder := range holders {
		highest = max(highest, holder.Conditions.generation())
	}
	for _, holder := range holders {
		// A controller that is no longer responsible may leave its item behind.
		if generation := holder.Conditions.generation(); generation == 0 || generation == highest {
			found = append(found, holder.Conditions...)
		}
	}
	return found
}

// statusList leaves values of another type zero, and reads all others. Kubernetes' converter would stop at the first.
func statusList[T condition | conditionHolder](object *unstructured.Unstructured, name string) (items []T) {
	value, found, _ := unstructured.NestedFieldNoCopy(object.Object, "status", name)
	if !found {
		return nil
	}
	text, _ := json.Marshal(value) // it came as JSON
	_ = json.Unmarshal(text, &items)
	return items
}

// generation is the highest, since many controllers only write a condition when it changes.
func (l conditionList) generation() (highest int64) {
	for _, c := range l {
		highest = max(highest, c.ObservedGeneration)
	}
	return highest
}

func (l conditionList) has(name string) bool {
	return slices.ContainsFunc(l, func(c condition) bool { return c.Type == name })
}

// find returns the condition for the first TYPE=STATUS that the list has, or nil.
func (l conditionList) find(wanted ...string) *condition {
	for _, each := range wanted {
		if i := slices.IndexFunc(l, func(c condition) bool { return c.Type+"="+c.Status == each }); i >= 0 {
			return &l[i]
		}
	}
	return nil
}

func (l conditionList) firstNotTrue(names []string) *condition {
	if i := slices.IndexFunc(l, func(c condition) bool { return c.Status != "True" && slices.Contains(names, c.Type) }); i >= 0 {
		return &l[i]
	}
	return nil
}
