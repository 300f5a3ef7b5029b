import { expect, test } from 'vitest'
import { callsIn } from '../../../src/tools/import/scriptText.ts'

test.each([
  ['nohup /opt/app/run /opt/app/logs/today', ['/opt/app/run']],
  ['nohup /opt/app/run /opt/app/app.out /opt/app/app.err', ['/opt/app/run']],
  ['/bin/sh /opt/app/logs/rotate.sh', ['/bin/sh', '/opt/app/logs/rotate.sh']],
])('the import asks for no copy of a log in: %s', (line, paths) =>
  expect(callsIn([line]).map(({ path }) => path)).toEqual(paths),
)
