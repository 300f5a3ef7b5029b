/**
 * The clusters of the lessons, read from their ha.cf and haresources by the real parser. scripts/buildPage.mjs runs this file and
 * puts only its result into the page, because the parser would take a third of the page's 300 kB.
 */
import type { Model } from '../../../common/model.ts'
import { modelFromText } from '../../../forecast/modelFromText.ts'
import { lessons } from './lessons.ts'

export const lessonModels: Readonly<Record<string, Model>> = Object.fromEntries(
  lessons.map(lesson => [lesson.id, modelFromText(lesson)]),
)
