/** Whether the server of this node is closed to strangers, and open to its clients. */
import { advise, toType } from '../../../common/advice.ts'
import { boundAddresses, isHostName, isWildcard, listensOn } from '../../../common/listening.ts'
import { listed } from '../../../common/words.ts'
import type { DataProblem } from '../../base/agent.ts'
import { credentialsOfSetup } from '../config/credentials.ts'
import type { MysqlSettings } from '../config/settings.ts'
import type { Pair } from '../pair/pair.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { unlessRefused } from '../server/processList.ts'
import type { Session } from '../sql/session.ts'

/** The accounts and the network of a pair that a person has made are that person's choice. */
const isOfSetup = ({ place }: MysqlSettings): boolean => place === credentialsOfSetup

export async function readOpenAccounts(session: Session, settings: MysqlSettings): Promise<string[]> {
  if (!isOfSetup(settings)) return []
  const users = [settings.user, settings.replicationUser]
  const query = "SELECT User AS name FROM mysql.user WHERE User IN (?, ?) AND Host = '%' ORDER BY 1"
  return (await unlessRefused(session.query(query, users), [])).map(row => String(row['name']))
}

export function accessProblems({ node, settings, serviceAddresses = [] }: Pair, own: DatabaseState): DataProblem[] {
  const { openAccounts = [], values, flavour, tls } = own
  const bound = boundAddresses(values.get('bind_address') ?? '', flavour === 'MySQL')
  const open = [
    ...(openAccounts.length > 0 ? [`any host may log in as ${openAccounts.join(' or ')}`] : []),
    ...(isOfSetup(settings) && tls === 'none' ? ['its rows cross the network without encryption'] : []),
  ]
  const everywhere = bound.some(isWildcard) ? ['it listens in each network'] : []
  const isDeaf =
    serviceAddresses.length > 0 && !bound.some(isHostName) && !serviceAddresses.some(one => listensOn(bound, one))
  const problem = (code: 'OPEN' | 'DATA', text: string, purpose: string): DataProblem => ({
    code,
    text: `the database of ${node} ${text}`,
    ...advise(toType(purpose, 'tandem close', node)),
  })
  return [
    ...(open.length > 0 ? [problem('OPEN', `is open: ${listed([...everywhere, ...open])}`, 'to close it')] : []),
    ...(isDeaf
      ? [
          problem(
            'DATA',
            `does not listen on ${listed(serviceAddresses)}, so no client reaches it`,
            'to add that address',
          ),
        ]
      : []),
  ]
}
