- name: steps-side-effect-skips
  breaks: "docs/deletion.md: a last step that is left out as a side effect has failed, if the instance has data"
  file: pkg/engine/fate/steps.go
  replace: "if namesData && !hadData {"
  with: "if namesData || !hadData {"
  package: pkg/engine/kro
  test: TestALastStepThatIsLeftOutAsASideEffectFailsIfThereIsData

- name: steps-kept-target-skips
  breaks: "docs/deletion.md: an input that is left out does not let a policy skip a last step"
  file: pkg/engine/stepomission.go
  replace: "if !slices.ContainsFunc(o.resources(), fate.StepResource.IsAtStake) {"
  with: "if true {"
  package: pkg/engine/kro
  test: TestALastStepThatIsLeftOutAsASideEffectFailsIfThereIsData
