package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Crossplane says which claims or composites go to which consumer.
type Crossplane struct {
	// Names are TYPE or TYPE/NAME. Without any, all that the file has are meant.
	Names               []string
	Namespace, Selector string
	// To is the path or the id of the consumer's workspace.
	To, ToNamespace string
	// Folder gets the instances as files. If it is empty, they are created where the user may do that.
	Folder string
	// Undo gives the resources back to Crossplane.
	Undo bool
}

// crossplaneRun is one run of the command.
type crossplaneRun struct {
	handoverRun
	Crossplane
	saved *transfers
	// chosen are the transfers that this run works on.
	chosen []*transfer
}

// Run shows the plan, and carries it out if the configuration says so.
func (c Crossplane) Run(ctx context.Context, config Config) (err error) {
	if err := c.validate(config); err != nil {
		return err
	}
	m := &crossplaneRun{Crossplane: c}
	if m.handoverRun, err = beginHandover(ctx, config); err != nil {
		return err
	}
	if m.saved, err = loadTransfers(config.File, m.cluster, m.host.identity); err != nil {
		return err
	}
	if err := m.choose(ctx); err != nil {
		return err
	}
	survey, move := m.survey, m.moveAll
	if c.Undo {
		survey, move = m.surveyUndo, m.undoAll
	}
	if err := m.forEach(ctx, survey); err != nil {
		return err
	}
	return m.carryOut(m.planned(), m.save, func() (string, error) {
		err := move(ctx)
		return m.result(), err
	})
}

func (c Crossplane) validate(config Config) error {
	switch {
	case config.Host == nil:
		return errors.New("name the cluster in which Crossplane runs by --host-kubeconfig")
	case len(c.Names) == 0 && c.To+c.ToNamespace+c.Selector != "":
		return errors.New("name the claims or composites, as TYPE/NAME or TYPE")
	case len(c.Names) > 0 && c.To == "" && !c.Undo:
		return errors.New("name the consumer's workspace by --to")
	case len(c.Names) > 0 && c.Namespace == "":
		return errors.New("--namespace must not be empty")
	}
	return nil
}

func (m *crossplaneRun) save() error { return writeDocument(m.File, m.saved) }

// forEach goes on after a failure, so that one composite holds up no other.
func (m *crossplaneRun) forEach(ctx context.Context, do func(context.Context, *transfer) error) (failures error) {
	for _, t := range m.chosen {
		if err := do(ctx, t); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", t, err))
		}
	}
	return failures
}

func (m *crossplaneRun) choose(ctx context.Context) error {
	if len(m.Names) == 0 {
		m.chosen = slices.Clone(m.saved.Transfers)
	}
	for _, name := range m.Names {
		if err := m.chooseNamed(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	if len(m.chosen) == 0 {
		return fmt.Errorf("%s has no claims or composites: name some, or name another file by --file", m.File)
	}
	return nil
}

// chooseNamed also looks into the file: the old claim may have been deleted since.
func (m *crossplaneRun) chooseNamed(ctx context.Context, name string) error {
	selector, err := labels.Parse(m.Selector)
	if err != nil {
		return fmt.Errorf("--selector: %w", err)
	}
	at, err := m.host.parse(name, m.Namespace)
	if err != nil {
		return err
	}
	live, err := items(m.host.at(at).List(ctx, metav1.ListOptions{}))
	if err != nil {
		return err
	}
	candidates, found := slices.Clone(m.saved.Transfers), false
	for _, object := range live {
		t := &transfer{Source: originalOf(at.Resource, object)}
		if !m.Undo && !slices.ContainsFunc(m.saved.Transfers, func(known *transfer) bool { return known.Source.key() == t.Source.key() }) {
			candidates = append(candidates, t)
		}
	}
	for _, t := range candidates {
		wanted := at.key()
		if wanted.Name = cmp.Or(at.Name, t.Source.Name); t.Source.key() != wanted || !selector.Matches(labels.Set(t.Source.Metadata.Labels)) {
			continue
		}
		if found = true; !slices.Contains(m.chosen, t) {
			m.chosen = append(m.chosen, t)
		}
		if !slices.Contains(m.saved.Transfers, t) {
			m.saved.Transfers = append(m.saved.Transfers, t)
		}
	}
	switch {
	case found:
		return nil
	case m.Undo:
		return fmt.Errorf("not found in %s: check --namespace and --file", m.File)
	case at.Namespace != "":
		return fmt.Errorf("not found on the host in namespace %q: check the name, --namespace and --selector", at.Namespace)
	default:
		return errors.New("not found on the host: check the name and --selector")
	}
}

func (m *crossplaneRun) planned() (plan lines) {
	plan.add("Save what is changed to %s.", m.File)
	for _, t := range m.chosen {
		switch {
		case t.Root == nil:
		case m.Undo:
			plan.add("Give %s its resources back.", t)
		case t.Phase == phaseArrived:
			plan.add("Nothing to do for %s: it has arrived in workspace %s.", t, m.consumerOf(t.Root))
		case t.Phase == phaseReleased:
			plan.add("%s is released, and has not arrived in workspace %s yet.", t, m.consumerOf(t.Root))
			plan.addCommand(m.delivery(t).name)
		default:
			plan.add("Move %s to workspace %s.", t, m.consumerOf(t.Root))
			t.describe(&plan)
			plan.addCommand("create the ValidatingAdmissionPolicy " + t.guardName())
			plan.addCommand(m.delivery(t).name)
		}
	}
	return plan
}

func (t *transfer) describe(plan *lines) {
	for _, owner := range t.Root.owners() {
		plan.addCommand("pause " + owner.String())
	}
	for _, c := range t.Root.all() {
		for _, key := range slices.Sorted(maps.Keys(c.Handed)) {
			plan.addCommand(fmt.Sprintf("hand over %s as %q", c.Handed[key], key))
		}
		for _, kept := range c.Kept {
			plan.addCommand(fmt.Sprintf("keep %s, which krop will not manage", kept))
		}
	}
}

func (m *crossplaneRun) result() string {
	switch {
	case m.Undo && slices.ContainsFunc(m.chosen, func(t *transfer) bool { return t.File != "" }):
		return "Crossplane has the resources again. Withdraw the instances' files that the notes name."
	case m.Undo:
		return "Crossplane has the resources again."
	case slices.ContainsFunc(m.chosen, func(t *transfer) bool { return t.Phase != phaseArrived }):
		return "Give the files to the consumers, who apply them. Run the command again to see what has arrived."
	default:
		return "The migration is complete. Delete the old claims and composites when you no longer want to go back."
	}
}
