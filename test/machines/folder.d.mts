export const labFolder: string
