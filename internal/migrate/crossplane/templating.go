package crossplane

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// templatingInput is the input of function-go-templating.
type templatingInput struct {
	Source string `json:"source"`
	Delims struct {
		Left  string `json:"left"`
		Right string `json:"right"`
	} `json:"delims"`
	Inline struct {
		Template  string   `json:"template,omitempty"`
		Templates []string `json:"templates,omitempty"`
	} `json:"inline"`
}

func (in templatingInput) text() string {
	return cmp.Or(in.Inline.Template, strings.Join(in.Inline.Templates, "\n---\n"))
}

func (in templatingInput) inspect(at string) (found findings) {
	if in.Source == "FileSystem" {
		found.advice = []string{"the templates are in the function's file system: give it these files, or put them into the input"}
	}
	t := parseTemplate(in.text(), in.Delims.Left, in.Delims.Right)
	if t == nil || in.text() == "" {
		return found
	}
	found.complete, found.neverReady = true, !strings.Contains(in.text(), templatingGroup+"/ready")
	t.rewrite(func(document string, defined bool) string {
		objects, complete := t.objects(document, defined)
		found.complete = found.complete && complete
		for _, o := range objects {
			switch o.at = at; {
			case o.gvk.Group != "meta."+templatingGroup:
				found.objects = append(found.objects, o)
			case o.gvk.Kind == "ExtraResources":
				found.addRequirements(o.below("requirements"))
			case o.gvk.Kind == "CompositeConnectionDetails":
				found.connects, found.observesDetails = true, true
			}
		}
		return document
	})
	return found
}

var (
	ownType   = regexp.MustCompile(`(composite\.resource|getCompositeResource\W+)\.kind\b`)
	callsPart = regexp.MustCompile(`^(include|template)\b`)
	comment   = regexp.MustCompile(`(?m)^\s*#.*$`)
)

// objects has several for a document whose branches have different kinds. It returns false if a kind is computed.
func (t *template) objects(document string, defined bool) (objects []object, complete bool) {
	o := object{values: t.values(document), needs: t.flow(document)}
	o.key = t.key(document, &o)
	o.gives = []string{keyPlace + o.key}
	versions, kinds := o.get("apiVersion"), o.get("kind")
	switch {
	case defined && (o.key == "" && len(o.below("metadata").values) == 0 || len(kinds) == 0): // a part of an object
		return nil, true
	case len(versions) == 0 || len(kinds) == 0:
		rest := anyToken.ReplaceAllStringFunc(comment.ReplaceAllString(document, ""), func(token string) string {
			if strings.HasPrefix(token, silent) || callsPart.MatchString(t.action(token).expression) {
				return ""
			}
			return token
		})
		return nil, strings.TrimSpace(rest) == ""
	case len(versions) != len(kinds) && min(len(versions), len(kinds)) > 1:
		return nil, false
	}
	complete = true
	for i := range max(len(versions), len(kinds)) {
		version, kind := versions[i%len(versions)], kinds[i%len(kinds)]
		if o.gvk = schema.FromAPIVersionAndKind(version.text, kind.text); version.source+kind.source == "" && o.gvk.Version != "" {
			objects = append(objects, o)
		} else if !ownType.MatchString(kind.source) {
			complete = false
		}
	}
	return objects, complete
}

func (t *template) key(document string, o *object) string {
	var keys []string
	for _, v := range o.get("metadata.annotations." + templatingGroup + "/composition-resource-name") {
		keys = append(keys, v.text)
	}
	for _, token := range printingToken.FindAllString(document, -1) {
		if _, argument, sets := strings.Cut(t.action(token).expression, "setResourceNameAnnotation"); sets {
			keys = append(keys, patternOf(strings.TrimSpace(argument)))
		}
	}
	if keys = slices.Compact(keys); len(keys) > 1 {
		return anyText
	}
	return cmp.Or(keys...)
}

// addRequirements leaves names out: a template may ask for an object that doesn't exist, and a reference by name would wait for it.
func (f *findings) addRequirements(all *object) {
	before := len(f.reads)
	for _, v := range all.values {
		name, isType := strings.CutSuffix(v.path, ".apiVersion")
		if !isType {
			continue
		}
		one := all.below(name)
		r := requirement{typeRef: one.literalType(), Namespace: one.literal("namespace")}
		if r.APIVersion == "" || r.Kind == "" {
			f.complete = false
			continue
		}
		f.reads = append(f.reads, r.withLabels(one.below("matchLabels")))
	}
	f.complete = f.complete && len(f.reads) > before
}

func (r requirement) withLabels(labels *object) requirement {
	for _, v := range labels.values {
		if value := labels.literal(v.path); value != "" && !anyToken.MatchString(v.path) {
			r.MatchLabels = with(r.MatchLabels, v.path, value)
		}
	}
	return r
}

// content finds all of a document between the silent actions at its ends, which often belong to its neighbours.
var content = regexp.MustCompile(`(?s)^((?:\s|` + silentToken.String() + `)*)(.*?)((?:\s|` + silentToken.String() + `)*)$`)

// withoutUsages replaces each document that is a Usage by a comment. Its silent actions stay, so that blocks and variables do.
func (in templatingInput) withoutUsages(raw *runtime.RawExtension) (*runtime.RawExtension, error) {
	t := parseTemplate(in.text(), in.Delims.Left, in.Delims.Right)
	if t == nil {
		return raw, nil
	}
	text := t.rewrite(func(document string, defined bool) string {
		objects, complete := t.objects(document, defined)
		if !complete || len(objects) == 0 || slices.ContainsFunc(objects, func(o object) bool { return !isUsage(o.gvk) }) {
			return document
		}
		parts := content.FindStringSubmatch(document)
		kept := strings.Join(silentToken.FindAllString(parts[2], -1), "")
		if kept != "" {
			kept = "# " + kept + " "
		}
		return parts[1] + kept + "# krop import has removed a Usage here." + parts[3]
	})
	if text == in.text() {
		return raw, nil
	}
	in.Inline.Template, in.Inline.Templates = text, nil
	return withField(raw.Raw, "inline", in.Inline)
}
