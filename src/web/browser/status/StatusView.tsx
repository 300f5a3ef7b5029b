/** The status view, in the order of reading: the band, the answers, problems, the board, the past, and commands. */

import { useEffect, useState } from 'preact/hooks'
import { beforeQuote } from '../../../common/words.ts'
import { causesOf } from '../../../views/verdict.ts'
import './status.css'
import type { Overview } from '../../../protocol/overview.ts'
import type { Finding } from '../../../protocol/status.ts'
import { answersOf, momentOf, type StatusAnswer } from '../../../views/answers.ts'
import { clockOf, dayOf } from '../../../views/localTime.ts'
import type { PageConnection } from '../shared/connection.ts'
import { Icon } from '../shared/Icon.tsx'
import { nextSteps, stepsOf } from './advice.ts'
import { Board, isLarge } from './Board.tsx'
import { type Band, mostInBand } from './band.ts'
import { Commands } from './Commands.tsx'
import { barsOf, barsSoFar, Phases } from './Phases.tsx'
import { bound, capital, Text } from './Text.tsx'

export function StatusView({
  band,
  connection,
}: {
  readonly band: Band | undefined
  readonly connection: PageConnection
}) {
  const { overview, lost } = connection
  if (band === undefined) return <main class="status" aria-busy="true" />
  return (
    <main class="status">
      <TopBand band={band} overview={overview} />
      {overview && (
        <div class={lost ? 'old' : ''}>
          <div class="wide">
            <dl class="answers">{answersOf(overview.status).map(answerRow)}</dl>
            <Problems here={overview.status.node} problems={problemsOf(overview)} />
            <Parts overview={overview} isMoving={band.sign === 'moving'} />
          </div>
        </div>
      )}
    </main>
  )
}

/** The parts below the answers. They come one frame later, so that their layout does not delay the answers. */
function Parts({ overview, isMoving }: { readonly overview: Overview; readonly isMoving: boolean }) {
  const [isPainted, setPainted] = useState(false)
  useEffect(() => setPainted(true), [])
  if (!isPainted) return null
  return (
    <div class={isLarge(overview) ? 'parts large' : 'parts'}>
      <Board overview={overview} />
      <Past overview={overview} isMoving={isMoving} />
      <section class="next-steps" hidden={nextSteps(overview).length === 0}>
        <h2>Commands</h2>
        <Commands steps={nextSteps(overview)} />
      </section>
    </div>
  )
}

function TopBand({ band, overview }: { readonly band: Band; readonly overview: Overview | undefined }) {
  const { sign, title, headline, reasons, fixes } = band
  const bars = sign === 'moving' && overview ? barsSoFar(overview) : []
  return (
    <div class={`band ${sign}`}>
      <div class="wide">
        <div>
          <h1>
            <Icon sign={sign} /> {title}
          </h1>
          {sign !== 'ok' && <p class="headline">{bound(capital(headline))}</p>}
          {reasons.map((reason, at) => (
            <Reason key={at} text={reason} />
          ))}
        </div>
        {bars.length > 0 ? <Phases bars={bars} /> : fixes.length > 0 && <Commands steps={fixes} />}
      </div>
    </div>
  )
}

/** The last words of a program that has failed stand apart, because they are often the cause. */
function Reason({ text }: { readonly text: string }) {
  const [sentence = '', ...said] = text.trim().split(beforeQuote)
  return (
    <p>
      {bound(capital(said.length > 0 ? sentence + beforeQuote : sentence.replace(/(?<![.?:])$/, '.')))}
      {said.length > 0 && <code>{said.join(beforeQuote)}</code>}
    </p>
  )
}

function answerRow({ question, answer, detail, trouble, dying }: StatusAnswer) {
  const sign = trouble && (trouble === 'risk' ? 'soon' : 'now')
  // Names keep their case, so the question about a single group stays as it is.
  const shown = question.endsWith(':') || question === 'last drill' ? capital(question.replace(/:$/, '')) : question
  return (
    <div key={question || detail}>
      <dt>{shown || 'Note'}</dt>
      {answer !== '' && (
        <dd class="answer">
          <Text text={answer.replace(/[:,]$/, '')} sign={sign} />
        </dd>
      )}
      <dd>
        {bound(detail.replace(/^\(((?:[^()]|\([^()]*\))*)\)/, '$1'))}{' '}
        {dying !== undefined && (
          <a href={`#what-if/off-${encodeURIComponent(dying)}`} aria-label={`Watch it: ${dying} dies`}>
            Watch it
          </a>
        )}
      </dd>
    </div>
  )
}

/** All that the band lacks. */
const problemsOf = ({ status }: Overview): readonly Finding[] => [
  ...causesOf(status)
    .slice(mostInBand)
    .map(cause => ({ ...cause, level: 'error' as const })),
  ...status.problems.filter(({ level }) => level === 'warning'),
]

const Problems = ({ problems, here }: { readonly problems: readonly Finding[]; readonly here: string }) =>
  problems.length > 0 && (
    <section class="problems">
      <h2>{problems.some(({ level }) => level === 'error') ? 'Problems' : 'Warnings'}</h2>
      <ul>
        {problems.map(({ level, text, ...advice }, at) => (
          <li key={at}>
            <p>
              <Text text={capital(text)} sign={level === 'error' ? 'soon' : undefined} />
            </p>
            {(advice.fix ?? advice.commands) && <Commands steps={stepsOf(advice, here)} />}
          </li>
        ))}
      </ul>
    </section>
  )

function Past({ overview, isMoving }: { readonly overview: Overview; readonly isMoving: boolean }) {
  const { status, lastMove, records } = overview
  const data = status.groups.flatMap(({ data = [] }) => data)
  const when = (time: string): string =>
    dayOf(time) === dayOf(status.time) ? clockOf(time).slice(0, 8) : momentOf(time, status.time)
  return (
    <div class="side">
      {data.length > 0 && (
        <section>
          <h2>Databases</h2>
          {data.map(line => (
            <p key={line}>{bound(line)}</p>
          ))}
        </section>
      )}
      {lastMove && !(isMoving && lastMove.state === 'unfinished') && (
        <section class="last-move">
          <h2>Last move</h2>
          <p class="soft">
            {bound(
              `${lastMove.group} from ${lastMove.from} to ${lastMove.to}, ${momentOf(lastMove.time, status.time)}: ${lastMove.because}`,
            )}
          </p>
          {lastMove.phases.length > 0 && <Phases bars={barsOf(lastMove.phases)} />}
          {lastMove.state === 'failed' && (
            <p>
              <Text text={lastMove.end} sign="now" />
            </p>
          )}
        </section>
      )}
      {records.length > 0 && (
        <section>
          <h2>What happened</h2>
          <ol class="records">
            {records.map(({ time, level, text }, at) => (
              <li key={at}>
                <time dateTime={time}>{bound(when(time))}</time>
                <span>
                  <Text text={text} sign={level === 'ERROR' || level === 'CRIT' ? 'soon' : undefined} />
                </span>
              </li>
            ))}
          </ol>
        </section>
      )}
    </div>
  )
}
