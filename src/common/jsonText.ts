/** JSON as the commands print it, and as files keep it. */

export const jsonText = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`
