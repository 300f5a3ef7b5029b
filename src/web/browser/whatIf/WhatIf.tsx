/** The view "What if?". It only draws: each statement about the cluster comes from a forecast of the real core. */
import './whatIf.css'
import './scene.css'
import './timeLine.css'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Model } from '../../../common/model.ts'
import { Headline, Outcome, questionOf } from './Answers.tsx'
import { Failures } from './Failures.tsx'
import { LessonList, LessonText, Notice } from './LessonText.tsx'
import { lessonModels } from './lessonModels.ts'
import { type Lesson, lessons } from './lessons.ts'
import type { PagePlan } from './plan.ts'
import { linkTo, readRoute } from './route.ts'
import { Stage } from './Stage.tsx'
import { useModel } from './useModel.ts'
import { useWorker } from './useWorker.ts'
import type { Question } from './worker.ts'

interface Props {
  /** What follows `#what-if/` in the address, still percent-encoded, such as `off-alpha`. */
  readonly route: string
  /** Whether a server has sent the page. Then `model.json` describes its cluster. */
  readonly isLive: boolean
  /** Changes whenever the cluster does. */
  readonly present: string
}

/** A question with its answer. The view shows it until the worker has answered the next question. */
interface Answered {
  readonly question: Question
  readonly lesson: Lesson | undefined
  readonly isLesson: boolean
  readonly plan: PagePlan | undefined
  readonly error: string | undefined
}

export function WhatIf({ route, isLive, present }: Props) {
  const wanted = readRoute(route)
  const named = lessons.find(({ id }) => id === wanted.lesson)
  const lesson = named ?? (isLive ? undefined : lessons[0])
  const [live, fetchAgain] = useModel(lesson === undefined, present)
  const model = lesson ? lessonModels[lesson.id] : live.model
  const isLesson = named !== undefined && wanted.steps === undefined
  const question = useMemo(
    (): Question | undefined =>
      model && {
        asks: 'plan',
        model,
        steps: (isLesson ? readRoute(named.steps) : wanted).steps ?? [],
        isWhole: isLesson,
      },
    [model, route],
  )
  const [answered, setAnswered] = useState<Answered>()
  useWorker(question, ({ plan, error }) => setAnswered({ question: question!, lesson, isLesson, plan, error }))

  const problem =
    !lesson && live.problem
      ? `The page has no description of the cluster, because ${live.problem}. It tries again by itself. To find the cause, type on its node: tandem status`
      : answered?.error && `The simulator failed: ${answered.error}`
  const startOver = (): void => {
    location.hash = linkTo({ lesson: named?.id, steps: [] })
    fetchAgain()
  }
  const main = useRef<HTMLElement>(null)
  useKeptFocus(main, answered)
  const list = <LessonList current={named} isLive={isLive} />
  return (
    <main ref={main} class="wide what-if" aria-busy={!problem && (!answered || answered.question !== question)}>
      {lesson && list}
      {problem || !answered?.plan ? (
        <header class="question">
          <h1 tabIndex={-1}>What if?</h1>
          {problem ? (
            <p class="hint" role="alert">
              {problem}{' '}
              <button type="button" onClick={live.problem ? fetchAgain : startOver}>
                Try again
              </button>
            </p>
          ) : (
            <p class="hint">Computing…</p>
          )}
        </header>
      ) : (
        <Forecast {...answered} model={answered.question.model} plan={answered.plan} onStartOver={startOver} />
      )}
      {!lesson && list}
    </main>
  )
}

interface ForecastProps extends Answered {
  readonly model: Model
  readonly plan: PagePlan
  readonly onStartOver: () => void
}

function Forecast({ model, plan, lesson, isLesson, onStartOver }: ForecastProps) {
  const question = isLesson ? lesson!.question : questionOf(plan)
  return (
    <>
      <Headline plan={plan} question={question} />
      <Notice model={model} lesson={lesson} isLesson={isLesson} />
      <Stage model={model} lesson={lesson?.id} plan={plan} onStartOver={onStartOver}>
        <Outcome plan={plan} />
      </Stage>
      {lesson && (isLesson || plan.steps.length > 0) && <LessonText lesson={lesson} />}
      <Failures model={model} lesson={lesson?.id} steps={plan.steps} />
    </>
  )
}

/** A new forecast may remove the element that has the focus, or scroll it out of sight. Then the question gets the focus. */
function useKeptFocus(main: { readonly current: HTMLElement | null }, answered: Answered | undefined): void {
  const before = document.activeElement
  useLayoutEffect(() => {
    if (before === null || before === document.body) return
    if (!before.isConnected || before.matches('.failures a, .lesson a, .notice a'))
      main.current!.querySelector('h1')!.focus({ preventScroll: true })
  }, [answered])
}
