/** Searches the bundles for functions that the oldest supported Node.js lacks. The suite `nodes` names the two programs. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { newerFunctions } from '../../scripts/newerFunctions.mjs'
import { needs, program } from '../needs.ts'
import { options } from '../suite.ts'

test('no bundle uses a function that Node.js 18.19 lacks', needs(program(options.oldest, 'Node.js 18.19')), () => {
  const search = newerFunctions(options.oldest, options.newest)
  const planted = [
    'var fs = require("node:fs"); fs.openAsBlob(file)',
    'text.isWellFormed()',
    'names.difference(known)',
    'require("node:util").styleText',
    'crypto.randomUUID()',
  ]
  expect(
    planted.filter(code => search(`// src/sample.ts\n${code}`).length === 0),
    'the search overlooks these',
  ).toEqual([])
  const bundles = readdirSync('dist').filter(name => name.endsWith('.cjs'))
  expect(bundles).toContain('tandemd.cjs')
  // The search needs the comments and spaces that the build takes out of tandemd.
  const pathOf = name => (name === 'tandemd.cjs' ? `dist/spaced/${name}` : `dist/${name}`)
  const found = new Set(bundles.flatMap(name => search(readFileSync(pathOf(name), 'utf8'))))
  expect([...found], 'do without these, or see scripts/newerFunctions.mjs').toEqual([])
})
