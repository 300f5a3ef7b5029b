/** Builds a JSON Schema that the compiler compares with a type: a missing, surplus or wrongly optional field is an error. */

export interface Schema<T> {
  readonly json: object
  /** Never set. It makes `Schema<A>` and `Schema<B>` incompatible unless A and B are the same. */
  readonly type?: (value: T) => T
}

interface Optional<T> {
  readonly optional: Schema<T>
}

type Fields<T> = {
  readonly [K in keyof Required<T>]: undefined extends T[K] ? Optional<Exclude<T[K], undefined>> : Schema<T[K]>
}

const described = <T>(json: object, description: string | undefined): Schema<T> => ({
  json: description === undefined ? json : { description, ...json },
})

export const text = (about?: string): Schema<string> => described({ type: 'string' }, about)
export const time = (about?: string): Schema<string> => described({ type: 'string', format: 'date-time' }, about)
export const number = (about?: string): Schema<number> => described({ type: 'number' }, about)
export const flag = (about?: string): Schema<boolean> => described({ type: 'boolean' }, about)
export const optional = <T>(schema: Schema<T>): Optional<T> => ({ optional: schema })

/** The result type is taken only from `values`, so that a missing value is an error. */
export const oneOf = <const V extends readonly (string | boolean)[]>(values: V, about?: string): Schema<V[number]> =>
  described({ enum: values }, about)

/** @typeParam L the type of the list, which may be readonly or not. */
export const list = <L extends readonly unknown[]>(item: Schema<L[number]>, about?: string): Schema<L> =>
  described({ type: 'array', items: item.json }, about)

export const record = <T>(value: Schema<T>, about?: string): Schema<Readonly<Record<string, T>>> =>
  described({ type: 'object', additionalProperties: value.json }, about)

export function object<T>(fields: NoInfer<Fields<T>>, about?: string): Schema<T> {
  const entries = Object.entries<Schema<unknown> | Optional<unknown>>(fields as Record<string, Schema<unknown>>)
  const properties = Object.fromEntries(entries.map(([name, one]) => [name, ('json' in one ? one : one.optional).json]))
  const required = entries.flatMap(([name, one]) => ('json' in one ? name : []))
  return described({ type: 'object', required, properties }, about)
}
