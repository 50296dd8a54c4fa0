package ui

import (
	"context"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/client/servedkinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/engine/consent"
)

const fieldManager = "krop-ui"

var errOutdated = errors.New("somebody has changed this instance since you opened the form")

// preview dry-runs a draft.
func (s *Server) preview(ctx context.Context, d draft) (*outcome, error) {
	return s.submit(ctx, d, true)
}

// save writes a draft, unless that deletes other children than the user has confirmed.
func (s *Server) save(ctx context.Context, d draft) (*outcome, error) {
	if d.Base != nil {
		out, err := s.preview(ctx, d)
		if err != nil || len(out.Errors) > 0 || out.Losses != "" && out.Losses != d.Confirmed {
			return out, err
		}
		d.consent = out.asked
	}
	return s.submit(ctx, d, false)
}

// submit reaches only kinds that krop serves. A rejection is part of the outcome.
func (s *Server) submit(ctx context.Context, d draft, dryRun bool) (*outcome, error) {
	kind, err := s.kinds.Find(d.GroupVersionResource)
	if err != nil {
		return nil, err
	}
	sent := &submission{server: s, draft: d, kind: kind, dryRun: dryRun}
	rejection := sent.run(ctx)
	out := &outcome{Warnings: sent.warnings, Outdated: errors.Is(rejection, errOutdated)}
	if out.YAML, err = yamlOf(d.manifest(kind, sent.before).Object); err != nil {
		return nil, err
	}
	switch {
	case rejection != nil && !isVerdict(rejection):
		out.Errors = []fieldError{{Message: problemOf(rejection, false).text()}}
		out.Unanswered = true
		out.MayBeSaved = sent.wasSent && !dryRun
	case rejection != nil:
		out.Errors = errorsByField(rejection)
	case dryRun:
		err = out.readChanges(sent.before, sent.after)
	default:
		out.Saved = true
	}
	return out, err
}

// isVerdict says whether a draft was judged. After any other error, the server may have stored it.
func isVerdict(err error) bool {
	code := codeOf(err)
	return errors.Is(err, errOutdated) || (code >= http.StatusBadRequest && code < http.StatusInternalServerError)
}

// submission is one write of a draft.
type submission struct {
	server *Server
	draft  draft
	kind   servedkinds.Kind
	dryRun bool

	// before is nil for an order, and after for a rejection.
	before, after *unstructured.Unstructured
	warnings      []string
	wasSent       bool
}

func (s *submission) run(ctx context.Context) error {
	invalid := checkAll(field.NewPath("spec"), s.draft.Spec, inexact)
	if s.kind.Namespaced {
		invalid = append(invalid, checkNamespace(s.draft.Metadata.Namespace)...)
	}
	switch {
	case len(invalid) > 0:
		return s.reject(invalid)
	case s.draft.Base == nil:
		return s.send(ctx, s.request(http.MethodPost), s.draft.manifest(s.kind, nil))
	default:
		return retry.OnConflict(retry.DefaultRetry, func() error { return s.update(ctx) })
	}
}

// checkNamespace comes before the request, whose address has the name.
func checkNamespace(name string) field.ErrorList {
	path := field.NewPath("metadata", "namespace")
	switch {
	case name == "":
		return field.ErrorList{field.Required(path, "")}
	case len(validation.IsDNS1123Label(name)) > 0:
		return field.ErrorList{field.Invalid(path, name, "must have at most 63 lower-case letters, digits and dashes, and no dash at either end")}
	default:
		return nil
	}
}

func (s *submission) reject(invalid field.ErrorList) error {
	return apierrors.NewInvalid(schema.GroupKind{Group: s.kind.Group, Kind: s.kind.Kind}, s.draft.Metadata.Name, invalid)
}

// update replaces the spec of the stored instance, at its resourceVersion.
func (s *submission) update(ctx context.Context) (err error) {
	if s.before, err = s.server.stored(ctx, s.draft); err != nil {
		return err
	}
	if baseOf(s.before) != *s.draft.Base {
		return errOutdated
	}
	if invalid := checkAll(field.NewPath("spec"), s.before.Object["spec"], unkeptKeys); len(invalid) > 0 {
		return s.reject(invalid)
	}
	edited := s.before.DeepCopy()
	if s.draft.Spec != nil {
		edited.Object["spec"] = s.draft.Spec
	}
	if s.draft.consent != "" {
		v1alpha1.Annotate(edited, consent.DataLoss.OnceKey, s.draft.consent)
	}
	return s.send(ctx, s.request(http.MethodPut).Name(edited.GetName()), edited)
}

// request bypasses the dynamic client, which can't ask for the changes.
func (s *submission) request(verb string) *rest.Request {
	request := s.server.kinds.Discovery.RESTClient().Verb(verb).AbsPath("/apis", s.kind.Group, s.kind.Version).
		NamespaceIfScoped(s.draft.Metadata.Namespace, s.kind.Namespaced).Resource(s.kind.Resource).
		Param("fieldManager", fieldManager).Param("fieldValidation", metav1.FieldValidationStrict).
		SetHeader("Content-Type", runtime.ContentTypeJSON).SetHeader("Accept", runtime.ContentTypeJSON).WarningHandler(rest.NoWarnings{})
	if s.dryRun {
		return request.Param("dryRun", metav1.DryRunAll).Param(v1alpha1.ParameterChanges, "true")
	}
	return request
}

func (s *submission) send(ctx context.Context, request *rest.Request, instance *unstructured.Unstructured) error {
	body, err := instance.MarshalJSON()
	if err != nil {
		return err
	}
	s.wasSent = true
	result := request.Body(body).Do(ctx)
	if err := result.Error(); err != nil {
		return err
	}
	for _, warning := range result.Warnings() {
		s.warnings = append(s.warnings, warning.Text)
	}
	if body, err = result.Raw(); err != nil {
		return err
	}
	s.after = &unstructured.Unstructured{}
	return s.after.UnmarshalJSON(body)
}
