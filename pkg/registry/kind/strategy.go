package kind

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apiextensions-apiserver/pkg/registry/customresource"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"

	"go.opendefense.cloud/krop/pkg/budget"
)

// customResourceStrategy is what upstream's strategies of custom resources do; their types are
// unexported.
type customResourceStrategy interface {
	rest.RESTCreateStrategy
	rest.RESTUpdateStrategy
	rest.RESTDeleteStrategy

	GetAttrs(object runtime.Object) (labels.Set, fields.Set, error)
	MatchCustomResourceDefinitionStorage(labels.Selector, fields.Selector) storage.SelectionPredicate
}

// strategy is upstream's, either of everything but status or of status. It also bounds validation, keeps reserved metadata, and
// sets the metadata that kcp sets for other kinds.
type strategy struct {
	customResourceStrategy
	kind        *Kind
	texts       *textTests
	reservation reservation
	claimLabels ClaimLabels
}

func (k *Kind) buildStrategies() error {
	root, err := k.openAPISchema()
	if err != nil {
		return err
	}
	whole, converted, err := validation.NewSchemaValidator(root)
	if err != nil {
		return fmt.Errorf("making the validator: %w", err)
	}
	var statusOnly validation.SchemaValidator
	if status, ok := converted.Properties["status"]; ok {
		statusOnly = validation.NewSchemaValidatorFromOpenAPI(&status)
	}
	texts, err := newTextTests(k.schema.schema)
	if err != nil {
		return fmt.Errorf("reading the schema's rules: %w", err)
	}
	k.strategy = strategy{kind: k, texts: texts, customResourceStrategy: customresource.NewStrategy(k.typer(), k.Namespaced(), k.GVK(), whole, nil,
		k.schema.schema, &apiextensions.CustomResourceSubresourceStatus{}, nil, k.version.SelectableFields)}
	// The rules of spec aren't evaluated when status is written: nothing that they read changes.
	inStatus := &structuralschema.Structural{Properties: map[string]structuralschema.Structural{"status": k.schema.schema.Properties["status"]}}
	k.statusValidator = statusOnly
	k.status = strategy{kind: k, customResourceStrategy: customresource.NewStatusStrategy(customresource.NewStrategy(k.typer(), k.Namespaced(), k.GVK(), nil, statusOnly,
		inStatus, &apiextensions.CustomResourceSubresourceStatus{}, nil, nil))}
	return nil
}

// with is the strategy of a store.
func (s strategy) with(options StoreOptions) strategy {
	s.reservation, s.claimLabels = reservation{allowed: sets.New(options.Allowed...)}, options.ClaimLabels
	return s
}

// PrepareForCreate also drops status, as upstream does.
func (s strategy) PrepareForCreate(ctx context.Context, object runtime.Object) {
	s.customResourceStrategy.PrepareForCreate(ctx, object)
	s.setMetadata(ctx, metaOf(object), nil)
}

// PrepareForUpdate also keeps what the strategy isn't for, as upstream does.
func (s strategy) PrepareForUpdate(ctx context.Context, object, old runtime.Object) {
	s.customResourceStrategy.PrepareForUpdate(ctx, object, old)
	s.setMetadata(ctx, metaOf(object), metaOf(old))
}

func (s strategy) setMetadata(ctx context.Context, object, old metav1.Object) {
	s.reservation.apply(ctx, object, old)
	stampCluster(ctx, object)
	s.claimLabels.stamp(ctx, s.kind, object)
}

// validationTime is how long the rules of a schema may take.
var validationTime = time.Duration(budget.ValidationSeconds.Default) * time.Second

// Validate validates an object that is new.
func (s strategy) Validate(ctx context.Context, object runtime.Object) field.ErrorList {
	if problems := s.texts.check(object.(*unstructured.Unstructured).Object); len(problems) > 0 {
		return problems
	}
	return inTime(ctx, func(ctx context.Context) field.ErrorList {
		problems := append(s.customResourceStrategy.Validate(ctx, object), s.kind.validateReplicas(object, nil)...)
		if len(problems) > 0 {
			return problems
		}
		return s.validateAsEmpty(ctx, object.(*unstructured.Unstructured))
	})
}

