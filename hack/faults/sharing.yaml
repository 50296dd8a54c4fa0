- name: sharing-earlier-list
  breaks: 'docs/reference/isolation.md: a name that an object had before the order is refused'
  file: pkg/compose/reservation/indexes.go
  replace: 's.lists.after(ctx, key, earlier, '
  with: 's.lists.after(ctx, key, nil, '
  package: pkg/compose/reservation
  test: TestAnOrderOfASmallKindWaitsForNoOtherList
- name: sharing-schemas-are-free
  breaks: 'docs/reference/capacity.md: schemas count for the budget of their provider'
  file: pkg/registry/blueprint/rest.go
  replace: 'mutation.Create(footprint.WithBlueprint(ctx, w), '
  with: 'mutation.Create(ctx, '
  package: pkg/registry/blueprint
  test: TestASchemaNeedsRoom
