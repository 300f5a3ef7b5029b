/** Lets a test follow the README of a recipe. `test/hosts/ownSystem.ts` gives a host the paths and addresses that recipes name. */
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

export const recipeFolder = (name: string): string =>
  fileURLToPath(new URL(`../../etc-examples/${name}`, import.meta.url))

/** The commands that the README shows as an indented block in the step with this number. */
export function commandsOfStep(recipe: string, step: number): string {
  const readme = readFileSync(`${recipeFolder(recipe)}/README.md`, 'utf8')
  const text = readme.split(/^(?=\d+\. |#)/m).find(part => part.startsWith(`${step}. `)) ?? ''
  const lines = text.split('\n').filter(line => line.startsWith(' '.repeat(8)))
  if (lines.length === 0) throw new Error(`step ${step} of ${recipe}/README.md has no commands`)
  return lines.map(line => line.trim()).join('\n')
}
