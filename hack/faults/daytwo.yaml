- name: daytwo-size-replaces
  breaks: 'docs/providers/day-two.md: the StatefulSet is not replaced for a size'
  file: pkg/workload/volumes/set.go
  replace: 'if !hasClaims || !exists {'
  with: 'if !hasClaims || !exists || true {'
  package: pkg/compose
  test: TestALargerSizeGrowsTheClaimsAndKeepsTheStatefulSet

- name: daytwo-larger-claim-is-lowered
  breaks: 'docs/providers/day-two.md: a claim that somebody has made larger stays so'
  file: pkg/workload/volumes/resize.go
  replace: 'mayLower := claim.isKropsRequest() && '
  with: 'mayLower := '
  package: pkg/compose
  test: TestAClaimThatSomebodyHasMadeLargerStaysSo

- name: daytwo-serving-config-goes
  breaks: 'docs/providers/day-two.md: krop keeps the oldest generation'
  file: pkg/engine/oldpods.go
  replace: 'old[len(old)-1])'
  with: 'old[laterGenerations])'
  package: pkg/compose
  test: TestTheGenerationThatServesStaysWithAFewLaterOnes

- name: daytwo-external-field-is-removed
  breaks: 'docs/providers/day-two.md: krop never removes externalFields'
  file: pkg/plane/managedfields/additions.go
  replace: 'if spared != nil {'
  with: 'if spared != nil && false {'
  package: pkg/compose
  test: TestAnInvalidTemplateRemovesNoEdit

- name: daytwo-password-goes-without-claims
  breaks: 'docs/providers/protect-data.md: the Secrets that a StatefulSet reads stay with its claims'
  file: pkg/compose/remove.go
  replace: 'facts.Needed = r.byClaims.Has(row.Key())'
  with: 'facts.Needed = false'
  package: pkg/compose
  test: TestTheNextOrderGetsThePasswordOfTheClaimsThatWereLeft

- name: release-of-other-tenant
  breaks: 'docs/providers/offer-a-helm-chart.md: krop leaves out objects in the isolated namespaces of other tenants'
  file: pkg/workload/release/release.go
  replace: 'return engine.IsIsolatedNamespace(namespace) && !own.Has(namespace)'
  with: 'return engine.IsIsolatedNamespace(namespace) && own.Has(namespace)'
  package: pkg/workload/release
  test: TestAReleaseHasNothingOfOtherTenants
