/** The rules of bin/last-resort in virtual time. test/integration/last-resort.test.ts has the real system. */
import { describe } from 'vitest'
import { testScenes } from '../perlScenes.ts'
import { playAll } from './play.ts'
import * as stopping from './stopping.ts'
import * as waiting from './waiting.ts'

for (const [subject, scenes] of Object.entries({ ...waiting, ...stopping }))
  describe(subject, () => testScenes(scenes, playAll))