// validateAsEmpty rejects an object without a spec if an empty one is invalid. Stored ones may stay so.
func (s strategy) validateAsEmpty(ctx context.Context, object *unstructured.Unstructured) field.ErrorList {
	if empty := s.withSpec(object); empty != object {
		return s.customResourceStrategy.Validate(ctx, empty)
	}
	return nil
}

// withSpec returns a copy with an empty spec if an object could have one and has none. Otherwise it returns the object.
func (s strategy) withSpec(object *unstructured.Unstructured) *unstructured.Unstructured {
	if _, takesSpec := s.kind.schema.schema.Properties["spec"]; !takesSpec || object.Object["spec"] != nil {
		return object
	}
	empty := object.DeepCopy()
	empty.Object["spec"] = map[string]any{}
	s.kind.schema.Default(empty)
	return empty
}

// ValidateUpdate accepts an object whose texts take too long to test if its spec hasn't changed: it was stored before the schema
// had the rule, and could not be deleted otherwise.
func (s strategy) ValidateUpdate(ctx context.Context, object, old runtime.Object) field.ErrorList {
	now, before := object.(*unstructured.Unstructured), old.(*unstructured.Unstructured) // the store has nothing else
	if problems := s.texts.check(now.Object); len(problems) > 0 {
		if equality.Semantic.DeepEqual(now.Object["spec"], before.Object["spec"]) {
			return apivalidation.ValidateObjectMetaAccessorUpdate(now, before, field.NewPath("metadata"))
		}
		return problems
	}
	return inTime(ctx, func(ctx context.Context) field.ErrorList {
		problems := s.customResourceStrategy.ValidateUpdate(ctx, now, before)
		// A rule that came later may have made the spec required. An object without one can do what it could with an empty one.
		if len(problems) > 0 && before.Object["spec"] == nil {
			problems = s.customResourceStrategy.ValidateUpdate(ctx, s.withSpec(now), s.withSpec(before))
		}
		problems = append(problems, s.kind.validateReplicas(object, old)...)
		if now.GetName() != before.GetName() {
			return problems
		}
		// Nobody can correct the name of a stored object. Upstream lets it pass a newer rule, unless that fails with an error or
		// reads oldSelf. Then not even a finalizer could be removed.
		return slices.DeleteFunc(problems, func(problem *field.Error) bool { return problem.Field == "metadata.name" })
	})
}

func inTime(ctx context.Context, validate func(context.Context) field.ErrorList) field.ErrorList {
	limited, cancel := context.WithTimeout(ctx, validationTime)
	defer cancel()
	problems := validate(limited)
	if limited.Err() != nil && ctx.Err() == nil && len(problems) > 0 {
		return field.ErrorList{field.Forbidden(field.NewPath("spec"), budget.Limits{}.More(budget.ValidationSeconds).Error())}
	}
	return ordered(problems)
}

// metaOf is the object's metadata. The store only passes objects that have some. If that changes, anybody could write reserved
// metadata; so it panics, which fails this request only.
func metaOf(object runtime.Object) metav1.Object {
	accessor, err := meta.Accessor(object)
	if err != nil {
		panic(fmt.Errorf("metadata of %T: %w", object, err))
	}
	return accessor
}

// ordered sorts errors by field, so that the same mistakes always get the same answer: validation iterates over maps. Errors
// without a field come last.
func ordered(problems field.ErrorList) field.ErrorList {
	nowhere := (*field.Path)(nil).String()
	slices.SortStableFunc(problems, func(a, b *field.Error) int {
		switch {
		case a.Field != b.Field && a.Field == nowhere:
			return 1
		case a.Field != b.Field && b.Field == nowhere:
			return -1
		default:
			return cmp.Or(cmp.Compare(sortable(a.Field), sortable(b.Field)), cmp.Compare(a.ErrorBody(), b.ErrorBody()))
		}
	})
	return problems
}

// sortable is a path in which the indexes of lists sort by number: [2] before [10].
func sortable(path string) string {
	return indexes.ReplaceAllStringFunc(path, func(index string) string {
		number, err := strconv.Atoi(index[1 : len(index)-1])
		if err != nil { // longer than any list
			return index
		}
		return fmt.Sprintf("[%012d]", number)
	})
}

var indexes = regexp.MustCompile(`\[[0-9]+\]`)
