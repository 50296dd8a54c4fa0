package v1alpha1

import (
	"cmp"
	"fmt"
	"path"
	"strings"
)

// AnnotationAllowDataLoss, on a blueprint, a Package or an instance, lets one edit pass that deletes or replaces objects that hold data. Its
// value names their resources, separated by commas. pkg/engine/consent says when it counts.
const AnnotationAllowDataLoss = Prefix + "allow-data-loss"

// QuotaClaim is the permission claim by which krop reads the ResourceQuotas of a consumer's workspace. Consumers need not accept it: then
// their quotas don't count instances.
var QuotaClaim = PermissionClaim{Resource: "resourcequotas", Verbs: []string{"get", "list"}}

// Limits bound what one consumer may have of an API. They are checked when an instance is written; what exists already stays.
type Limits struct {
	// instances is the maximum number of instances in a consumer's workspace.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	Instances *int32 `json:"instances,omitempty"`

	// children that all instances of a consumer's workspace may have together, by plane.
	//
	// +optional
	Children ChildLimits `json:"children,omitempty"`
}

// ChildLimits is a number of children for each plane.
type ChildLimits struct {
	// consumer is the maximum number of children in the consumer's workspace.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	Consumer *int32 `json:"consumer,omitempty"`

	// provider is the maximum number of children in the provider's workspace.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	Provider *int32 `json:"provider,omitempty"`

	// host is the maximum number of children on the host cluster.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	Host *int32 `json:"host,omitempty"`
}

// On is the limit for a plane; nil if there is none.
func (l ChildLimits) On(target Target) *int32 {
	switch target {
	case TargetProvider:
		return l.Provider
	case TargetHost:
		return l.Host
	default:
		return l.Consumer
	}
}

// BlueprintChanges is what an edit of a blueprint would do to the children of its instances. It is in status.changes of the answer to a
// dry run with ParameterChanges, and never stored.
//
// +kubebuilder:object:generate=false
type BlueprintChanges struct {
	// instances that exist, and the workspaces that they are in.
	Instances  int `json:"instances"`
	Workspaces int `json:"workspaces"`
	// examined is the number of instances that krop had time for. The other numbers are about these.
	Examined int `json:"examined"`
	// affected instances have children that would change.
	Affected int `json:"affected"`
	// failed instances can't get the new revision.
	Failed int `json:"failed,omitempty"`
	// resources of the blueprint with what would happen to their objects.
	Resources []ResourceChanges `json:"resources,omitempty"`
	// lostData names the resources whose objects hold data and would be deleted. The edit is rejected unless AnnotationAllowDataLoss
	// allows it.
	LostData []string `json:"lostData,omitempty"`
	// lostStatus names the fields of the status that some instance has now, and would lack until something gives them a value again.
	LostStatus []string `json:"lostStatus,omitempty"`
	// awaiting is the number of consumers that have to accept claims before their instances change.
	Awaiting int `json:"awaiting,omitempty"`
	// claims that they have to accept.
	Claims []PermissionClaim `json:"claims,omitempty"`
	// stages say which instances each stage of the rollout would have.
	Stages []StageStatus `json:"stages,omitempty"`
	// examples are a few of the instances, with those first that lose most.
	Examples []InstanceChanges `json:"examples,omitempty"`
}

// ResourceChanges is how often the same would happen to objects of a resource.
//
// +kubebuilder:object:generate=false
type ResourceChanges struct {
	ID     string       `json:"id"`
	Target Target       `json:"target"`
	Kind   string       `json:"kind"`
	Action ChangeAction `json:"action"`
	Count  int          `json:"count"`
}

// InstanceChanges is what would happen to one instance. Of its children outside of the provider's workspace, it has no names, and only
// values that are in the blueprint.
//
// +kubebuilder:object:generate=false
type InstanceChanges struct {
	// workspace is the id of the consumer's workspace.
	Workspace string `json:"workspace"`
	// path is that workspace's path, if krop knows it.
	Path      string `json:"path,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	// message says why the instance can't get the new revision.
	Message string `json:"message,omitempty"`
	// lostData names the resources whose objects hold data and would be deleted.
	LostData []string `json:"lostData,omitempty"`
	Changes  `json:",inline"`
}

// Describe says in a few sentences what would happen.
func (c *BlueprintChanges) Describe() []string {
	texts := c.describeChildren()
	for _, stage := range c.Stages {
		texts = append(texts, fmt.Sprintf("stage %s has %s", stage.Name, stage.DescribeMembers()))
	}
	return texts
}

func (c *BlueprintChanges) describeChildren() []string {
	if c.Instances == 0 {
		return nil
	}
	looked := ""
	if c.Examined < c.Instances {
		looked = "; krop had time to look at " + Count(c.Examined, "instance")
	}
	texts := []string{fmt.Sprintf("this change affects %d of %d instances in %s%s", c.Affected, c.Instances, Count(c.Workspaces, "workspace"), looked)}
	for _, target := range []Target{TargetConsumer, TargetProvider, TargetHost} {
		if counts := c.countOn(target); counts != "" {
			texts = append(texts, fmt.Sprintf("objects on the %s plane: %s", target, counts))
		}
	}
	if len(c.LostStatus) > 0 {
		texts = append(texts, "fields of status that would lose their value, at least until new children have one: "+strings.Join(c.LostStatus, ", "))
	}
	if c.Failed > 0 {
		texts = append(texts, fmt.Sprintf("%s can't get the new revision%s", Count(c.Failed, "instance"), c.failedExample()))
	}
	if c.Awaiting > 0 {
		texts = append(texts, fmt.Sprintf("%s must accept permission claims first: %s", Count(c.Awaiting, "consumer"), DescribeClaims(c.Claims)))
	}
	return texts
}

// Count says how many there are of something, in English: 1 instance, 3 instances.
func Count(number int, what string) string {
	if number != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", number, what)
}

func (c *BlueprintChanges) failedExample() string {
	for _, each := range c.Examples {
		if each.Message != "" {
			return ", for example " + path.Join(each.Namespace, each.Name) + " in workspace " + cmp.Or(each.Path, each.Workspace) + ": " + each.Message
		}
	}
	return ""
}

func (c *BlueprintChanges) countOn(target Target) string {
	counts := map[ChangeAction]int{}
	for _, resource := range c.Resources {
		if resource.Target == target && resource.Action != ActionWait {
			counts[resource.Action] += resource.Count
		}
	}
	return strings.Join(DescribeActions(counts), ", ")
}
