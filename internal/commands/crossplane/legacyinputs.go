package crossplane

import (
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/json"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// legacyInput has the fields in which the inputs of function-patch-and-transform and function-go-templating name kinds.
type legacyInput struct {
	typeRef
	Resources []struct {
		Name string `json:"name"`
		Base struct {
			typeRef
			Metadata metav1.ObjectMeta `json:"metadata"`
		} `json:"base"`
	} `json:"resources"`
	Inline struct {
		Template  string   `json:"template"`
		Templates []string `json:"templates"`
	} `json:"inline"`
}

// learnFromInput finds kinds without running the step. It returns false if it can't tell what the step produces.
func (a *LegacyAPI) learnFromInput(s step) bool {
	var in legacyInput
	if s.Input == nil || json.UnmarshalCaseSensitivePreserveInts(s.Input.Raw, &in) != nil {
		return FunctionName(s.FunctionRef.Name) == v1alpha1.FunctionAutoReady
	}
	switch in.gvk().Group {
	case "pt.fn.crossplane.io":
		for _, resource := range in.Resources {
			if resource.Base.Kind != "" { // without a base, it patches the object of an earlier step
				a.Produces(resource.Base.gvk(), resource.Base.Metadata.Namespace, resource.Name)
			}
		}
		return true
	case templatingGroup:
		text := strings.Join(append(in.Inline.Templates, in.Inline.Template), "\n---\n")
		understood := in.Inline.Template != "" || len(in.Inline.Templates) > 0
		for _, document := range separatorLine.Split(text, -1) {
			understood = a.learnFromTemplate(document) && understood
		}
		return understood
	default:
		return false
	}
}

// A template is no YAML yet, so its lines are searched.
var (
	separatorLine  = regexp.MustCompile(`(?m)^\s*---`)
	typeLine       = regexp.MustCompile(`(?m)^( *)(apiVersion|kind):(.*)$`)
	namespaceLine  = regexp.MustCompile(`(?m)^metadata:.*\n(?:[^a-z].*\n)*?  namespace:(.*)$`)
	literalValue   = regexp.MustCompile(`^\s*["']?([\w./-]+)["']?\s*(#.*)?$`)
	hasKey         = regexp.MustCompile(`setResourceNameAnnotation|composition-resource-name`)
	ownTypeOfInput = regexp.MustCompile(`\.observed\.composite\.resource\.(apiVersion|kind)\b`)
)

// learnFromTemplate reads one document of a Go template. It returns false if that computes its kind.
func (a *LegacyAPI) learnFromTemplate(document string) bool {
	own, nested := typesIn(document)
	if len(own) != 1 {
		return len(own) == 0 && len(nested) == 0
	}
	gvk, written := literalKind(own[0])
	switch {
	case !written:
		return ownTypeOfInput.MatchString(own[0].Kind)
	case gvk.Group == "meta."+templatingGroup && gvk.Kind == "ExtraResources":
		for _, required := range nested {
			if gvk, written := literalKind(required); written {
				a.Requires("", gvk)
			}
		}
	case gvk.Group == "meta."+templatingGroup: // conditions and context
	case gvk == a.GVK() && !hasKey.MatchString(document): // the instance's status
	default:
		namespace := ""
		if line := namespaceLine.FindStringSubmatch(document); line != nil {
			namespace = literal(line[1])
		}
		a.Produces(gvk, namespace, "")
	}
	return true
}

// typesIn pairs the lines with apiVersion and kind that have the same indentation. Those without any are the document's own.
func typesIn(document string) (own, nested []typeRef) {
	open := map[string]typeRef{}
	for _, line := range typeLine.FindAllStringSubmatch(document, -1) {
		indentation, pair := line[1], open[line[1]]
		if line[2] == "kind" {
			pair.Kind = line[3]
		} else {
			pair.APIVersion = line[3]
		}
		if open[indentation] = pair; pair.Kind == "" || pair.APIVersion == "" {
			continue
		}
		if delete(open, indentation); indentation == "" {
			own = append(own, pair)
		} else {
			nested = append(nested, pair)
		}
	}
	if half, is := open[""]; is { // such as two kinds in the branches of an if
		own = append(own, half)
	}
	return own, nested
}

func literalKind(lines typeRef) (schema.GroupVersionKind, bool) {
	gvk := schema.FromAPIVersionAndKind(literal(lines.APIVersion), literal(lines.Kind))
	return gvk, gvk.Version != "" && gvk.Kind != ""
}

// literal is the value of a line; empty if a template computes it.
func literal(value string) string {
	if match := literalValue.FindStringSubmatch(value); match != nil {
		return match[1]
	}
	return ""
}
