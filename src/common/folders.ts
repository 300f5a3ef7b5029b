/** Where Tandem keeps its files. */

/** The default folders of the manager and the command. */
export const usualFolders = { configDir: '/etc/ha.d', stateDir: '/var/lib/tandem', runDir: '/run/tandem' } as const

/** Exists while `tandem setup` is not finished. */
export const setupRecordPath: string = `${usualFolders.stateDir}/setup.json`

export type Folders = Readonly<Record<keyof typeof usualFolders, string>>
