// The fields of the form. react-jsonschema-form builds them from the schema, and this file gives them the page's look.

import Library from '@rjsf/core/lib/components/Form.js' // the package's index needs a validator that evaluates code
import { ADDITIONAL_PROPERTY_FLAG, englishStringTranslator, TranslatableString } from '@rjsf/utils'
import type { ArrayFieldItemTemplateProps, ArrayFieldTemplateProps, FieldPathId, FieldTemplateProps, ObjectFieldTemplateProps, ValidatorType } from '@rjsf/utils'
import { createContext, Fragment } from 'preact'
import { useContext, useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { Icon } from './icons'
import type { Draft, FieldError, Form } from './model'
import { formSchema, FREE_FORM } from './schema'
import { errorText } from './text'
import { InputAttributes, JsonField, NumberField, SelectWidget, TextWidget } from './widgets'

/** The server's dry run validates. It knows the rules in CEL and the children too. */
const validator: ValidatorType = { validateFormData: () => ({ errors: [], errorSchema: {} }), isValid: () => true, rawValidation: () => ({}) }

const Errors = createContext<FieldError[]>([])

/** The library keeps the values, including those that have no field. */
export function Fields({ form, errors, onChange }: { form: Form; errors: FieldError[]; onChange: (draft: Draft) => void }) {
  const fields = useMemo(
    () => (
      <Library
        tagName="div"
        schema={formSchema(form)}
        uiSchema={{ 'ui:submitButtonOptions': { norender: true } }}
        initialFormData={form.draft}
        validator={validator}
        templates={{ FieldTemplate, ObjectFieldTemplate, ArrayFieldTemplate, ArrayFieldItemTemplate }}
        widgets={{ TextWidget, SelectWidget, CheckboxWidget: SelectWidget }}
        fields={{ [FREE_FORM]: JsonField, NumberField }}
        translateString={(text, values) => (text === TranslatableString.NewStringDefault ? '' : englishStringTranslator(text, values))}
        experimental_defaultFormStateBehavior={{ emptyObjectFields: 'skipDefaults', arrayMinItems: { populate: 'never' }, constAsDefaults: 'never', requiredBooleanDefault: 'skip' }}
        onChange={(event) => onChange(event.formData as Draft)}
      />
    ),
    [form, onChange],
  )
  return <Errors.Provider value={errors}>{fields}</Errors.Provider>
}

/** The name of a field, or of an element as the server's errors have it: ports[0]. */
function nameOf({ path }: FieldPathId): string {
  return path.reduce<string>((name, part) => (typeof part === 'number' ? `${name}[${part}]` : part), '')
}

function FieldTemplate(props: FieldTemplateProps) {
  const { fieldPathId, schema, rawDescription, children, onChange } = props
  const { path } = fieldPathId
  const id = useId()
  const [resets, setResets] = useState(0) // the library would remember the keys of a map that was unset
  const name = nameOf(fieldPathId)
  const isEntry = ADDITIONAL_PROPERTY_FLAG in schema
  const isProperty = !isEntry && typeof path.at(-1) === 'string'
  const required = isProperty && props.required
  const errors = useContext(Errors).filter(({ field }) => field?.replace(/\[(.*?)\]/g, '.$1') === path.join('.'))
  const isGroup = schema.$id !== FREE_FORM && (schema.type === 'object' || schema.type === 'array')
  const title = <>{name}{required && <span class="hint" aria-hidden="true"> required</span>}</>
  const notes = (
    <div id={`${id}-notes`} class="notes">
      {errors.map((error, i) => <p key={i} class="error">{errorText(error)}</p>)}
      {rawDescription && <p class="hint">{rawDescription}</p>}
    </div>
  )
  if (isGroup && path.length < 2) return <div class={`stacked ${name}`}>{notes}{children}</div>
  const field = isGroup ? (
    <fieldset class="stacked" aria-describedby={`${id}-notes`}>
      <legend>{title}{isProperty && !required && <span class="hint"> optional</span>}</legend>
      {notes}
      {props.formData === undefined && schema.$comment && <p class="hint">{schema.$comment}</p>}
      <Fragment key={resets}>{children}</Fragment>
      {isProperty && props.formData !== undefined && <button type="button" class="link unset" aria-label={`Unset ${name}`} onClick={() => { onChange(undefined, path); setResets(resets + 1) }}>Unset</button>}
    </fieldset>
  ) : (
    <div class="field">
      <label for={id} class={isProperty ? undefined : 'unseen'}>{title}</label>
      <InputAttributes.Provider value={{ id, 'aria-invalid': errors.length > 0, 'aria-required': required, 'aria-describedby': `${id}-notes` }}>{children}</InputAttributes.Provider>
      {notes}
    </div>
  )
  if (!isEntry) return field
  return <div class="entry"><Key name={name} onRename={props.onKeyRename} />{field}<Remove name={name} onClick={props.onRemoveProperty} /></div>
}

/** The keys that a map has now, and those that it had when the form was opened. */
const Keys = createContext<{ all: string[]; stored: string[] }>({ all: [], stored: [] })

/** What the library calls an entry that was just added. */
const NEW_KEY = /^newKey(-\d+)?$/

/** The key of a map's entry. It changes once the user has finished typing, since a part of it could be another key. */
function Key({ name, onRename }: { name: string; onRename: (name: string) => void }) {
  const input = useRef<HTMLInputElement>(null)
  const id = useId()
  const { all, stored } = useContext(Keys)
  const given = NEW_KEY.test(name) && !stored.includes(name) ? '' : name
  const [text, setText] = useState(given)
  useLayoutEffect(() => setText(given), [name])
  const problemOf = (key: string) => (key === name ? '' : !key ? 'Enter a key.' : all.includes(key) ? 'Another entry has this key.' : '')
  const problem = problemOf(text)
  const rename = () => {
    const key = input.current?.value ?? name
    if (key !== name && !problemOf(key)) onRename(key)
  }
  useLayoutEffect(() => {
    input.current!.setCustomValidity(problem)
    if (document.activeElement !== input.current) rename() // the other entry may have gone
  }, [problem])
  const press = (event: KeyboardEvent) => {
    if (event.key !== 'Enter') return
    event.preventDefault()
    rename()
  }
  return (
    <div class="field key">
      <input ref={input} class="input" aria-label="Key" aria-invalid={problem !== ''} aria-describedby={id} spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} onFocus={(event) => event.currentTarget.select()} onBlur={rename} onKeyPress={press} />
      {problem && <p id={id} class="error">{problem}</p>}
    </div>
  )
}

