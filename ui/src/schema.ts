import type { RJSFSchema } from '@rjsf/utils'
import type { Form, Schema } from './model'

/** The id of the field that takes any value as JSON. */
export const FREE_FORM = 'FreeForm'

/** The schema of the whole form. An edit cannot rename the instance. */
export function formSchema({ kind, schema, draft }: Form): RJSFSchema {
  const names = kind.namespaced ? ['name', 'namespace'] : ['name']
  const metadata: RJSFSchema = { type: 'object', required: names, properties: Object.fromEntries(names.map((name) => [name, { type: 'string' }])) }
  return { type: 'object', properties: { ...(!draft.base && { metadata }), ...(schema && { spec: shape(schema) }) } }
}

/**
 * Keeps only what decides how a field looks. The server validates and sets defaults, so the YAML has only what the user has chosen.
 * A default is shown as a placeholder, which $comment carries.
 */
function shape(schema: Schema): RJSFSchema {
  const { type, properties, additionalProperties, items, required = [] } = schema
  const texts = { description: describe(schema), $comment: schema.default === undefined || show(schema.default) === '{}' ? undefined : `Default: ${show(schema.default)}` }
  if (type === 'array' && items) return { ...texts, type, items: shape(items) }
  if (type === 'object' && typeof additionalProperties === 'object') return { ...texts, type, additionalProperties: shape(additionalProperties) }
  if (type === 'object' && !schema['x-kubernetes-embedded-resource'] && (properties ?? !(schema['x-kubernetes-preserve-unknown-fields'] ?? additionalProperties))) {
    const needed = required.filter((name) => properties?.[name]?.default === undefined)
    const fields = Object.entries(properties ?? {}).toSorted(([a], [b]) => Number(needed.includes(b)) - Number(needed.includes(a)))
    return { ...texts, type, required: needed, properties: Object.fromEntries(fields.map(([name, field]) => [name, shape(field)])) }
  }
  if (type && type !== 'object' && type !== 'array') return { ...texts, type, ...(schema.enum && { enum: schema.enum }) }
  return { ...texts, $id: FREE_FORM, $comment: texts.$comment ?? (schema['x-kubernetes-int-or-string'] ? 'Number or text' : 'JSON') }
}

function describe({ description, minimum, maximum, exclusiveMinimum, exclusiveMaximum }: Schema): string {
  const from = minimum !== undefined && `${exclusiveMinimum ? 'more than' : 'at least'} ${minimum}`
  const to = maximum !== undefined && `${exclusiveMaximum ? 'less than' : 'at most'} ${maximum}`
  const range = [from, to].filter(Boolean).join(', ')
  return [description, range && `(${range})`].filter(Boolean).join(' ')
}

export const show = (value: unknown) => (typeof value === 'string' && value ? value : JSON.stringify(value))
