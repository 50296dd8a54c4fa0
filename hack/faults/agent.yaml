- name: agent-older-copy
  breaks: "docs/deletion.md: data is deleted only on request, and an older copy in a restored cluster is none"
  file: internal/agent/instance/finalize.go
  replace: "if !p.ownsRemote() || p.isHeld() {"
  with: "if !p.ownsRemote() {"
  package: internal/agent/instance
  test: TestDeletingAnOlderCopyKeepsTheInstance

- name: agent-failed-read
  breaks: "docs/deletion.md: krop deletes nothing if a read fails or is incomplete"
  file: internal/agent/instance/copydown.go
  replace: "unread = cmp.Or(unread, err)"
  with: "_ = err"
  package: internal/agent/instance
  test: TestCopiesStayWhileTheirNestedInstanceCannotBeRead

- name: agent-other-cluster
  breaks: "docs/reference/agent.md: a cluster gets no instance of another cluster"
  file: internal/agent/instance/ownership.go
  replace: "marks[api.AnnotationClusterUID] == string(p.UID) && marks"
  with: "marks"
  package: internal/agent/instance
  test: TestAnotherClusterGetsNothingOfAnInstanceUntilItIsHandedOver

- name: agent-adoption-ends-protection
  breaks: "66cd6a0a: an adoption keeps the protection and the data policy"
  file: internal/agent/instance/ownership.go
  replace: "default:\n\t\treturn p.checkSafeguards()"
  with: "default:\n\t\treturn nil"
  package: internal/agent/instance
  test: TestAnAdoptionNeedsTheProtectionAndTheDataPolicy
