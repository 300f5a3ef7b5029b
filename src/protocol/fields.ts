/** Short names for the valibot schemas of fields. `about` becomes the description in the published JSON Schema. */
import * as v from 'valibot'

type Frozen<T> = T extends string | number | boolean ? T : { readonly [K in keyof T]: Frozen<T[K]> }

/** The type of the values that a schema accepts, read-only at every depth. */
export type TypeOf<Schema extends v.GenericSchema> = Frozen<v.InferOutput<Schema>>

const described = <Value>(schema: v.GenericSchema<Value>, about: string | undefined): v.GenericSchema<Value> =>
  about === undefined ? schema : v.pipe(schema, v.description(about))

export const optional = v.exactOptional
export const text = (about?: string) => described(v.string(), about)
/** Only described as ISO 8601 and not checked, because a clock that is far off must not make a stored file unreadable. */
export const time = (about?: string) => described(v.pipe(v.string(), v.metadata({ format: 'date-time' })), about)
export const number = (about?: string) => described(v.number(), about)
export const flag = (about?: string) => described(v.boolean(), about)
export const onlyTrue = (about: string) => described(v.literal(true), about)
export const oneOf = <const Words extends readonly string[]>(words: Words, about?: string) =>
  described(v.picklist(words), about)
export const list = <Item extends v.GenericSchema>(item: Item, about?: string) => described(v.array(item), about)
export const record = <Value extends v.GenericSchema>(value: Value, about?: string) =>
  described(v.record(v.string(), value), about)
export const object = <Fields extends v.ObjectEntries>(fields: Fields, about?: string) =>
  described(v.object(fields), about)
