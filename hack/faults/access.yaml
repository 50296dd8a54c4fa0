- name: access-rejection-ends
  breaks: 'docs/consumers/bind-an-api.md: a rejected claim stays rejected until --accept names it'
  file: internal/client/offerings/rejections.go
  replace: 'return earlier.Has(resource)'
  with: 'return false'
  package: internal/client/offerings
  test: TestARejectedClaimStaysRejectedUntilItIsNamed
- name: access-no-default-selector
  breaks: 'docs/admin/bind-by-default.md: a WorkspaceType grants only the objects that the API creates'
  file: pkg/kcp/export.go
  replace: 'p.defaultSelector(claim, published)'
  with: 'nil'
  package: pkg/kcp
  test: TestADefaultSelectorChangesOnlyWithAWarning
