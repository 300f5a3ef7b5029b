/** What the Ansible role installs. test/recipes has the whole role on Debian. */
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'

const read = (path: string): string => readFileSync(path, 'utf8')
const roles = resolve('etc-examples/ansible/roles')
const ofRole = (path: string): string => read(join(roles, 'tandem', path))
const control = read('debian/control')

test('the role installs all that the packages recommend, as apt and dnf do for tandem setup', () => {
  const tools = [...ofRole('vars/main.yml').matchAll(/tools: \[(.*)\]/g)].map(([, list]) => list!.split(', '))
  expect(tools).toEqual([
    /^Recommends: (.*(?:\n .*)*)/m.exec(control)![1]!.split(/,\s*/),
    [...read('rpm/tandem.spec').matchAll(/^Recommends: +(\S+)/gm)].map(([, name]) => name),
  ])
})
