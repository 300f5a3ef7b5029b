/** Makes the Debian systems that other tests reuse. The run of all suites has this early, so that no test in real time waits for the archive. */
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { debian13 } from '../changes/login/systems.ts'
import { needs } from '../needs.ts'
import { debianWith, forRecipes } from '../recipes/debian.ts'
import { readRecipe } from '../recipes/recipe.ts'

const systems = { login: debian13, PostgreSQL: () => debianWith(readRecipe('postgresql-drbd').packages) }

for (const [name, make] of Object.entries(systems))
  test(`the Debian for the tests of ${name} is made`, needs(...forRecipes), () => {
    expect(existsSync(`${make()}/usr/sbin/sshd`)).toBe(true)
  })
