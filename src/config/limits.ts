/** The limits of input files, far above what a cluster needs. docs/reference/limits.md lists them. */

/** Keeps Tandem from reading a huge file, such as a log, that has the name of a configuration file. */
export const mostFileBytes = 1_048_576
export const mostLineCharacters = 262_144
