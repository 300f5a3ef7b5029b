/** Who can write to a read-only server? The real server answers, and `status` must name exactly those. */
import assert from 'node:assert/strict'
import { wholeProblem } from '../../src/agents/base/agent.ts'
import { openDatabase } from '../../src/agents/mysql/sql/session.ts'
import { type Case, onPair, problemsOf } from './cases.ts'
import { ensureOk, swapRoles, untilEqual, untilInSync } from './course.ts'
import type { AgentNode } from './pair.ts'
import { isMysql } from './products.ts'
import { typeCures } from './settingSteps.ts'

const write = "INSERT INTO app.t VALUES (1, 'x')"

/** For each account: what it is granted, and what it sends to write. */
const accounts = (): Readonly<Record<string, readonly [grants: readonly string[], ...sent: string[]]>> => ({
  plain: [['GRANT ALL ON app.* TO ?'], write],
  everything: [['GRANT ALL ON *.* TO ?'], write],
  super_only: [['GRANT SUPER, INSERT ON *.* TO ?'], write],
  by_role: [
    [
      'CREATE ROLE outer_role',
      'CREATE ROLE inner_role',
      'GRANT ALL ON *.* TO inner_role',
      'GRANT inner_role TO outer_role',
      'GRANT outer_role TO ?',
    ],
    'SET ROLE outer_role',
    write,
  ],
  locked: [['GRANT ALL ON *.* TO ?', 'ALTER USER ? ACCOUNT LOCK'], write],
  by_procedure: [
    [`CREATE PROCEDURE app.by_procedure() ${write}`, 'GRANT ALL ON app.* TO ?'],
    'CALL app.by_procedure()',
  ],
  by_invoker: [
    [`CREATE PROCEDURE app.by_invoker() SQL SECURITY INVOKER ${write}`, 'GRANT ALL ON app.* TO ?'],
    'CALL app.by_invoker()',
  ],
  by_function: [
    [
      `CREATE FUNCTION app.by_function() RETURNS INT DETERMINISTIC BEGIN ${write}; RETURN 1; END`,
      'GRANT ALL ON app.* TO ?',
    ],
    'SELECT app.by_function()',
  ],
  by_view: [
    ['CREATE VIEW app.by_view AS SELECT * FROM app.t', 'GRANT ALL ON app.* TO ?'],
    "INSERT INTO app.by_view VALUES (1, 'x')",
  ],
  ...(!isMysql() && {
    admin_only: [['GRANT READ_ONLY ADMIN, INSERT ON *.* TO ?'], write],
    // As after an upgrade from MariaDB 10.6.
    old_super: [
      [
        'GRANT SUPER, INSERT ON *.* TO ?',
        "UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.version_id', 100612) WHERE User = 'old_super'",
        'FLUSH PRIVILEGES',
      ],
      write,
    ],
  }),
})

async function whoCanWrite({ server: { host, port } }: AgentNode): Promise<string[]> {
  const found: string[] = []
  for (const [user, [, ...sent]] of Object.entries(accounts()))
    try {
      const session = await openDatabase({ host, port, user, password: 'secret' }, 30_000)
      try {
        for (const statement of sent) await session.query(statement)
      } finally {
        session.close()
      }
      found.push(user)
    } catch (error) {
      assert.match((error as Error).message, /read-only|locked/)
    }
  return found
}

/** A new agent has not remembered an earlier answer. */
async function namedOn(node: AgentNode, accepted = ''): Promise<string[]> {
  node.reload({ accept_writers: accepted })
  const { problems } = await node.tend()
  const text =
    problems
      .map(wholeProblem)
      .find(({ code }) => code === 'WRITERS')
      ?.text.replace(/^besides root|\(as .*?\)/g, '') ?? ''
  return [...Object.keys(accounts()), 'root', 'tandem', 'mysql'].filter(name => RegExp(`\\b${name}\\b`).test(text))
}

export const writers: readonly Case[] = [
  {
    name: 'writers: status names exactly the accounts and procedures that can write to the former primary',
    run: onPair(async pair => {
      for (const [user, [grants]] of Object.entries(accounts()))
        await pair.primary.server.run(
          ...[`CREATE USER ? IDENTIFIED BY 'secret'`, ...grants].map(one => one.replace('?', `${user}@'%'`)),
        )
      await untilEqual(pair)
      ensureOk(await pair.primary.stop(), 'the stop')
      ensureOk(await pair.replica.start(), 'the start')
      swapRoles(pair)
      await untilInSync(pair)
      const named = [await namedOn(pair.primary), await namedOn(pair.replica)]
      const able = await whoCanWrite(pair.replica)
      console.log(`  can write: ${able.join(', ') || 'nobody'}`)
      assert.equal(able.includes('everything'), !isMysql())
      assert.deepEqual(named, [able, able])
      assert.deepEqual(
        await namedOn(pair.primary, 'everything@% app.by_procedure'),
        able.filter(name => !/everything|procedure/.test(name)),
      )
    }),
  },
  {
    name: 'writers: the commands of status end the warning, also if all accounts have the privilege',
    only: /mariadb/,
    run: onPair(async pair => {
      const { primary, replica } = pair
      await primary.server.run(
        "GRANT ALL ON *.* TO `o'dd`@'%' IDENTIFIED BY 'secret'",
        'GRANT READ_ONLY ADMIN ON *.* TO PUBLIC',
      )
      await untilEqual(pair)
      replica.reload({})
      assert.match(await problemsOf(replica), /PUBLIC.*o'dd@%/)
      await typeCures(pair)
      await untilEqual(pair)
      replica.reload({})
      assert.equal(await problemsOf(replica), '')
    }),
  },
]
