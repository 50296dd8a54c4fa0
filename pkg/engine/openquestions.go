package engine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// openQuestions returns at most one warning, with all that neither the author nor the table of known kinds says about custom kinds.
func (p *Program) openQuestions() []Warning {
	questions := slices.DeleteFunc([]string{p.namesQuestion(), p.dataNamesQuestion(), p.readinessQuestion()}, func(question string) bool { return question == "" })
	if len(questions) == 0 {
		return nil
	}
	return []Warning{{Field: "spec.resources", Message: strings.Join(questions, "; ")}}
}

func (p *Program) namesQuestion() string {
	var open []string
	for _, node := range p.Nodes {
		if names := node.Traits.OpenNames; names != "" {
			open = append(open, node.idAndKind()+" in "+names)
		}
	}
	if len(open) == 0 {
		return ""
	}
	return fmt.Sprintf("set unique where two consumers can have the same value: %s. If it names something outside the namespace, they share that: "+
		"use ${uniqueName} in it, or reserve it. Otherwise, set unique: []", strings.Join(open, ", "))
}

func (p *Program) dataNamesQuestion() string {
	var open []string
	for _, node := range p.Nodes {
		var fields []string
		for _, reserved := range node.Reserved {
			if reserved.MayBeOfData {
				fields = append(fields, strconv.Quote(reserved.Fields[0].String()))
			}
		}
		if len(fields) > 0 && DataMarkOf(&node) == v1alpha1.DataHeld {
			open = append(open, fmt.Sprintf("%s (outsideData: {names: [%s]})", node.idAndKind(), strings.Join(fields, ", ")))
		}
	}
	if len(open) == 0 {
		return ""
	}
	return fmt.Sprintf("say which fields name the data of %s, or an edit may swap that data. If none does, set outsideData: {names: []}", strings.Join(open, ", "))
}

func (p *Program) readinessQuestion() string {
	var open []string
	example := ""
	for _, node := range p.Nodes {
		traits := node.Traits
		isAsked := !node.External && fate.IsCustom(node.GVK.Group) && traits.HasStatus
		isAnswered := node.HasReadyWhen || node.Composed || node.knownKind() != nil
		if !isAsked || isAnswered {
			continue
		}
		open = append(open, node.idAndKind())
		if example == "" && traits.ReadyWhenExample != "" {
			example = fmt.Sprintf(". Look at the status of one that works. For example, readyWhen: [%q]", "${"+node.nameInReadyWhen()+"."+traits.ReadyWhenExample+"}")
		}
	}
	if len(open) == 0 {
		return ""
	}
	return fmt.Sprintf("add readyWhen to %s: krop does not know the kind, so such objects may count as ready before they work%s",
		Truncated(strings.Join(open, ", ")), example)
}

func (n *Node) nameInReadyWhen() string {
	if n.Collection {
		return "each"
	}
	return string(n.ID)
}

func (n *Node) idAndKind() string { return fmt.Sprintf("%q (%s)", n.ID, n.GVK.Kind) }
