import { useEffect, useState } from 'preact/hooks'
import type { Instance } from './model'

/** The part of the page's address that it may change: #/instance/v1alpha1/example.org/projects/default/shop */
export type Route =
  | { page: 'instances' }
  | { page: 'instance' | 'edit'; instance: InstanceAddress }
  | { page: 'catalog' }
  | { page: 'order'; group: string; resource: string }
  | { page: 'blueprints' }
  | { page: 'operations' }
  | { page: 'blueprint' | 'operation' | 'run'; name: string }

export interface InstanceAddress {
  group: string
  version: string
  resource: string
  namespace: string
  name: string
}

/** Instances of the whole workspace are in no namespace. */
const NO_NAMESPACE = '-'

/** A stray % stays as it is. */
function decode(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

export function parse(hash: string): Route {
  const [page, ...rest] = hash.replace(/^#\/?/, '').split('/').map(decode)
  if ((page === 'instance' || page === 'edit') && rest.length === 5) {
    const [group, version, resource, namespace, name] = rest as [string, string, string, string, string]
    return { page, instance: { group, version, resource, namespace: namespace === NO_NAMESPACE ? '' : namespace, name } }
  }
  if ((page === 'blueprint' || page === 'operation' || page === 'run') && rest[0]) return { page, name: rest[0] }
  if (page === 'order' && rest[0] && rest[1]) return { page, group: rest[0], resource: rest[1] }
  return { page: page === 'catalog' || page === 'blueprints' || page === 'operations' ? page : 'instances' }
}

export function instanceLink({ apiVersion, resource, namespace = '', name }: Instance): string {
  const [group = '', version = ''] = apiVersion.split('/')
  return addressLink('instance', { group, version, resource, namespace, name })
}

export function addressLink(page: 'instance' | 'edit', { group, version, resource, namespace, name }: InstanceAddress): string {
  return '#/' + [page, group, version, resource, namespace || NO_NAMESPACE, name].map((part) => encodeURIComponent(part ?? '')).join('/')
}

export const orderLink = (kind: { group: string; resource: string }) => `#/order/${encodeURIComponent(kind.group)}/${encodeURIComponent(kind.resource)}`
export const blueprintLink = (name: string) => `#/blueprint/${encodeURIComponent(name)}`
export const operationLink = (name: string) => `#/operation/${encodeURIComponent(name)}`
export const runLink = (name: string) => `#/run/${encodeURIComponent(name)}`

/** The query that tells the server which instance is meant. */
export const instanceQuery = (address: InstanceAddress) => new URLSearchParams({ ...address }).toString()

let hasUnsaved = false

/** While the page has unsaved changes, the user is asked before leaving it. */
export function setUnsaved(unsaved: boolean) {
  hasUnsaved = unsaved
}

export function useRoute(home: string): Route {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    // A browser tells of Back only afterwards, so staying takes a new entry in its history.
    const update = (event: HashChangeEvent) => {
      if (hasUnsaved && !confirm('Discard your changes?')) history.pushState(null, '', event.oldURL)
      else setHash(location.hash)
    }
    const unload = (event: BeforeUnloadEvent) => {
      if (hasUnsaved) event.preventDefault()
    }
    addEventListener('hashchange', update)
    addEventListener('beforeunload', unload)
    return () => {
      removeEventListener('hashchange', update)
      removeEventListener('beforeunload', unload)
    }
  }, [])
  return parse(hash || home)
}
