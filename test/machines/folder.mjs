import { resolve } from 'node:path'

/** The folder of the programs that start virtual machines: this one, unless TANDEM_LAB names another. */
export const labFolder = resolve(process.env.TANDEM_LAB || import.meta.dirname)
