- name: histories-instances-share-data
  breaks: "test/README.md, rule 6: the outside name of data belongs to one instance, also within a consumer"
  file: pkg/compose/nameguard/unique.go
  replace: "Exclusive: rule.OfData && !g.node.Shared"
  with: "Exclusive: false"
  package: pkg/gc
  test: TestChosenHistoriesOfOutsideNames

- name: histories-name-changes-silently
  breaks: "test/README.md, rule 1: an outside name only changes on request, and the old one stays with its consumer"
  file: pkg/compose/reservation/change.go
  replace: 'return Change{"name", e.Name, next.Name}, true'
  with: "return Change{}, false"
  package: pkg/gc
  test: TestChosenHistoriesOfOutsideNames

- name: histories-retained-name-is-free
  breaks: "test/README.md, rule 6: the next consumer does not get a database that the operator has retained"
  file: pkg/compose/reservation/names.go
  replace: "case rule.KeptWhen.Holds(object):\n\t\treturn true"
  with: "case rule.KeptWhen.Holds(object):\n\t\treturn false"
  package: pkg/gc
  test: TestChosenHistoriesOfOutsideNames

- name: histories-waiting-blocks-rollback
  breaks: "test/README.md, rule 7: an instance that waits on an earlier revision blocks no harmless rollback"
  file: pkg/deletion/edit.go
  replace: "if plan.DemandFor(RowInEdit(edited, row)) == fate.Wanted || plan.AwaitsPipeline(id, row) {"
  with: "if (plan.Node(id) != nil && len(plan.Node(id).Children) > 0 && plan.DemandFor(RowInEdit(edited, row)) == fate.Wanted) || plan.AwaitsPipeline(id, row) {"
  package: pkg/registry/blueprint
  test: TestDataThatWaitsIsKeptIfItsNameStays

- name: histories-consent-is-reused
  breaks: "test/README.md, rule 1: a provider's consent covers one change of an outside name, also across a crash"
  file: pkg/compose/applier_renames.go
  replace: "fate.RequestNames(row, rename.Hash)"
  with: "_ = rename"
  package: pkg/gc
  test: TestChosenHistoriesOfOutsideNames
