package functionclient

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// producing answers with one object that has the value.
func producing(t *testing.T, value *structpb.Value) *server {
	return serve(t, func(context.Context, *request) (*response, error) {
		resource := &fnv1.Resource{Resource: &structpb.Struct{Fields: map[string]*structpb.Value{"data": value}}}
		return &response{Desired: &fnv1.State{Resources: map[string]*fnv1.Resource{"web": resource}}}, nil
	})
}

func nested(levels int) *structpb.Value {
	value := structpb.NewNullValue()
	for range levels {
		value = structpb.NewStructValue(&structpb.Struct{Fields: map[string]*structpb.Value{"a": value}})
	}
	return value
}

func TestAnAnswerThatCannotBeUsedIsNamed(t *testing.T) {
	many := make([]*structpb.Value, budget.FunctionValues.Default)
	for i := range many {
		many[i] = &structpb.Value{}
	}
	for says, value := range map[string]*structpb.Value{
		"answer is too large":    structpb.NewStringValue(strings.Repeat("x", budget.FunctionBytes.Default)),
		budget.FunctionValues.Of: structpb.NewListValue(&structpb.ListValue{Values: many}),
		"too deep":               nested(budget.Depth.Default + 1),
		`object "web": it has a number that is NaN`: structpb.NewNumberValue(math.NaN()),
	} {
		runner, call := pipeline(t, producing(t, value))
		fails[*engine.BadAnswerError](t, runner, call, `step "a"`, says)
	}
	runner, call := pipeline(t, producing(t, nested(budget.Depth.Default-1)))
	mustRun(t, runner, call)
	if _, err := decode([]byte("<html>"), nil); err == nil {
		t.Error("HTML is taken for an answer")
	}
}

func TestARequestThatIsTooLargeIsNotSent(t *testing.T) {
	s := serve(t, answering(t, `{}`))
	runner, call := pipeline(t, s)
	call.Instance.Object["spec"] = strings.Repeat("x", budget.FunctionBytes.Default)
	fails[*engine.BadAnswerError](t, runner, call, "the request is too large", budget.FunctionBytes.Of)
	equal(t, len(s.requests()), 0)
}

func TestRequirementsAreBounded(t *testing.T) {
	for count, says := range map[int]string{5: "the request is too large", budget.FunctionRequirements.Default + 1: budget.FunctionRequirements.Of} {
		var asked string
		for i := range count {
			asked += fmt.Sprintf("r%d: {apiVersion: v1, kind: Node}, ", i)
		}
		runner, call := pipeline(t, serve(t, answering(t, "requirements: {resources: {"+asked+"}}")))
		call.Reads = reads(t)
		call.Reads[nodes][0].Object["data"] = strings.Repeat("x", 1<<20)
		fails[*engine.BadAnswerError](t, runner, call, says)
	}
}

func TestTextsAndTheirNumberAreBounded(t *testing.T) {
	var results, conditions string
	for i := range 100 {
		results, conditions = results+"{message: detail}, ", conditions+fmt.Sprintf("{type: T%d}, ", i)
	}
	answer := answerOf(t, `{conditions: [`+conditions+`], results: [`+results+`{message: "a\e[2J\r\nb\u202e", target: TARGET_COMPOSITE_AND_CLAIM}]}`)
	most := budget.FunctionResults.Default
	equal(t, []int{len(answer.Conditions), len(answer.Results)}, []int{most, most + 1})
	equal(t, answer.Results[most].Message, "a [2J  b")

	runner, call := pipeline(t, serve(t, answering(t, `results: [{severity: SEVERITY_FATAL, message: `+strings.Repeat("ä", 1<<16)+`}]`)))
	checkText(t, failure[*engine.FatalError](t, runner, call).Message)
}

func checkText(t *testing.T, written string) {
	t.Helper()
	if len(written) > budget.MessageBytes.Default || !utf8.ValidString(written) || strings.ContainsFunc(written, unicode.IsControl) {
		t.Errorf("a text of %d bytes: %.200q", len(written), written)
	}
}

// FuzzAnswer reads any bytes as an answer. What is accepted has to be JSON, with conditions and texts that can be stored.
func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{
		`{}`,
		`{meta: {tag: t, ttl: 60s}, context: {a: [1, 0.5, null, {b: true}]}, results: [{severity: SEVERITY_FATAL, message: "a\nb", reason: R}]}`,
		`desired: {composite: {resource: {status: {size: 3}}, ready: READY_FALSE}, resources: {web: {resource: {kind: A, spec: {list: [1e300, x]}}}}}`,
		`conditions: [{type: example.org/A, status: STATUS_CONDITION_TRUE, reason: Done, message: m}, {type: "?"}]`,
		`requirements: {resources: {a: {apiVersion: v1, kind: Node, matchLabels: {labels: {a: b}}}}, extraResources: {b: {apiVersion: v1, kind: ConfigMap, matchName: large}}, schemas: {c: {kind: A}}}`,
	} {
		data, err := proto.Marshal(parse(f, &response{}, seed))
		succeeds(f, err)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		decoded, err := decode(data, nil)
		if err != nil {
			return
		}
		p, step := &run{Runner: &Runner{}, call: &engine.Call{}}, engine.Step{}
		if decoded.GetRequirements() != nil {
			p.call.Reads = reads(t)
		}
		p.traceOf(step, decoded, 1, 0)
		if err := p.provide(&request{}, step, decoded.GetRequirements()); err != nil {
			checkText(t, err.Error())
		}
		p.addResults(step, decoded.GetResults())
		p.addConditions(step, decoded.GetConditions())
		for _, result := range p.answer.Results {
			checkText(t, result.Reason+result.Message)
		}
		for _, c := range p.answer.Conditions {
			checkText(t, c.Message)
			stored := metav1.Condition{Type: c.Type, Status: metav1.ConditionStatus(c.Status), Reason: c.Reason, LastTransitionTime: metav1.Now()}
			succeeds(t, metav1validation.ValidateCondition(stored, nil).ToAggregate())
		}
		if readDesired(decoded.GetDesired(), &p.answer) != nil {
			return
		}
		all := []any{p.answer.Status}
		for _, desired := range p.answer.Objects {
			all = append(all, desired.Object.Object)
		}
		_, err = json.Marshal(runtime.DeepCopyJSONValue(all))
		succeeds(t, err)
	})
}
