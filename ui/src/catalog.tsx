import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { useAnswer } from './ask'
import { BindDialog } from './bind'
import { matches, useKept } from './filter'
import type { Catalog as Content, Kind, Offering } from './model'
import { Alert, Badge, Filter, Notice } from './parts'
import { Reading } from './problem'
import { orderLink } from './route'

/** The workspaces that the user has typed stay until the tab is closed. */
function useTypedWorkspaces(): [string[], (workspaces: string[]) => void] {
  const [typed, setTyped] = useState(() => JSON.parse(sessionStorage.getItem('workspaces') ?? '[]') as string[])
  const store = (workspaces: string[]) => {
    sessionStorage.setItem('workspaces', JSON.stringify(workspaces))
    setTyped(workspaces)
  }
  return [typed, store]
}

type Listed = Kind | Offering

export function Catalog({ writes }: { writes: boolean }) {
  const [typed, setTyped] = useTypedWorkspaces()
  const { value, problem, pending, again } = useAnswer<Content>(`catalog?${new URLSearchParams(typed.map((each) => ['workspace', each]))}`)
  const [filter, setFilter] = useKept('filter')
  const [binding, setBinding] = useState<Offering>()
  const { providers = [], kinds = [], problems = [] } = value ?? {}
  const offered = providers.flatMap((provider) => provider.offerings ?? [])
  const unlisted = kinds.filter((kind) => !offered.some((each) => each.bound && each.group === kind.group && each.resource === kind.resource))
  const without = (workspace: string) => typed.filter((each) => each !== workspace)
  const tiles = (all: Listed[]) => {
    const shown = all.filter((each) => matches(filter, each.kind, each.group, each.description))
    if (!shown.length) return <Notice>{all.length ? `Nothing here matches "${filter}".` : 'This workspace offers nothing.'}</Notice>
    return <ul class="tiles">{shown.map((each) => <Tile key={orderLink(each)} listed={each} writes={writes} onBind={setBinding} />)}</ul>
  }
  return (
    <main aria-busy={pending}>
      <header class="bar">
        <h1>Catalogue</h1>
        <AddWorkspace onAdd={(workspace) => { setTyped([workspace, ...without(workspace)]); again() }} />
        <Filter value={filter} onChange={setFilter} />
      </header>
      {!writes && <Notice>To bind and order here, start <code>krop ui --allow-writes</code>.</Notice>}
      {[problem, ...problems].map((text) => text && <Alert key={text}>{text}</Alert>)}
      {!value && pending && <Reading what="the catalogue" />}
      {value && !providers.length && <Notice>To see what a provider offers, enter the path of its workspace.</Notice>}
      {providers.map(({ workspace, offerings = [], problem }) => (
        <Section key={workspace} title={workspace} onRemove={typed.includes(workspace) ? () => setTyped(without(workspace)) : undefined}>
          {problem ? <Alert>{problem}</Alert> : tiles(offerings)}
        </Section>
      ))}
      {unlisted.length > 0 && <Section title="Bound in this workspace">{tiles(unlisted)}</Section>}
      {binding && <BindDialog offering={binding} writes={writes} onClose={() => { setBinding(undefined); again() }} />}
    </main>
  )
}

function AddWorkspace({ onAdd }: { onAdd: (workspace: string) => void }) {
  const [text, setText] = useState('')
  const submit = (event: Event) => {
    event.preventDefault()
    if (text.trim()) onAdd(text.trim())
    setText('')
  }
  return (
    <form class="actions" onSubmit={submit}>
      <input class="input" size={32} aria-label="Provider's workspace" placeholder="Workspace, such as root:provider" spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />
      <button class="button">Show</button>
    </form>
  )
}

function Section({ title, onRemove, children }: { title: string; onRemove?: () => void; children: ComponentChildren }) {
  return (
    <section class="provider">
      <header class="actions">
        <h2>{title}</h2>
        {onRemove && <button type="button" class="link" aria-label={`Forget ${title}`} onClick={onRemove}>Forget</button>}
      </header>
      {children}
    </section>
  )
}

function Tile({ listed, writes, onBind }: { listed: Listed; writes: boolean; onBind: (offering: Offering) => void }) {
  const offering = 'claims' in listed ? listed : undefined
  const bound = offering?.bound ?? true
  const claimed = offering?.claims.filter((claim) => !claim.standard).map((claim) => (claim.own ? `its own ${claim.resource}` : claim.resource))
  const name = `${listed.kind} of ${listed.group}`
  const action = writes && !bound ? 'Bind' : 'Claims'
  return (
    <li class="tile">
      <header>
        <h3>{listed.kind}</h3>
        {bound && <Badge health="healthy" text="Bound" />}
      </header>
      <p class="hint">{listed.group}</p>
      <p class="description">{listed.description}</p>
      {claimed?.length ? <p class="hint">{`Claims ${claimed.join(', ')}`}</p> : null}
      {offering?.needs.length ? <p class="hint">{`Needs ${offering.needs.join(', ')}`}</p> : null}
      {offering?.defaultInstance && <p class="hint">{`Binding creates ${offering.defaultInstance}`}</p>}
      <div class="actions">
        {writes && bound && <a class="button primary" href={orderLink(listed)} aria-label={`Order ${name}`}>Order</a>}
        {offering && <button type="button" class="button" aria-label={`${action} ${name}`} onClick={() => onBind(offering)}>{action} …</button>}
      </div>
    </li>
  )
}
