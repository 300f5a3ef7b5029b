/** The exit codes that Nagios expects from a plugin. Other `tandem` commands use these numbers with other meanings. */
export const pluginCodes = { OK: 0, WARNING: 1, CRITICAL: 2, UNKNOWN: 3 } as const

/** The exit code for a command that could not run. Normally this is `code`; with `--plugin` it is Nagios's code for UNKNOWN. */
export const failureCode = (args: readonly string[], code: number): number =>
  args.includes('--plugin') ? pluginCodes.UNKNOWN : code
