package crdimport

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/kindfields"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// copied is a Secret or ConfigMap that the operator writes, and that comes back to the consumer.
type copied struct {
	id, kind string
	// name has placeholders.
	name string
	// optional says that the instance is ready without it.
	optional bool
}

var (
	// placeholder is a field of the operator's object in a name.
	placeholder = regexp.MustCompile(`\{\.?(\w+(?:\.\w+)*)\}`)
	namePart    = regexp.MustCompile(`^[a-z0-9.-]*$`)
)

func (o *Offer) addSecrets(options Options) error {
	for _, name := range options.Secrets {
		if err := o.addCopy(copiedOf(name)); err != nil {
			return fmt.Errorf("--secret %q: %w", name, err)
		}
	}
	for _, name := range options.ConsumerSecrets {
		if err := o.addSent(sent{copied: copiedOf(name)}); err != nil {
			return fmt.Errorf("--consumer-secret %q: %w", name, err)
		}
	}
	return nil
}

// copiedOf reads the value of a flag.
func copiedOf(text string) copied {
	if name, is := strings.CutPrefix(text, "configmap/"); is {
		return copied{kind: "ConfigMap", name: name}
	}
	return copied{kind: "Secret", name: strings.TrimPrefix(text, "secret/")}
}

func (c copied) isSame(other copied) bool { return c.kind == other.kind && c.name == other.name }

// addCopy counts the copies for their ids. An earlier import has the same ids only as long as that does not change.
func (o *Offer) addCopy(c copied) error {
	if err := o.checkName(c.name); err != nil {
		return err
	}
	if i := slices.IndexFunc(o.copies, c.isSame); i >= 0 {
		o.copies[i].optional = o.copies[i].optional && c.optional
		return nil
	}
	c.id = strings.ToLower(c.kind)
	if len(o.copies) > 0 {
		c.id += strconv.Itoa(len(o.copies) + 1)
	}
	o.copies = append(o.copies, c)
	return nil
}

func (o *Offer) checkName(name string) error {
	if !o.isNamespaced() || o.schema.Scope == v1alpha1.ScopeCluster {
		return errors.New("a cluster-scoped kind has no namespace for it: add an externalRef and a template to the blueprint")
	}
	fields := placeholder.FindAllStringSubmatch(name, -1)
	if strings.Contains(name, "[") {
		return errors.New("a field in a list is not converted: add an externalRef and a template to the blueprint")
	}
	if strings.Contains(name, "/") {
		return errors.New("only secret/ and configmap/ can be in front of the name")
	}
	if fields == nil || !namePart.MatchString(placeholder.ReplaceAllString(name, "")) {
		return errors.New("expected a name that differs for each object, such as {metadata.name}-app or {spec.secretName}")
	}
	for _, match := range fields {
		declared, exists := kindfields.At(objectWith(o.kind.Spec, o.kind.Status), knownkinds.ParsePath(o.inInstance(match[1])))
		mayBeText := exists && slices.Contains([]string{"string", ""}, declared.Type)
		if !mayBeText && match[1] != "metadata.name" {
			return fmt.Errorf("%s has no string %s", o.crd.Spec.Names.Kind, match[1])
		}
	}
	return nil
}

// warnOfChosenNames needs the chosen fields.
func (o *Offer) warnOfChosenNames() {
	for _, c := range o.copies {
		for _, match := range placeholder.FindAllStringSubmatch(c.name, -1) {
			_, isChosen := kindfields.At(objectWith(o.taken.Spec, kindfields.Schema{}), knownkinds.ParsePath(o.inInstance(match[1])))
			if isAnyName := match[1] == "metadata.name" && match[0] == c.name; isChosen || isAnyName {
				o.note("", fmt.Sprintf("consumers set %s, and so can get a copy of other %ss in their own namespace on the host", match[1], c.kind))
			}
		}
	}
}

// resources read the object on the host, and write its copy. That is named after the instance, however the provider names the child.
func (c copied) resources() []resource {
	named := metadata{Name: placeholder.ReplaceAllString(c.name, "$${"+mainID+".${1}}")}
	copyNamed := metadata{Name: strings.ReplaceAll(named.Name, mainID+".metadata.name", "schema.metadata.name")}
	copyNamed.Labels = textNode("${" + c.id + ".metadata.?labels}")
	// An instance that names no Secret must not wait for one.
	var isNamed []string
	for _, match := range placeholder.FindAllStringSubmatch(c.name, -1) {
		if match[1] != "metadata.name" && !strings.HasPrefix(match[1], "status.") {
			isNamed = append(isNamed, fmt.Sprintf("${%s.?%s.hasValue()}", mainID, strings.ReplaceAll(match[1], ".", ".?")))
		}
	}
	return []resource{
		{ID: c.id, Target: v1alpha1.TargetHost, IncludeWhen: isNamed, ExternalRef: c.reference(named)},
		{ID: c.copyID(), IncludeWhen: isNamed, Template: c.template(copyNamed)},
	}
}

func (c copied) copyID() string { return c.id + "Copy" }

func (c copied) reference(named metadata) *object {
	reference := &object{APIVersion: "v1", Kind: c.kind, Metadata: named}
	if c.optional {
		reference.Content = map[string]any{"optional": true}
	}
	return reference
}

func (c copied) template(named metadata) *object {
	content := map[string]any{"data": "${" + c.id + ".?data}"}
	if c.kind == "Secret" {
		content["type"] = "${" + c.id + ".?type}"
	} else {
		content["binaryData"] = "${" + c.id + ".?binaryData}"
	}
	return &object{APIVersion: "v1", Kind: c.kind, Metadata: named, Content: content}
}
