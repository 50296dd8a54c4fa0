import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { ask, useAnswer, type Result } from './ask'
import { Fields } from './fields'
import { LOST } from './live'
import type { Draft, Form, Outcome } from './model'
import { Alert } from './parts'
import { Preview } from './preview'
import { Blank } from './problem'
import { addressLink, setUnsaved } from './route'
import { distinct } from './text'

/** Milliseconds without a key before the dry run. */
const PAUSE = 400

/** Orders an instance, or edits the one that the query names. */
export function FormPage({ query }: { query: string }) {
  const { value, problem, pending, again } = useAnswer<Form>(`form?${query}`)
  // The server sets defaults only within a spec.
  const form = useMemo(() => value && (value.schema ? { ...value, draft: { spec: {}, ...value.draft } } : value), [value])
  if (pending || !form) return <Blank what="the schema" problem={problem && !pending ? { message: problem } : undefined} />
  return <Editor form={form} onReload={again} />
}

const linkOf = ({ metadata: { name = '', namespace = '' }, ...kind }: Draft) => addressLink('instance', { ...kind, namespace, name })

function Editor({ form, onReload }: { form: Form; onReload: () => void }) {
  const element = useRef<HTMLFormElement>(null)
  const [draft, setDraft] = useState(form.draft)
  const [busy, setBusy] = useState(false)
  const [rejected, setRejected] = useState<Result<Outcome> & { draft: Draft }>()
  const [confirmed, setConfirmed] = useState<{ draft: Draft; losses?: string }>()
  const dryRun = useAnswer<Outcome>('preview', JSON.stringify(draft), PAUSE)
  const wasSent = rejected?.draft === draft
  const { value: outcome, problem } = wasSent ? rejected : dryRun
  const pending = !wasSent && dryRun.pending
  const isConfirmed = confirmed?.draft === draft && confirmed.losses === outcome?.losses
  // An empty form is no mistake yet.
  const errors = distinct(outcome?.errors ?? []).filter(({ field, required }) => wasSent || draft.base || !required || (draft.metadata.name && field !== 'metadata.name'))
  // The fields show their errors just after this component has rendered.
  useLayoutEffect(() => queueMicrotask(() => element.current?.querySelector<HTMLElement>(rejected ? '[aria-invalid=true], .confirm input' : '.input')?.focus()), [rejected])
  // The answer to a write can be lost after the server has stored it.
  const mayBeSaved = wasSent && (outcome?.mayBeSaved ?? problem === LOST)
  useLayoutEffect(() => {
    setUnsaved(JSON.stringify(draft) !== JSON.stringify(form.draft))
    return () => setUnsaved(false)
  }, [draft])

  const save = async () => {
    if (busy) return
    setBusy(true)
    const answer = await ask<Outcome>('save', JSON.stringify({ ...draft, confirmed: isConfirmed ? confirmed.losses : undefined }))
    setBusy(false)
    if (!answer.value?.saved) setRejected({ ...answer, draft })
    else if (element.current) {
      setUnsaved(false)
      location.hash = linkOf(draft)
    }
  }
  return (
    <main class="full">
      <header class="bar">
        <h1><span class="kind">{draft.base ? 'Edit' : 'Order'}</span> {form.kind.kind} {draft.base && draft.metadata.name}</h1>
        <span class="muted">{`${form.kind.group}/${form.kind.version}`}</span>
      </header>
      <div class="split">
        <div class="sheet">
          <form ref={element} class="stacked order" onSubmit={(event) => { event.preventDefault(); void save() }}>
            {form.kind.description && <p class="description">{form.kind.description}</p>}
            {form.note && <Alert health="progressing">{form.note}</Alert>}
            <Fields form={form} errors={errors} onChange={setDraft} />
            {outcome?.losses && (
              <label class="confirm">
                <input type="checkbox" required disabled={pending} checked={isConfirmed} onChange={() => setConfirmed(isConfirmed ? undefined : { draft, losses: outcome.losses })} />
                Delete or replace the children that the preview lists
              </label>
            )}
            <div class="actions">
              <button class="button primary" aria-disabled={busy}>{draft.base ? 'Save' : 'Order'}</button>
              <a class="button" href={draft.base ? linkOf(draft) : '#/catalog'} onClick={() => setUnsaved(false)}>Cancel</a>
              {outcome?.outdated && <button type="button" class="button" onClick={onReload}>Discard my changes and reload</button>}
              <span class="muted" role="status">{busy ? 'Saving …' : wasSent && !mayBeSaved && 'Not saved. See the preview.'}</span>
            </div>
            {mayBeSaved && !busy && (
              <Alert health="progressing">
                This may or may not have been saved. <a href={linkOf(draft)} target="_blank" rel="noopener">Look at the instance</a> before you try again.
              </Alert>
            )}
          </form>
        </div>
        <Preview outcome={outcome} errors={problem ? [{ message: problem }] : errors} pending={pending} unanswered={problem !== undefined || outcome?.unanswered} />
      </div>
    </main>
  )
}
