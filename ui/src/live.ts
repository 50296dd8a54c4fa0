import { useEffect, useState } from 'preact/hooks'
import type { Problem } from './model'

export interface Live<T> {
  value?: T
  /** Why there is no value, or no newer one. Beside a value that is old, it has since. */
  problem?: Problem
}

export const LOST = 'No connection to krop ui. If it has ended, start it again and open the new address.'
const HANGS = 'krop ui does not answer. Is it suspended in its terminal?'

/** The server sends something every 10 seconds, and takes up to 6 more to report a request that hangs. */
const MOST_SILENCE = 20_000

interface State<T> extends Live<T> {
  address?: string
  /** When the value was last known to be current. */
  confirmed?: string
}

function withProblem<T>(old: State<T>, problem: Problem): State<T> {
  if (problem.gone) return { address: old.address, problem }
  if (problem.partial || !old.value) return { ...old, problem: { ...problem, since: undefined } }
  return { ...old, problem: { ...problem, since: problem.since ?? old.problem?.since ?? old.confirmed } }
}

/** Follows an address of the server, which sends the whole value again whenever it changes. */
export function useLive<T>(address: string | undefined): Live<T> {
  const [state, setState] = useState<State<T>>({})
  const [round, setRound] = useState(0)
  const awake = useAwake()
  useEffect(() => {
    if (!address || !awake) return
    const source = new EventSource(`api/${address}`)
    const update = (change: (old: State<T>) => State<T>) => setState((old) => change(old.address === address ? old : { address }))
    const report = (problem: Problem) => update((old) => withProblem(old, problem))
    // Only a new stream sends the value again, and so ends the problem.
    const giveUp = () => {
      report({ message: HANGS })
      setRound(round + 1)
    }
    let silence = setTimeout(giveUp, MOST_SILENCE)
    const on = (type: string, handle: (data: string) => void) =>
      source.addEventListener(type, (event: MessageEvent<string>) => {
        clearTimeout(silence)
        silence = setTimeout(giveUp, MOST_SILENCE)
        handle(event.data)
      })
    const now = () => new Date().toISOString()
    on('message', (data) => update(() => ({ address, value: JSON.parse(data) as T, confirmed: now() })))
    on('unchanged', () => update((old) => (old.problem?.since ? old : { ...old, confirmed: now() })))
    on('problem', (data) => report(JSON.parse(data) as Problem))
    on('error', () => report({ message: LOST }))
    return () => {
      clearTimeout(silence)
      source.close()
    }
  }, [address, awake, round])
  return state.address === address ? state : {}
}

/** A page that nobody sees follows nothing: browsers allow six connections to a server, for all tabs together. */
function useAwake(): boolean {
  const [awake, setAwake] = useState(!document.hidden)
  useEffect(() => {
    const update = () => setAwake(!document.hidden)
    document.addEventListener('visibilitychange', update)
    return () => document.removeEventListener('visibilitychange', update)
  }, [])
  return awake
}
