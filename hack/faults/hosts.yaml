- name: hosts-missing-is-gone
  breaks: "docs/kinds/orphan.md: what is absent may be in a newer backup, so krop keeps tracking its children"
  file: internal/kinds/hosts/departure.go
  replace: "return plane.ErrNoSuchHost"
  with: "return plane.ErrHostGone"
  package: internal/kinds/hosts
  test: TestAHostThatIsOnlyMissingIsNotGivenUp

- name: hosts-move-loses-password
  breaks: "1f9dd670: a move treats a function's Secret as data, which stays on the old host"
  file: internal/kinds/hosts/moves/survey.go
  replace: "MayKeepValues: c.mayKeepValues()"
  with: "MayKeepValues: false"
  package: internal/kinds/hosts/moves
  test: TestDataWithoutAMarkStaysOnTheOldHost

- name: hosts-move-never-finishes
  breaks: "75c211f4: a move finishes when an edit makes the instance ready"
  file: pkg/gc/servedkind.go
  replace: "if made.Move != nil {"
  with: "if false {"
  package: pkg/gc
  test: TestARequestDuringAMoveIsFollowedByAPass

- name: hosts-move-onto-newer-data
  breaks: "docs/admin/back-up-and-restore.md: an instance from a backup changes no child that is newer"
  file: internal/kinds/hosts/moves/mover.go
  replace: "case deletion.IsHeld(checked.Instance):"
  with: "case deletion.IsHeld(a.instance):"
  package: internal/kinds/hosts/moves
  test: TestARestoredInstanceDoesNotMoveOntoItsNewerData
