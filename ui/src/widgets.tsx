// The inputs of the form.

import type { FieldProps, WidgetProps } from '@rjsf/utils'
import { createContext } from 'preact'
import { useContext, useState } from 'preact/hooks'
import type { Json } from './model'
import { show } from './schema'

/** What a field's frame tells its input. */
export const InputAttributes = createContext<{ id?: string; 'aria-invalid'?: boolean; 'aria-required'?: boolean; 'aria-describedby'?: string }>({})

const MOST_ROWS = 12

interface TextProps {
  text: string
  placeholder?: string
  /** Keeps the form from being sent. */
  problem?: string
  multiline?: boolean
  onText: (text: string) => void
}

/** An input element would drop the line breaks of a certificate or a script. While there are none, Enter sends the form. */
function Text({ text, placeholder, problem = '', multiline = text.includes('\n'), onText }: TextProps) {
  return (
    <textarea
      {...useContext(InputAttributes)}
      ref={(element) => element?.setCustomValidity(problem)}
      class="input"
      rows={Math.min(text.split('\n').length, MOST_ROWS)}
      spellcheck={false}
      placeholder={placeholder}
      value={text}
      onInput={(event) => onText(event.currentTarget.value)}
      onKeyPress={(event) => {
        if (event.key !== 'Enter' || event.shiftKey || multiline) return
        event.preventDefault()
        event.currentTarget.form?.requestSubmit()
      }}
    />
  )
}

export function TextWidget({ value, schema, onChange }: WidgetProps) {
  return <Text text={String(value ?? '')} placeholder={value === '' ? undefined : schema.$comment} onText={(text) => onChange(text || undefined)} />
}

/** It is for booleans too: a checkbox could not leave one unset. */
export function SelectWidget({ value, schema, onChange }: WidgetProps) {
  const choices = [...new Set<unknown>([undefined, ...(schema.enum ?? [true, false]), value])]
  return (
    <select {...useContext(InputAttributes)} class="input" value={choices.indexOf(value)} onChange={(event) => onChange(choices[event.currentTarget.selectedIndex])}>
      {choices.map((choice, i) => <option key={i} value={i}>{choice === undefined ? (schema.$comment ?? 'Not set') : show(choice)}</option>)}
    </select>
  )
}

/** Text that is no JSON is a string, such as 50%. */
function parse(text: string): Json | undefined {
  try {
    return JSON.parse(text) as Json
  } catch {
    return text || undefined
  }
}

/** Takes a value without a schema. It keeps the text as it was typed, such as 1.0 on the way to 1.05. */
export function JsonField({ formData, schema, fieldPathId, onChange }: FieldProps) {
  const [typed, setTyped] = useState('')
  const isCurrent = JSON.stringify(parse(typed) ?? null) === JSON.stringify(formData ?? null) || (formData === '' && !typed)
  const text = isCurrent ? typed : (JSON.stringify(formData, undefined, 2) ?? '')
  const isNested = /^\s*[[{]/.test(text)
  const problem = isNested && typeof formData === 'string' ? 'This is not valid JSON.' : undefined
  const change = (next: string) => {
    setTyped(next)
    onChange(parse(next), fieldPathId.path)
  }
  return (
    <>
      <Text text={text} placeholder={schema.$comment} problem={problem} multiline={isNested} onText={change} />
      {problem && <p class="error">{problem}</p>}
    </>
  )
}
