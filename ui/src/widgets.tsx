// The inputs of the form.

import { getDecimalSeparator, type FieldProps, type WidgetProps } from '@rjsf/utils'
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
export function SelectWidget({ value, schema, onChange }: Pick<WidgetProps, 'value' | 'schema' | 'onChange'>) {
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

/** Keeps the text as it was typed, such as -0. on the way to -0.5, as long as that stands for the field's value. */
function useTyped({ formData, fieldPathId, onChange }: FieldProps, read: (text: string) => Json | undefined): [string | undefined, (text: string) => void] {
  const [typed, setTyped] = useState('')
  // An entry of a map has '' for no value.
  const isCurrent = JSON.stringify(read(typed) ?? null) === JSON.stringify(formData ?? null) || (formData === '' && read(typed) === undefined)
  const change = (next: string) => {
    setTyped(next)
    onChange(read(next), fieldPathId.path)
  }
  return [isCurrent ? typed : undefined, change]
}

/** Text that is no decimal number stays text, which the server rejects. */
function parseNumber(text: string): Json | undefined {
  const plain = text.trim().replace(getDecimalSeparator(), '.')
  if (!plain) return undefined
  return /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(plain) && Number.isFinite(Number(plain)) ? Number(plain) : text
}

/** The library's own field rewrites the text after each key. */
export function NumberField(props: FieldProps) {
  const { schema, fieldPathId, onChange } = props
  const value = props.formData as number | string | null | undefined
  const [typed, change] = useTyped(props, parseNumber)
  if (schema.enum) return <SelectWidget value={value} schema={schema} onChange={(choice) => onChange(choice, fieldPathId.path)} />
  return <Text text={typed ?? String(value ?? '')} placeholder={schema.$comment} onText={change} />
}

/** Takes a value without a schema. */
export function JsonField(props: FieldProps) {
  const { schema } = props
  const formData = props.formData as Json | undefined
  const [typed, change] = useTyped(props, parse)
  const text = typed ?? JSON.stringify(formData, undefined, 2) ?? ''
  const isNested = /^\s*[[{]/.test(text)
  const problem = isNested && typeof formData === 'string' ? 'This is not valid JSON.' : undefined
  return (
    <>
      <Text text={text} placeholder={schema.$comment} problem={problem} multiline={isNested} onText={change} />
      {problem && <p class="error">{problem}</p>}
    </>
  )
}
