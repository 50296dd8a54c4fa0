import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { ask, useAnswer, type Result } from './ask'
import type { BindingPlan, BindingStep, Offering } from './model'
import { Alert, Badge } from './parts'
import { Reading } from './problem'
import { orderLink } from './route'

/** Shows what a provider asks for, and binds its offering if the user agrees. */
export function BindDialog({ offering, writes, onClose }: { offering: Offering; writes: boolean; onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => dialog.current?.showModal(), [])
  const { value: plan, problem, pending, again } = useAnswer<BindingPlan>(`claims?name=${encodeURIComponent(offering.name)}`)
  const [busy, setBusy] = useState(false)
  const [result, setResult] = useState<Result<string[]>>({})
  const bind = async () => {
    if (busy || pending || !plan) return
    setBusy(true)
    const warnings = await ask<string[]>('bind', JSON.stringify({ name: offering.name, digest: plan.digest }))
    setBusy(false)
    setResult(warnings)
    if (!warnings.value) again()
    else if (!warnings.value.length && dialog.current?.open) location.hash = orderLink(offering)
  }
  return (
    <dialog ref={dialog} aria-labelledby="binding" onClose={onClose}>
      <form class="stacked" onSubmit={(event) => { event.preventDefault(); void bind() }}>
        <h2 id="binding">{`Bind ${offering.kind}`}</h2>
        {!plan && pending && <Reading what="the claims" />}
        {plan?.steps.toReversed().map((step) => <Step key={plan.digest + step.export} step={step} added={plan.added[step.export] ?? []} writes={writes} />)}
        {plan && <p class="muted">The provider, and any functions that it calls, can see your instances, their children, and what they read.</p>}
        {[...(plan?.warnings ?? []), ...(result.value ?? [])].map((text) => <Alert key={text} health="progressing">{text}</Alert>)}
        {(problem ?? result.problem) && <Alert>{problem ?? result.problem}</Alert>}
        {!writes && <p><code>{`krop bind ${offering.name}`}</code></p>}
        <div class="actions end">
          <button type="button" class="button" onClick={() => dialog.current?.close()}>Close</button>
          {result.value && <a class="button primary" href={orderLink(offering)}>Order</a>}
          {writes && plan && !result.value && <button class="button primary" aria-disabled={busy || pending}>{busy ? 'Binding …' : 'Accept and bind'}</button>}
        </div>
      </form>
    </dialog>
  )
}

function Step({ step, added, writes }: { step: BindingStep; added: string[]; writes: boolean }) {
  return (
    <section class="stacked">
      <p><b>{step.export}</b>{step.neededBy && ` is bound too, since ${step.neededBy} needs it. It`} asks to do this in your workspace:</p>
      <table class="list">
        <thead><tr><th>Resource</th><th>Verbs</th><th>Objects</th></tr></thead>
        <tbody>
          {step.claims.toSorted((a, b) => Number(a.standard ?? false) - Number(b.standard ?? false)).map((claim) => (
            <tr key={claim.resource} class={claim.standard ? 'muted' : undefined}>
              <td>{claim.resource}{added.includes(claim.resource) && <> <Badge health="progressing" text="New" /></>}</td>
              <td>{claim.verbs.includes('*') ? 'all' : claim.verbs.join(', ')}</td>
              <td>{claim.rejected ? 'none: rejected' : claim.objects}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {step.defaultInstance && <p>{`krop creates ${step.defaultInstance} in your workspace by itself, within these claims. You can edit it, but it only goes with the binding.`}</p>}
      {writes && step.needsConfirmation && <label class="confirm"><input type="checkbox" required /> Accept the claims of this other provider</label>}
    </section>
  )
}
