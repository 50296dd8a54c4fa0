package graph

import (
	"regexp"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// reading is one entry of a row's dependsOn: db.status.endpoint, servers[0].status.ip, or only db.
func reading(entry string) (resource, path string) {
	end := strings.IndexAny(entry, ".[ ")
	if end < 0 {
		return entry, ""
	}
	return entry[:end], strings.TrimPrefix(entry[end:], ".")
}

// addReferences adds objects that are only read.
func (b *builder) addReferences(composition v1alpha1.Composition) {
	for _, reference := range composition.References {
		node := nodeOf(asRow(reference))
		node.External = true
		if node.Message == "" && node.Health != Healthy {
			node.Message = toldByReaders(reference.ID, composition.Resources)
		}
		if found := reference.Found; found != nil {
			node.Collection = &Collection{Total: int(*found)}
			if node.Health == Healthy {
				node.Collection.Ready = node.Collection.Total
			}
		}
		b.append(node)
	}
}

// toldByReaders is what a child says that waits for an object that is only read. Of objects in other workspaces, nobody else says more
// than the state.
func toldByReaders(id string, rows []v1alpha1.ComposedResource) string {
	for _, row := range rows {
		if awaited, _ := reading(row.WaitingFor); awaited == id {
			return row.Message
		}
	}
	return ""
}

// asRow is what a reference has in common with a child.
func asRow(r v1alpha1.ComposedReference) v1alpha1.ComposedResource {
	return v1alpha1.ComposedResource{
		ID: r.ID, Target: r.Target, APIVersion: r.APIVersion, Kind: r.Kind, Resource: r.Resource, Namespace: r.Namespace, Name: r.Name,
		UID: r.UID, State: r.State, WaitingFor: r.WaitingFor, Reason: r.Reason, Details: r.Details, Message: r.Message, DependsOn: r.DependsOn,
	}
}

// missing is what a row waits for if an object that is only read does not exist: its plane, kind, namespace and name.
var missing = regexp.MustCompile(`\((consumer|provider|host) (\S+) (?:([^/ ]+)/)?(\S+) does not exist\)$`)

// edges are what flows between nodes, one for each pair.
func (b *builder) edges(composition v1alpha1.Composition) []Edge {
	edges, rows := []Edge{}, composition.Resources
	for _, reference := range composition.References {
		rows = append(rows, asRow(reference))
	}
	for _, row := range rows {
		paths := map[string][]string{}
		var read []string
		for _, entry := range row.DependsOn {
			resource, path := reading(entry)
			if _, known := paths[resource]; !known {
				read = append(read, resource)
				paths[resource] = nil
			}
			if path != "" {
				paths[resource] = append(paths[resource], path)
			}
		}
		for _, resource := range read {
			edges = append(edges, b.between(resource, row.ID, strings.Join(paths[resource], ", "))...)
		}
	}
	return edges
}

func (b *builder) between(from, to, label string) []Edge {
	var edges []Edge
	for _, source := range b.nodes[from] {
		for _, reader := range b.nodes[to] {
			edges = append(edges, Edge{From: source, To: reader, Label: label})
		}
	}
	return edges
}
