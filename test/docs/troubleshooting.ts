/** The page for the night needs three kinds of host, so three tests share its sections. */
import { openPage, type Page, type PageOptions, type TypeOn } from './page.ts'

export const path = 'docs/tasks/troubleshooting.md'

/** Each section with commands, and the file that plays it. */
export const players = {
  'Why did it move?': 'test/integration/troubleshooting.test.ts',
  'A group is blocked': 'test/integration/troubleshooting.test.ts',
  'Tandem waits for an order': 'test/integration/troubleshooting.test.ts',
  'A node is sick': 'test/integration/troubleshooting.test.ts',
  'Split brain of DRBD': 'test/lab/splitBrain.ts',
  'A database has diverged': 'test/mysql/nodes.ts',
}

/** Fails unless the scene plays all commands of the section. */
export async function playSection<T>(
  section: keyof typeof players,
  typeOn: TypeOn,
  scene: (page: Page) => Promise<T>,
  options: PageOptions = {},
): Promise<T> {
  const page = openPage(path, typeOn, { ...options, sections: [section] })
  const result = await scene(page)
  page.expectAllPlayed()
  return result
}
