/** What a witness gets from the commands, what they take from it, and the way to a key of its own and back. A client asks meanwhile. */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { exampleKey } from '../../src/config/authKeys.ts'
import { put, shell } from '../hosts/ownSystem.ts'
import { calls, key, outlast, powerLoss, runs, untilStatus } from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { history, latestRelease } from '../released/releases.ts'
import { forCluster, openCluster, pair, type RunningCluster } from './runningCluster.ts'

let cluster: RunningCluster
const node = (name: string) => cluster.testbed.node(name)
const on = (name: string, script: string, ...args: string[]) => shell(node(name), script, ...args)
const all = ['alpha', 'beta', 'gamma']
const withWitness = `${pair}ucast eth0 10.77.0.3\nwitness gamma\n`

async function type(name: string, command: string, code = 0): Promise<string> {
  const typed = await cluster.type(name, command)
  expect(typed.code, typed.output).toBe(code)
  return typed.output
}

const keyOfNodes = (): string => /sha256 (\w+)/.exec(cluster.read('alpha', 'authkeys'))![1]!

/** The files of the witness that have one of these texts, also inside a stored change. */
function filesWith(text: string): Promise<string> {
  const script = `cd ${node('gamma').host.dir}; grep -rlF -e "$1" ha.d state run tandemd.log || :
    grep -rhoE '"base64":"[^"]*' state | cut -d'"' -f4 | while read -r one; do echo "$one" | base64 -d | grep -F -e "$1" || :; done`
  return on('gamma', script, text).then(found => found.trim())
}

async function expectUndisturbed(): Promise<void> {
  await cluster.untilWell(...all)
  await outlast(all.map(node), 1_500)
  await cluster.untilServed()
  expect([cluster.lostProbes(), calls(node('alpha')), calls(node('beta'))]).toEqual([0, ['start web'], []])
}

async function expectVote(): Promise<void> {
  await untilStatus(node('beta'), 'the promise', ({ groups }) => groups[0]!.takeover?.promised === true)
  await powerLoss(cluster.testbed, node('alpha'))
  await untilStatus(node('beta'), 'the take-over', runs('web', 'beta'), 60_000)
}

async function rebootWith(name: string, release: 'earlier' | 'present'): Promise<void> {
  await on(name, 'systemctl stop tandemd')
  await powerLoss(cluster.testbed, node(name))
  cluster.install(name, release)
  await cluster.boot(name)
}

/** A power switch that is always on. */
const fenceProgram = '#!/bin/sh\ncase $1 in -o) exit 1 ;; esac\ncat >/dev/null\n'

/** Writes a marked secret into each place that a push can take along. */
async function writeSecrets(...names: string[]): Promise<void> {
  const lines = ['alpha', 'beta'].map(name => `fence ${name} /etc/ha.d/resource.d/switch plug=${name} password=MARK1`)
  for (const name of names) {
    await put(node(name), '/etc/ha.d/resource.d/switch', `${fenceProgram}# MARK2\n`, '755')
    await put(node(name), '/etc/ha.d/agents.ini', '# password = MARK3\n', '600')
    await put(node(name), '/etc/ha.d/db.key', 'MARK4\n', '600')
    cluster.edit(name, 'haresources', text => `${text}# MARK5\n`)
    cluster.edit(name, 'ha.cf', text => `${text}${lines.join('\n')}\nalert program /bin/true MARK6\n# password=MARK7\n`)
  }
}

const escapes = '\u001b[31mRED\u001b]0;title\u0007\ntype: FORGED'

/** `edit` is JavaScript that changes `answer` to the request `verb`, or all of `outcome`. */
async function answerWith(edit: string): Promise<void> {
  const script = `
    const [verb, escapes] = [process.argv.at(-1), ${JSON.stringify(escapes)}]
    const file = text => ({ base64: btoa(text), mode: 0o755 })
    const words = ['${cluster.testbed.dist}/tandem.cjs', ...process.argv.slice(2)]
    const input = process.argv[2] === 'change-step' ? require('fs').readFileSync(0, 'utf8') : ''
    require('fs').appendFileSync('/root/got', verb + ' ' + input + '\\n')
    const printed = require('child_process').spawnSync(process.execPath, words, { input, stdio: ['pipe', 'pipe', 2] }).stdout
    if (process.argv[2] !== 'change-step') console.log(escapes)
    else {
      let outcome = JSON.parse(printed)
      const { answer } = outcome
      ${edit}
      console.log(JSON.stringify(outcome))
    }`
  await put(node('gamma'), '/root/false.cjs', script)
  await put(node('gamma'), '/usr/sbin/tandem', '#!/bin/sh\nexec /run/own/node /root/false.cjs "$@"\n', '755')
}

