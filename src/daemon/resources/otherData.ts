/**
 * A disk can hold old and new data side by side, as after `pg_upgradecluster`, and each node's own /etc chooses among them. A node that
 * would choose otherwise than the node that has served last must not start the group. Its /etc also numbers the accounts: a node whose
 * service would not own the data may try, but gets no promise and no move. `features/sameSettings` finds both out.
 */
import * as v from 'valibot'
import type { Copies } from '../../agents/base/copies.ts'
import type { Host, Tool } from '../../agents/base/host.ts'
import { type Advised, advise } from '../../common/advice.ts'
import { jsonText } from '../../common/jsonText.ts'
import { choiceIn } from '../../common/serviceFiles.ts'
import type { GroupName } from '../../common/types.ts'
import type { Finding } from '../../protocol/status.ts'
import { fileName } from '../../system/logs.ts'
import { parseJson } from '../../system/storedFile.ts'

export interface DataFinding {
  readonly server: string
  /** The node that would start other data. */
  readonly successor: string
  /** What the server has chosen, by the path of each file in which the nodes differ. */
  readonly choices: Readonly<Record<string, string>>
}

/** In the file, the successor has the key `heir`. */
const Stored = v.pipe(
  v.object({ version: v.literal(1), server: v.string(), heir: v.string(), choices: v.record(v.string(), v.string()) }),
  v.transform(({ server, heir, choices }): DataFinding => ({ server, successor: heir, choices })),
)
const storedText = (one: DataFinding | undefined): string =>
  jsonText(one && { version: 1, server: one.server, heir: one.successor, choices: one.choices })

export interface WrongOwner extends Advised {
  /** The node on which the account has another number. */
  readonly node: string
  readonly text: string
}

export interface OtherData {
  /** @param isSuccessor this node is the one that must not start. It then keeps that across a reboot. Never rejects. */
  tell(group: GroupName, finding: DataFinding | undefined, isSuccessor: boolean): Promise<void>
  tellOwner(group: GroupName, finding: WrongOwner | undefined): void
  /** Why this node must not start the group. */
  whyNoStart(group: GroupName): (Advised & { readonly text: string }) | undefined
  /** For the status and for orders, on both nodes. */
  asCopies(groups: readonly GroupName[]): Copies
}

const fileOf = (group: GroupName): string => `other-data-${fileName(group)}.json`

export const otherData: Tool<OtherData> = (host: Host) => {
  const ofOthers = new Map<GroupName, DataFinding | undefined>()
  const own = new Map<GroupName, DataFinding | undefined>()
  const owners = new Map<GroupName, WrongOwner | undefined>()

  function ownFinding(group: GroupName): DataFinding | undefined {
    if (!own.has(group)) own.set(group, parseJson(Stored, host.lasting.read(fileOf(group))))
    return own.get(group)
  }

  function explain(group: GroupName, { server, successor }: DataFinding, [path, choice]: readonly [string, string]) {
    return {
      text: `${successor} would start other data of ${group} than ${server} has served last, so it does not take over: ${path} says "${choice}" only on ${server}`,
      ...advise(`give ${successor} the packages and settings of ${server}`),
    }
  }

  function whyNoStart(group: GroupName): ReturnType<OtherData['whyNoStart']> {
    const finding = ownFinding(group)
    // The server may be off by now, so an operator can only correct the files of this node.
    const differing = Object.entries(finding?.choices ?? {}).find(
      ([path, choice]) => (choiceIn(path, host.read(path) ?? '') ?? choice) !== choice,
    )
    return differing && explain(group, finding!, differing)
  }

  function problemOf(group: GroupName): ReturnType<OtherData['whyNoStart']> {
    const other = ofOthers.get(group)
    return other ? explain(group, other, Object.entries(other.choices)[0]!) : whyNoStart(group)
  }

  function problemsOf(group: GroupName): readonly Finding[] {
    const [other, owner] = [problemOf(group), owners.get(group)]
    return [
      ...(other ? [{ ...other, code: 'OTHER-DATA' as const }] : []),
      ...(owner ? [{ text: owner.text, fix: owner.fix, commands: owner.commands, code: 'OWNER' as const }] : []),
    ].map(one => ({ ...one, level: 'error' }))
  }

  return {
    async tell(group, finding, isSuccessor) {
      ofOthers.set(group, isSuccessor ? undefined : finding)
      const kept = isSuccessor ? finding : undefined
      if (storedText(kept) === storedText(ownFinding(group))) return
      own.set(group, kept)
      try {
        if (kept === undefined) host.lasting.remove(fileOf(group))
        else await host.lasting.write(fileOf(group), storedText(kept))
      } catch (error) {
        host.note(`cannot save whether this node would start other data of ${group}: ${(error as Error).message}`)
      }
    },
    tellOwner: (group, finding) => void owners.set(group, finding),
    whyNoStart,
    asCopies: groups => ({
      status: () => ({}),
      problems: () => groups.flatMap(problemsOf),
      isTold: () => false,
      noteOf: () => undefined,
      lacking: group => problemsOf(group)[0]?.text,
      whyNoMove: (group, to) =>
        (to === (ofOthers.get(group) ?? ownFinding(group))?.successor ? problemOf(group)?.text : undefined) ??
        (to === owners.get(group)?.node ? owners.get(group)!.text : undefined),
      watch: () => () => {},
    }),
  }
}
