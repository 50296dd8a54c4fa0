- name: packages-blueprint-with-instances
  breaks: "docs/kinds/package.md: a Package deletes no blueprint that has instances"
  file: internal/kinds/packages/removal.go
  replace: "if err != nil || count > 0 {"
  with: "if err != nil {"
  package: internal/kinds/packages
  test: TestWhatIsInUseOutlastsUpgradeAndDeletion

- name: packages-author-rights
  breaks: "docs/security.md: krop checks the rights of a Package's user again before it deletes an object"
  file: internal/kinds/packages/removal.go
  replace: "in.whyKept(ctx, keyOfRow(row), denied)"
  with: "in.whyKept(ctx, keyOfRow(row), nil)"
  package: internal/kinds/packages
  test: TestAPackageDoesOnlyWhatItsAuthorMayDo

- name: packages-publisher-consents
  breaks: "docs/security.md: a package's author cannot consent to a loss of data"
  file: internal/kinds/packages/objects.go
  replace: "withoutReserved(object.GetAnnotations())"
  with: "object.GetAnnotations()"
  package: internal/kinds/packages
  test: TestOnlyThePackagesOwnerCanConsentToALossOfData