function ObjectFieldTemplate({ properties, schema, fieldPathId, onAddProperty }: ObjectFieldTemplateProps) {
  const all = properties.map((property) => property.name)
  const [stored] = useState(all)
  return (
    <Keys.Provider value={{ all, stored }}>
      {properties.map((property) => property.content)}
      {schema.additionalProperties && <Add to={fieldPathId} count={properties.length} onClick={onAddProperty} />}
    </Keys.Provider>
  )
}

function ArrayFieldTemplate({ items, fieldPathId, onAddClick }: ArrayFieldTemplateProps) {
  return <>{items}<Add to={fieldPathId} count={items.length} onClick={onAddClick} /></>
}

function ArrayFieldItemTemplate({ children, buttonsProps }: ArrayFieldItemTemplateProps) {
  return <div class="entry">{children}<Remove name={nameOf(buttonsProps.fieldPathId)} onClick={buttonsProps.onRemoveItem} /></div>
}

/** Passes the focus on to the new entry. */
function Add({ to, count, onClick }: { to: FieldPathId; count: number; onClick: () => void }) {
  const button = useRef<HTMLButtonElement>(null)
  useLayoutEffect(() => {
    if (document.activeElement === button.current) button.current?.previousElementSibling?.querySelector<HTMLElement>('.input')?.focus()
  }, [count])
  return <button ref={button} type="button" class="button add" aria-label={`Add to ${nameOf(to)}`} onClick={onClick}><Icon name="plus" />Add</button>
}

function Remove({ name, onClick }: { name: string; onClick: () => void }) {
  return <button type="button" class="remove" aria-label={`Remove ${name}`} title="Remove" onClick={onClick}><Icon name="close" /></button>
}