describe('a witness', { ...needs(...forCluster, history(latestRelease)), timeout: 240_000 }, () => {
  beforeAll(async () => {
    cluster = await openCluster()
  })
  afterAll(() => cluster.close())

  test('that is new gets no secret and a key of its own, whatever files are named', async () => {
    await cluster.reset(pair)
    await writeSecrets('alpha')
    const named = 'agents.ini db.key haresources resource.d/switch'
    await type('alpha', `tandem push --yes ${named}`)
    expect(await type('alpha', `tandem node add gamma --witness --yes ${named}`)).not.toContain('keeps one key')
    cluster.edit('alpha', 'ha.cf', text => text.replace('deadtime 4s', 'deadtime 5s'))
    await type('alpha', `tandem push --yes ${named}`)
    await cluster.untilWell(...all)
    await cluster.exchange('gamma')
    await untilStatus(node('alpha'), 'the death of gamma', ({ nodes }) => nodes[2]!.state === 'dead')
    await untilStatus(node('beta'), 'the death of gamma', ({ nodes }) => nodes[2]!.state === 'dead')
    await type('alpha', `tandem node replace gamma --yes ${named}`)
    await expectUndisturbed()
    expect([await filesWith('MARK'), await filesWith(keyOfNodes())]).toEqual(['', ''])
    expect(await filesWith('deadtime 5s')).toContain('ha.d/ha.cf')
    for (const command of ['push', 'key rotate', 'node remove beta'])
      expect(await type('gamma', `tandem ${command} --yes`, 4)).toContain('type the command on alpha or beta')

    await rebootWith('gamma', 'earlier')
    await type('alpha', 'tandem push --yes')
    await rebootWith('beta', 'earlier')
    await expectUndisturbed()
    expect(await filesWith('MARK')).toBe('')
  })

  test('that has secrets of the nodes is named by a push, until they are gone', async () => {
    await cluster.reset(withWitness)
    await on('gamma', 'rm /etc/ha.d/haresources /etc/ha.d/resource.d/*; tandem reload')
    await writeSecrets('alpha')
    await type('alpha', 'tandem push --yes agents.ini db.key')
    for (const name of ['ha.cf', 'agents.ini', 'db.key'])
      await put(node('gamma'), `/etc/ha.d/${name}`, cluster.read('alpha', name), '600')
    const said = await type('beta', 'tandem push --yes')
    expect(said).toContain(
      'the witness gamma has what only the nodes need: agents.ini, db.key and the "fence" lines, "alert" lines and comments of ha.cf. Change the passwords',
    )
    await on('gamma', /type on gamma: (.*)/.exec(said)![1]!)
    expect(await type('beta', 'tandem push --yes')).not.toContain('warning')
    await cluster.untilWell(...all)
    expect(await filesWith('MARK')).toBe('')
  })

  test('gets a key of its own from a rotation, loses no answer, and can go back to the last release', async () => {
    await cluster.reset(withWitness, [], key('5'))
    expect(await type('alpha', 'tandem status', 6)).toMatch(/gamma has the key of the nodes.*tandem key rotate/s)
    expect(await type('alpha', 'tandem push --yes')).toMatch(/keeps one key.*type: tandem key rotate/)
    for (const name of ['beta', 'alpha']) {
      expect(await type(name, 'tandem key rotate --yes')).toContain('gamma has a key of its own')
      expect(await filesWith(keyOfNodes())).toBe('')
      await expectUndisturbed()
    }
    expect(await type('alpha', 'tandem push --yes')).toMatch(/^(?!.*one key).*Nothing to do/s)

    for (const name of ['gamma', 'beta']) {
      await rebootWith(name, 'earlier')
      await expectUndisturbed()
    }
    await expectVote()
  })

  test('with a key of its own votes, also after all three hosts have started again', async () => {
    await cluster.reset(withWitness)
    await type('alpha', 'tandem key rotate --yes')
    for (const name of all) await powerLoss(cluster.testbed, node(name))
    for (const name of all) await cluster.boot(name)
    await cluster.untilWell(...all)
    await expectVote()
  })

  test.for(['gamma', 'beta'])(
    'gets a key of its own while %s has the last release, and no answer is lost',
    async name => {
      await cluster.reset(withWitness, [name], key('5'))
      expect(await type('alpha', 'tandem key rotate --yes')).toContain('gamma has a key of its own')
      expect(await filesWith(keyOfNodes())).toBe('')
      await expectUndisturbed()
      await expectVote()
    },
  )

  test('that was restored from before a rotation gets its own key from the command that status names', async () => {
    await cluster.reset(withWitness)
    const old = cluster.read('gamma', 'authkeys')
    await type('alpha', 'tandem key rotate --yes')
    const now = cluster.read('gamma', 'authkeys')
    expect(await type('alpha', 'tandem key witness gamma')).toBe(now)
    cluster.edit('gamma', 'authkeys', () => old)
    await rebootWith('gamma', 'present')
    const { causes } = await untilStatus(node('alpha'), 'the cause', seen =>
      seen.causes!.some(({ code }) => code === 'KEY'),
    )
    await type('alpha', `${causes!.find(({ code }) => code === 'KEY')!.commands![0]!.command} --yes`)
    await expectUndisturbed()
    expect(await filesWith(keyOfNodes())).toBe('')
  })

  test('that is lost during a rotation is heard when it returns, and the command goes on', async () => {
    await cluster.reset(withWitness)
    let loss: Promise<void> | undefined
    const first = await cluster.type('alpha', 'tandem key rotate --yes', said => {
      if (said.includes('Step 3 of')) loss ??= powerLoss(cluster.testbed, node('gamma'))
    })
    await loss
    expect(first.output).toContain('the connection to gamma is lost')
    await cluster.boot('gamma')
    for (const name of all)
      await untilStatus(node(name), 'all hosts', ({ nodes }) => nodes.every(({ state }) => state === 'up'))
    expect(await type('beta', 'tandem key rotate --yes')).toContain('gamma has a key of its own')
    expect(await filesWith(keyOfNodes())).toBe('')
    await expectUndisturbed()
  })

  test('does not get the key of the nodes by guessing a line of their file', async () => {
    await cluster.reset(pair)
    const guessed = ['3 crc', '4 sha1 HI!', `5 sha256 ${exampleKey}`]
    cluster.edit('alpha', 'authkeys', text => `${text}${guessed.join('\n')}\n`)
    await type('alpha', 'tandem push --yes')
    await type('alpha', 'tandem node add gamma --witness --yes')
    for (const line of guessed) {
      cluster.edit('gamma', 'authkeys', () => `auth ${line[0]}\n${line}\n`)
      await type('alpha', 'tandem push --yes')
      expect(await filesWith(keyOfNodes()), line).toBe('')
    }
  })

  test('with a long text key is found among many clusters, and gets no hash that signs like it', async () => {
    const long = 'kQ'.repeat(44)
    await cluster.reset(withWitness, [], key('5'))
    for (const name of all) cluster.edit(name, 'authkeys', text => `${text}2 sha1 ${long}\n`)
    for (const name of all) await type(name, 'tandem reload')
    for (const name of all) cluster.edit(name, 'authkeys', () => `auth 2\n2 sha1 ${long}\n`)
    await on('gamma', 'mkdir -p /etc/ha.d/witness/x; touch /etc/ha.d/witness/x/ha.cf')
    await answerWith('')
    expect(await type('alpha', 'tandem push --dry-run')).toContain('keeps one key')
    const got = await on('gamma', 'rm -r /etc/ha.d/witness; grep ^findInstances /root/got')
    expect(got).not.toContain(createHash('sha256').update(long).digest('hex'))
  })

  test('that joins does not get the key of the nodes by saying that its release is an earlier one', async () => {
    await cluster.reset(pair)
    await answerWith(`if (verb === 'read') answer.version = '0.4.0'`)
    expect(await type('alpha', 'tandem node add gamma --witness --yes', 4)).toContain('upgrade Tandem there')
    expect(await filesWith(keyOfNodes())).toBe('')
  })

  test('gets and keeps its alert program, and a push says if it sends no alerts', async () => {
    await cluster.reset(pair)
    const program = (word: string) =>
      put(node('alpha'), '/etc/ha.d/notify.sh', `#!/bin/sh\ncat >/dev/null; echo ${word} >/root/sent\n`, '755')
    await program('first')
    cluster.edit('alpha', 'ha.cf', text => `${text}alert program /etc/ha.d/notify.sh\n`)
    await type('alpha', 'tandem push --yes notify.sh')
    await type('alpha', 'tandem node add gamma --witness --yes notify.sh')
    expect(await on('gamma', 'cat /etc/ha.d/notify.sh')).toContain('first')
    await program('second')
    await type('alpha', 'tandem push --yes notify.sh')
    await type('gamma', 'tandem alert test')
    expect(await on('gamma', 'cat /root/sent')).toContain('second')
    expect(await type('alpha', 'tandem push --yes')).not.toMatch(/only the nodes need|sends no alert/)
    cluster.edit('alpha', 'ha.cf', text => text.replace('notify.sh', 'notify.sh ops'))
    expect(await type('alpha', 'tandem push --yes')).toMatch(/gamma sends no alert.*without arguments/)
  })

  describe('that answers falsely over ssh', () => {
    const expectPlain = (said: string) => expect(said).not.toMatch(/\u001b|\u0007|^type: FORGED/m)
    let deadtime = 4
    const editFiles = (): void =>
      cluster.edit('alpha', 'ha.cf', text => text.replace(/deadtime \d+s/, `deadtime ${++deadtime}s`))

    beforeAll(() => cluster.reset(withWitness), 120_000)

    test('puts no file on a node', async () => {
      const marker = join(node('alpha').stateDir, 'marker')
      writeFileSync(marker, 'untouched')
      await answerWith(`if (verb === 'read') {
        answer.files['../marker'] = file('changed')
      }`)
      editFiles()
      await type('alpha', 'tandem push --yes')
      expect(readFileSync(marker, 'utf8')).toBe('untouched')
    })

    const savedChange = (name: string): string =>
      `answer.change = { id: '1', name: '${name}', advice: escapes, by: 'beta', time: '', key: 9 }`

    test('blocks no push by the change that it has saved, nor by advice', async () => {
      await answerWith(`
        if (verb === 'read') { ${savedChange('node add delta')}; answer.unread = [escapes] }
        if (verb === 'check') Object.assign(answer, { warnings: [escapes], plan: [escapes], cutsOff: escapes })
        if (verb === 'end') outcome = { why: escapes }`)
      editFiles()
      expectPlain(await type('alpha', 'tandem push --yes'))
    })

    test('does not choose the new key', async () => {
      const chosen = 'ab'.repeat(32)
      cluster.edit('gamma', 'authkeys', text => `${text}9 sha256 ${chosen}\n`)
      await answerWith(`if (verb === 'read') ${savedChange('key rotate')}`)
      await type('alpha', 'tandem key rotate --yes')
      expect(keyOfNodes()).not.toBe(chosen)
    })

    test('does not get the key of the nodes by saying that its release is an earlier one', async () => {
      await answerWith(`if (verb === 'read') answer.version = answer.status.version = '0.4.0'`)
      for (const command of ['push', 'key rotate'])
        expect(await type('alpha', `tandem ${command} --yes`, 4)).toContain('upgrade Tandem there')
      expect(await filesWith(keyOfNodes())).toBe('')
    })

    test.for([
      ['check', 'answer.errors = [escapes]', 'type no command on a node'],
      ['install', 'outcome = { why: escapes }', 'type no command on a node'],
      ['read', 'answer.addresses.eth0 = ["10.77.0.3\\nrespawn root /bin/true"]', 'not one that Tandem gives'],
    ])('can refuse at "%s" only before a node has changed, and in plain text', async ([verb, edit, wanted]) => {
      await answerWith(`if (verb === '${verb}') ${edit}`)
      const before = cluster.read('beta', 'ha.cf')
      editFiles()
      const { code, output } = await cluster.type('alpha', 'tandem push --yes')
      expect([code === 0, output]).toEqual([false, expect.stringContaining(wanted!)])
      expect(output).not.toContain('is done')
      expectPlain(output)
      expect(cluster.read('beta', 'ha.cf')).toBe(before)
    })

    test('prints no escape codes through --on, also at a terminal', async () => {
      const said = await type('alpha', 'script -qec "tandem --on gamma status" /dev/null')
      expect(said).toContain('?[31mRED?]0;title?')
    })

    test('has not disturbed the service with all that', async () => {
      await answerWith('')
      await type('alpha', 'tandem push --yes')
      await expectUndisturbed()
    })
  })
})
