import { useState } from 'preact/hooks'

type Kept = Record<string, string | undefined> | null

/** A text that stays with the page's entry in the browser's history, so that Back and a reload find it. */
export function useKept(name: string): [string, (text: string) => void] {
  const [text, setText] = useState((history.state as Kept)?.[name] ?? '')
  const keep = (next: string) => {
    setText(next)
    history.replaceState({ ...(history.state as Kept), [name]: next }, '')
  }
  return [text, keep]
}

/** Says whether each word of a filter is in one of the texts. */
export function matches(filter: string, ...texts: (string | undefined)[]): boolean {
  const all = texts.join(' ').toLowerCase()
  return filter.toLowerCase().split(/\s+/).every((word) => all.includes(word))
}
