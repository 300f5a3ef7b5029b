export function run(file: string, args: readonly string[]): string
export function has(program: string): string
export function minimalDebian(suite: string): string
export function inTree(tree: string, command: string): string
export function diskFolder(): string
export function debianTree(name: string, suite: string, script: string): string
