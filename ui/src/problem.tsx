// What the page says in place of data, or beside data that is old.

import { useEffect, useState } from 'preact/hooks'
import type { Problem } from './model'
import { Notice } from './parts'
import { age } from './text'

/** While the class stale is on the page, the style sheet shows nothing in green. */
export function ProblemAlert({ problem }: { problem?: Problem }) {
  if (!problem) return null
  const { message, detail, since } = problem
  return (
    <div class={`alert problem unhealthy${since ? ' stale' : ''}`}>
      {/* The age is outside, or a screen reader would repeat the alert whenever that grows. */}
      <span role="alert">{since && <strong>{`Not updated since ${new Date(since).toLocaleTimeString()}. `}</strong>}{message}</span>
      {since && ` What you see is ${age(since)} old.`}
      {detail && <span class="advice">{detail}</span>}
    </div>
  )
}

/** As long as the server waits before it says that there is no answer. */
const PATIENCE = 5_000

/** Says whether something has been pending for a long time. */
export function useLate(pending: boolean): boolean {
  const [late, setLate] = useState(false)
  useEffect(() => {
    setLate(false)
    if (!pending) return
    const timer = setTimeout(() => setLate(true), PATIENCE)
    return () => clearTimeout(timer)
  }, [pending])
  return pending && late
}

export function Reading({ what }: { what: string }) {
  return <Notice>{`Reading ${what} …`}{useLate(true) && ' The server has not answered yet.'}</Notice>
}

/** A page that has no value. */
export function Blank({ what, problem }: { what: string; problem?: Problem }) {
  return <main class="blank">{problem ? <ProblemAlert problem={problem} /> : <Reading what={what} />}</main>
}
