import { render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Result } from './ask'
import { Blueprint, Blueprints } from './blueprints'
import { Catalog } from './catalog'
import { Icon } from './icons'
import { GraphPage, Instance } from './instance'
import { Instances } from './instances'
import { LOST } from './live'
import type { Graph, Problem } from './model'
import { Operation, Operations } from './operations'
import { Notice } from './parts'
import { ProblemAlert } from './problem'
import { instanceQuery, useRoute, type Route } from './route'
import { Run } from './runs'
import { setReasons, type Reason } from './text'
import './style.css'

/** Ages grow without news from the server. */
const TICK = 10_000

function useTick() {
  const [, tick] = useState(0)
  useEffect(() => {
    const timer = setInterval(() => tick((old) => old + 1), TICK)
    return () => clearInterval(timer)
  }, [])
}

/** The form's library is larger than the rest of the page, and exported pages do without it. */
function LazyForm({ query, writes }: { query: string; writes: boolean }) {
  const [{ value: loaded, problem }, setModule] = useState<Result<typeof import('./form')>>({})
  useEffect(() => {
    if (writes) import('./form').then((value) => setModule({ value }), () => setModule({ problem: LOST }))
  }, [writes])
  if (!writes) return <main><Notice>To order and edit here, start <code>krop ui --allow-writes</code>.</Notice></main>
  return loaded ? <loaded.FormPage key={query} query={query} /> : <main><Notice>{problem}</Notice></main>
}

function Page({ route, provider, writes }: { route: Route; provider: boolean; writes: boolean }) {
  switch (route.page) {
    case 'catalog':
      return <Catalog writes={writes} />
    case 'order':
      return <LazyForm query={new URLSearchParams({ group: route.group, resource: route.resource }).toString()} writes={writes} />
    case 'edit':
      return <LazyForm query={instanceQuery(route.instance)} writes={writes} />
    case 'instance':
      return <Instance key={instanceQuery(route.instance)} address={route.instance} writes={writes} />
    case 'blueprints':
      return <Blueprints />
    case 'blueprint':
      return <Blueprint key={route.name} name={route.name} />
    case 'operations':
      return <Operations />
    case 'operation':
      return <Operation key={route.name} name={route.name} />
    case 'run':
      return <Run key={route.name} name={route.name} />
    default:
      return <Instances provider={provider} />
  }
}

function App({ workspace = '', blueprints = false, operations = false, catalog = false, writes = false }: Inside) {
  useTick()
  const route = useRoute(catalog ? '#/catalog' : blueprints ? '#/blueprints' : '#/instances')
  const current = (...pages: Route['page'][]) => (pages.includes(route.page) ? 'page' : undefined)
  useEffect(() => {
    document.title = `${'instance' in route ? route.instance.name : 'name' in route ? route.name : workspace} · krop`
  })
  return (
    <>
      <nav>
        <b class="mark">krop</b>
        <span class="muted workspace" title="The workspace of your kubeconfig">{workspace}</span>
        <a href="#/instances" aria-current={current('instances', 'instance', 'edit')}>Instances</a>
        <a href="#/catalog" aria-current={current('catalog', 'order')}>Catalogue</a>
        {blueprints && <a href="#/blueprints" aria-current={current('blueprints', 'blueprint')}>Blueprints</a>}
        {operations && <a href="#/operations" aria-current={current('operations', 'operation', 'run')}>Operations</a>}
        <Theme />
      </nav>
      <Page route={route} provider={blueprints} writes={writes} />
    </>
  )
}

/** Which pages there are depends on the workspace, so the whole page is loaded again. */
function Unavailable({ workspace, problem }: { workspace?: string; problem: Problem }) {
  useEffect(() => {
    const timer = setTimeout(() => location.reload(), TICK)
    return () => clearTimeout(timer)
  }, [])
  return (
    <>
      <nav><b class="mark">krop</b><span class="muted workspace">{workspace}</span></nav>
      <main class="blank"><ProblemAlert problem={problem} /><Notice>This page tries again by itself.</Notice></main>
    </>
  )
}

function Exported({ graph }: { graph: Graph }) {
  return (
    <>
      <nav><b class="mark">krop</b><Theme /></nav>
      <GraphPage graph={graph} />
    </>
  )
}

/** Dark or light is as the system has it, until somebody presses the button. */
function Theme() {
  const [dark, setDark] = useState(matchMedia('(prefers-color-scheme: dark)').matches)
  const change = () => {
    // The bundle follows only a color-scheme that the style sheet sets.
    document.documentElement.dataset.theme = dark ? 'light' : 'dark'
    setDark(!dark)
  }
  return (
    <button type="button" class="switch" aria-label={dark ? 'Light colours' : 'Dark colours'} title={dark ? 'Light colours' : 'Dark colours'} onClick={change}>
      <Icon name="theme" />
    </button>
  )
}

/** What Go has put into the page: the graph that krop tree has written, or where krop ui looks. */
interface Inside {
  graph?: Graph
  workspace?: string
  blueprints?: boolean
  operations?: boolean
  catalog?: boolean
  writes?: boolean
  problem?: Problem
  reasons?: Record<string, Reason>
}

const inside: Inside = JSON.parse(document.getElementById('inside')!.textContent!)
setReasons(inside.reasons)
const root = document.getElementById('app')!
if (inside.problem) render(<Unavailable workspace={inside.workspace} problem={inside.problem} />, root)
else render(inside.graph ? <Exported graph={inside.graph} /> : <App {...inside} />, root)
