/** The list of the lessons, and the text and the files of one lesson. */
import type { Model } from '../../../common/model.ts'
import { type Lesson, lessons } from './lessons.ts'
import { linkTo } from './route.ts'
import { unbroken } from './time.ts'

export function LessonList({ current, isLive }: { readonly current: Lesson | undefined; readonly isLive: boolean }) {
  const topics = [...new Set(lessons.map(({ topic }) => topic))]
  return (
    <nav class="lessons" aria-label="Lessons">
      <span class="soft">{isLive ? 'Lessons with example clusters' : 'Lessons'}</span>
      {topics.map(topic => (
        <a
          key={topic}
          href={linkTo({ lesson: lessons.find(one => one.topic === topic)!.id })}
          aria-current={topic === current?.topic ? 'true' : undefined}
        >
          {topic}
        </a>
      ))}
    </nav>
  )
}

interface NoticeProps {
  readonly model: Model
  readonly lesson: Lesson | undefined
  /** The actions are those of the lesson, and not the reader's own. */
  readonly isLesson: boolean
}

/** The line above the scene. It says what to watch, or which cluster this is. */
export function Notice({ model, lesson, isLesson }: NoticeProps) {
  const other = lessons.find(one => one !== lesson && one.topic === lesson?.topic)
  const source = lesson ? 'an example cluster' : model.cluster
  return (
    <p class="notice">
      {isLesson
        ? lesson!.watch
        : `A simulation of ${source}. No server is touched.${lesson ? '' : ' “Start over” reads its state again.'}`}{' '}
      {isLesson && other && <a href={linkTo({ lesson: other.id })}>Compare: {other.name}</a>}
    </p>
  )
}

export function LessonText({ lesson }: { readonly lesson: Lesson }) {
  const next = lessons[lessons.indexOf(lesson) + 1]
  return (
    <section class="lesson" aria-labelledby="lesson">
      <div>
        <h2 id="lesson">What to learn from “{lesson.name}”</h2>
        {lesson.learn.map(text => (
          <p key={text}>{withCode(text)}</p>
        ))}
        {next && (
          <p>
            <a href={linkTo({ lesson: next.id })}>Next lesson: {next.name}</a>
          </p>
        )}
      </div>
      <div>
        <File name="ha.cf" text={lesson.haCf} highlighted={lesson.highlighted} />
        <File name="haresources" text={lesson.haResources} highlighted={lesson.highlighted} />
      </div>
    </section>
  )
}

const File = ({
  name,
  text,
  highlighted,
}: {
  readonly name: string
  readonly text: string
  readonly highlighted: readonly string[]
}) => (
  <figure>
    <figcaption class="soft">/etc/ha.d/{name}</figcaption>
    <pre>
      {text
        .split('\n')
        .map(line =>
          highlighted.includes(line.split(' ')[0]!) ? <mark key={line}>{line}</mark> : <span key={line}>{line}</span>,
        )}
    </pre>
  </figure>
)

/** Sets the words between backticks in monospace. */
const withCode = (text: string) =>
  text.split('`').map((piece, at) => (at % 2 === 1 ? <code key={at}>{piece}</code> : unbroken(piece)))
