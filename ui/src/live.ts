import { useEffect, useState } from 'preact/hooks'

export interface Live<T> {
  value?: T
  /** Why there is no value, or no newer one. */
  problem?: string
}

export const LOST = 'No connection to krop ui. If it has ended, start it again and open the new address.'

/** Follows an address of the server, which sends the whole value again whenever it changes. */
export function useLive<T>(address: string | undefined): Live<T> {
  const [state, setState] = useState<Live<T> & { address?: string }>({})
  const awake = useAwake()
  useEffect(() => {
    if (!address || !awake) return
    const source = new EventSource(`api/${address}`)
    const update = (change: Live<T>) => setState((old) => ({ ...(old.address === address ? old : {}), address, ...change }))
    source.onmessage = (event) => update({ value: JSON.parse(event.data), problem: undefined })
    source.addEventListener('problem', (event) => update({ problem: JSON.parse((event as MessageEvent).data) }))
    source.onerror = () => update({ problem: LOST })
    return () => source.close()
  }, [address, awake])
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
