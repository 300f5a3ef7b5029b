import { expect, test } from 'vitest'
import { stopScriptsMs } from './scriptTimes.ts'

const logOf = (...lines: string[]) =>
  lines.map(text => `Dec 27 ${text.replace(' ', ' alpha heartbeat: [11]: ')}\n`).join('')

test('counts the scripts, but neither the address nor the time between them', () => {
  const alpha = logOf(
    '23:59:59.900 info: Running svc::web stop',
    '00:00:00.250 debug: svc::web stop: done',
    '00:00:02.000 info: Running tracer::web stop',
    '00:00:02.100 debug: tracer::web stop: done',
    '00:00:02.100 info: Running 10.77.0.110/24/eth0 stop',
    '00:00:04.000 debug: 10.77.0.110/24/eth0 stop: done',
  )
  const beta = logOf('00:00:01.000 info: Running tracer::db stop', '00:00:01.700 debug: tracer::db stop: done')
  expect([stopScriptsMs([alpha]), stopScriptsMs([alpha, beta]), stopScriptsMs([''])]).toEqual([450, 1_050, 0])
})
