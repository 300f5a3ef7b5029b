import type * as v from 'valibot'

type Frozen<T> = T extends string | number | boolean ? T : { readonly [K in keyof T]: Frozen<T[K]> }

/** The type of the values that a schema accepts, read-only at every depth. */
export type TypeOf<Schema extends v.GenericSchema> = Frozen<v.InferOutput<Schema>>
