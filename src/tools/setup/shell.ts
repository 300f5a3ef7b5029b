/** The shell of the steps of `tandem setup`. */
import { shell } from '../../system/shellScripts.ts'

export { shell }

/** A short script that may use the functions of lib-trust.sh. */
export const withTrust = (text: string): string => `${shell('lib-trust')}${text}`
