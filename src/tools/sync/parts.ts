/** The survey of this host, as the list of parts that the nodes compare. */
import { setPriority } from 'node:os'
import type { PartsScope } from '../../files/parts.ts'
import { thisHost } from '../../remote/remote.ts'
import { isPerson } from '../setup/accounts.ts'
import { surveyApplication } from '../setup/application.ts'
import { inspect } from '../setup/machine.ts'
import { copiedFolders } from '../setup/secondNode.ts'

export async function surveyParts(scope: PartsScope): Promise<readonly string[]> {
  setPriority(19)
  const application = await surveyApplication(await inspect(thisHost()), scope)
  const { packages, settings, accounts, checksPasswords } = application
  const folders = copiedFolders(application, scope.hasNoData).map(({ path }) => path)
  return [
    ...packages.map(name => `package ${name}`),
    ...[...settings, ...folders].map(path => `path ${path}`),
    ...accounts.map(one => `${checksPasswords && isPerson(one) ? 'login' : 'account'} ${one.name}`),
  ]
}
