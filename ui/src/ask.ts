import { useEffect, useState } from 'preact/hooks'
import { LOST } from './live'

/** The answer to one request. */
export interface Result<T> {
  value?: T
  problem?: string
}

/** Sends one request to the server: a POST if it has a body. It never throws. */
export async function ask<T>(address: string, body?: string, signal?: AbortSignal): Promise<Result<T>> {
  try {
    const post = body === undefined ? {} : { method: 'POST', headers: { 'Content-Type': 'application/json' }, body }
    const response = await fetch(`api/${address}`, { ...post, signal })
    return response.ok ? { value: (await response.json()) as T } : { problem: (await response.text()).trim() }
  } catch {
    return { problem: LOST }
  }
}

export interface Answer<T> extends Result<T> {
  /** Value and problem are those of an earlier request. */
  pending: boolean
  again: () => void
}

/** Asks once the request has stayed the same for some milliseconds, and cancels the earlier one. */
export function useAnswer<T>(address: string, body?: string, delay = 0): Answer<T> {
  const [round, setRound] = useState(0)
  const [state, setState] = useState<Result<T> & { request?: string }>({})
  const request = [round, address, body].join(' ')
  useEffect(() => {
    const abort = new AbortController()
    const send = async () => {
      const answer = await ask<T>(address, body, abort.signal)
      if (!abort.signal.aborted) setState({ ...answer, request })
    }
    const timer = setTimeout(() => void send(), delay)
    return () => {
      clearTimeout(timer)
      abort.abort()
    }
  }, [request])
  return { value: state.value, problem: state.problem, pending: state.request !== request, again: () => setRound((old) => old + 1) }
}
