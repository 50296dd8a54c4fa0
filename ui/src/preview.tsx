import { useState } from 'preact/hooks'
import type { ChildChange, FieldChange, FieldError, Health, Json, Outcome, Plane } from './model'
import { Alert, Badge, Yaml } from './parts'
import { useLate } from './problem'
import { errorText } from './text'

/** In the order in which they are listed: losses first. */
const ACTIONS: Record<ChildChange['action'], Health> = {
  Delete: 'unhealthy', Replace: 'unhealthy', Release: 'progressing', Adopt: 'progressing', Create: 'healthy', Update: 'progressing', Wait: 'ignored',
}
const PLACES: Record<Plane, string> = { consumer: 'in your workspace', provider: "in the provider's workspace", host: 'on the host' }

const rank = (child: ChildChange) => Object.keys(ACTIONS).indexOf(child.action)

/** The result of a dry run, beside the form. */
export function Preview({ outcome, errors, pending, unanswered }: { outcome?: Outcome; errors: FieldError[]; pending: boolean; unanswered?: boolean }) {
  const late = useLate(pending)
  return (
    <aside class={`details preview${pending ? ' pending' : ''}`} aria-label="Preview">
      <header>
        <h2>Preview</h2>
        <span role="status">
          {pending ? <Badge health="ignored" text={late ? 'No answer yet …' : 'Checking …'} />
            : unanswered ? <Badge health="progressing" text="No answer" />
            : errors.length ? <Badge health="unhealthy" text="Rejected" />
            : outcome?.errors ? <span class="muted">Enter a name</span>
            : <Badge health="healthy" text="Dry run passed" />}
        </span>
      </header>
      <section class="stacked">
        {errors.map((error, i) => <Alert key={i}>{error.field && <b>{error.field}</b>}{errorText(error)}</Alert>)}
        {outcome?.warnings?.map((text, i) => <Alert key={i} health="progressing">{text}</Alert>)}
      </section>
      {outcome?.fields && <section><h3>Changes</h3><Changes fields={outcome.fields} /></section>}
      {outcome && (outcome.children ?? outcome.unchanged) && (
        <section>
          <h3>Children</h3>
          <ul class="conditions" aria-label="Children">
            {outcome.children?.toSorted((a, b) => rank(a) - rank(b)).map((child, i) => <Child key={i} child={child} />)}
            {outcome.unchanged && <li class="muted">{`${outcome.unchanged} unchanged`}</li>}
          </ul>
        </section>
      )}
      {outcome && <Manifest text={outcome.yaml} pending={pending} />}
    </aside>
  )
}

function Child({ child }: { child: ChildChange }) {
  return (
    <li class="change">
      <span class={`action ${ACTIONS[child.action]}`}>{child.action}</span>
      <div>
        <p><b>{child.id}</b> <span class="muted">{[child.kind, child.name, PLACES[child.target]].filter(Boolean).join(' ')}</span></p>
        {child.losesData && <p class="error">Any data in it is lost.</p>}
        {child.anyway && <p class="hint">This happens without your change too.</p>}
        {(child.waitingFor ?? child.message) && <p class="hint">{child.waitingFor ? `Waits for ${child.waitingFor}` : child.message}</p>}
        {child.action === 'Update' && child.fields && <Changes fields={child.fields} />}
      </div>
    </li>
  )
}

function Changes({ fields }: { fields: FieldChange[] }) {
  const show = (value?: Json) => (value === undefined ? 'not set' : JSON.stringify(value))
  return <>{fields.map((field) => <p key={field.path} class="difference">{`${field.path}: ${show(field.old)} → ${show(field.new)}`}</p>)}</>
}

function Manifest({ text, pending }: { text: string; pending: boolean }) {
  const [copied, setCopied] = useState<{ text: string; result: string }>()
  const copy = async () => setCopied({ text, result: await navigator.clipboard.writeText(text).then(() => 'Copied', () => 'The browser forbids copying') })
  return (
    <section>
      <header class="actions">
        <h3>YAML</h3>
        <button type="button" class="link" disabled={pending} onClick={() => void copy()}>{copied?.text === text ? copied.result : 'Copy'}</button>
      </header>
      <Yaml text={text} />
    </section>
  )
}
