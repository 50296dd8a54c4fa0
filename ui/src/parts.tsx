// Small parts that several pages use.

import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import { Icon } from './icons'
import { useKeys } from './keys'
import type { Condition, Health, Instance, Mark } from './model'
import { age, instanceHealth, instanceState } from './text'

export function Badge({ health, text }: { health: Health; text: string }) {
  return (
    <span class={`badge ${health}`}>
      <Icon name={health} />
      {text}
    </span>
  )
}

export function InstanceBadge({ instance }: { instance: Instance }) {
  return (
    <>
      <Badge health={instanceHealth(instance)} text={instanceState(instance)} />
      {instance.warnings?.map(({ text, message }) => <span key={text} class="tag" title={message}>{text}</span>)}
      {instance.paused && <span class="tag" title="krop leaves it as it is">Paused</span>}
      {instance.orphaned && <span class="tag" title="Its binding, namespace or provider is missing">Orphaned</span>}
      {instance.protected && <span class="tag" title="An annotation rejects its deletion">Protected</span>}
    </>
  )
}

export function Marks({ marks }: { marks: Mark[] }) {
  return <span class="marks">{marks.map(({ health, text, message }) => <span key={text} title={message}><Badge health={health} text={text} /></span>)}</span>
}

/** The messages of marks, in a page's header. */
export function Causes({ marks }: { marks: Mark[] }) {
  return <>{marks.map(({ health, text, message }) => message && <p key={text} class={`why alert ${health}`}>{`${text}: ${message}`}</p>)}</>
}

export function Filter({ value, onChange }: { value: string; onChange: (value: string) => void }) {
  const input = useRef<HTMLInputElement>(null)
  useKeys({ '/': () => input.current!.focus() })
  return (
    <input
      ref={input}
      class="filter"
      type="search"
      placeholder="Filter  ( / )"
      aria-label="Filter"
      value={value}
      onInput={(event) => onChange(event.currentTarget.value)}
      onKeyDown={(event) => event.key === 'Escape' && event.currentTarget.blur()}
    />
  )
}

export function Notice({ children }: { children: ComponentChildren }) {
  return <p class="notice" role="status">{children}</p>
}

export function Alert({ health = 'unhealthy', children }: { health?: Health; children: ComponentChildren }) {
  return <p class={`alert ${health}`} role="alert">{children}</p>
}

export function Conditions({ conditions }: { conditions: Condition[] }) {
  return (
    <ul class="conditions" aria-label="Conditions">
      {conditions.map((condition) => (
        <li key={condition.type}>
          <b>{condition.type}</b> <span class="status">{condition.status}</span>
          {condition.reason && <span class="muted"> {condition.reason}</span>}
          <time class="muted" title={condition.lastTransitionTime}>{age(condition.lastTransitionTime)}</time>
          {condition.message && <p>{condition.message}</p>}
        </li>
      ))}
    </ul>
  )
}

/** YAML with its keys set apart. */
/** A value that is nothing but an http or https address is a link. One with a password stays text. */
function Linked({ value }: { value: string }) {
  const [, before, address] = /^([\s-]*)(https?:\/\/[^\s/@\\]+(?:\/\S*)?)$/.exec(value) ?? []
  if (!address) return <>{value}</>
  return <>{before}<a href={address} target="_blank" rel="noopener noreferrer">{address}</a></>
}

export function Yaml({ text, links = false }: { text: string; links?: boolean }) {
  return (
    <pre class="yaml" tabIndex={0} aria-label="YAML">
      {text.trimEnd().split('\n').map((line, i) => {
        const [, indent = '', key = '', rest = line] = /^([\s-]*)([^\s:'"][^:'"]*:)(\s.*|)$/.exec(line) ?? []
        return <span key={i}>{indent}{key && <b>{key}</b>}{links ? <Linked value={rest} /> : rest}{'\n'}</span>
      })}
    </pre>
  )
}
