// The queues of jobs, each with a table of its failed jobs. It is a part of the script for calls.

import { render, type VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { type FailedJob, type QueueRow, queuesOf } from '../../shared/jobs.ts'
import { hasSecret, MASK } from '../../shared/secrets.ts'
import { argumentFieldsOf } from '../operations/described-arguments.ts'
import { Name, numberOf, Search, Tag } from '../operations/list-components.tsx'
import type { CallerProps } from '../operations/operations-state.ts'
import { OutcomePlace } from '../outcome-view.tsx'
import { counted, label, plain } from '../text-formatting.ts'
import { FailedJobList, type JobAction } from './failed-job-list.ts'
import { failureOfQueue } from './queue-problems.ts'

const SHORT_LIST = 10
const MORE_ROWS = 100
/** A page notices a change of a problem that lasts this long. */
const RECHECK_MS = 3_000
const VERBS = { retry: 'Retry', discard: 'Discard' } as const

type QueueProps = CallerProps & { readonly queue: QueueRow }

interface TableProps extends QueueProps {
  readonly list: FailedJobList
  readonly jobs: readonly FailedJob[]
}

/** By host and name. They outlive the view, so that a look at another one loses no list. */
const lists = new Map<string, FailedJobList>()

/** Draws the queues into an element, or removes them if there are no props. */
export function drawJobs(element: Element, props: CallerProps | undefined): void {
  render(props && <Queues {...props} />, element)
}

function keyOf({ uuid, name }: QueueRow): string {
  return uuid + name
}

function Queues(props: CallerProps): VNode {
  const queues = queuesOf(props.rows)
  for (const key of lists.keys()) if (!queues.map(keyOf).includes(key)) lists.delete(key)
  return (
    <ul class="cards">
      {queues.map((queue) => (
        <Queue key={keyOf(queue)} {...props} queue={queue} />
      ))}
    </ul>
  )
}

function Queue(props: QueueProps): VNode {
  const { pageState, viewModel, queue } = props
  const list = lists.get(keyOf(queue)) ?? new FailedJobList(pageState, queue)
  lists.set(keyOf(queue), list)
  const problem = failureOfQueue(viewModel, queue)?.text
  const obstacle = obstacleOf(props, 'list')

  // The host's problem has the number of failed jobs. The list has all their data, so it is fetched
  // only for a user who has chosen this topic.
  const isWanted = problem !== undefined && props.operator.topic === 'queues' && !obstacle
  useEffect(() => {
    if (isWanted) void list.refresh()
  }, [isWanted, problem])

  // A job that fails again at once leaves the problem as it was.
  const outcome = pageState.outcomes.get(list.id)
  useEffect(() => {
    if (!isWanted || list.isActing || outcome === undefined) return undefined
    const timer = setTimeout(() => list.refresh(), RECHECK_MS)
    return () => clearTimeout(timer)
  }, [isWanted, outcome])

  const jobs = (problem && list.jobs) || []
  return (
    <li class={problem && 'bad'}>
      <div class="spread">
        <span>
          <b>
            <Name of={queue.name} />
          </b>{' '}
          on <Name of={queue.node} />
        </span>
        {jobs.length > 0 && <Tag kind="bad">{numberOf(jobs.length)} failed</Tag>}
      </div>
      {jobs.length === 0 && (
        <p class="sentence">{plain(problem ?? 'No failed job is reported.')}</p>
      )}
      {problem && obstacle && <p>{obstacle}</p>}
      {problem && !obstacle && (list.jobs === undefined || list.listFailure) && (
        <div class="spread">
          <p class={list.listFailure && 'failure'}>{plain(list.listFailure)}</p>
          <button type="button" onClick={() => showJobs(props, list)}>
            List the failed jobs
          </button>
        </div>
      )}
      <OutcomePlace pageState={pageState} id={list.id} />
      {jobs.length > 0 && <JobTable {...props} list={list} jobs={jobs} />}
    </li>
  )
}

function showJobs({ operator }: QueueProps, list: FailedJobList): void {
  if (operator.topic === 'queues') void list.refresh()
  else operator.goTo('queues')
}

function JobTable(props: TableProps): VNode {
  const { queue, operator } = props
  const [search, setSearch] = useState('')
  const [countMax, setCountMax] = useState(SHORT_LIST)

  const host = { uuid: queue.uuid, name: queue.node, methods: [] }
  const [field] =
    argumentFieldsOf(operator.overview?.descriptions ?? [], [host], queue.name, 'add') ?? []
  const jobs = hasSecret(field) ? props.jobs.map((job) => ({ ...job, data: MASK })) : props.jobs
  const wanted = search.trim().toLowerCase()
  const found = jobs.filter(({ id, worker, error, data }) =>
    [id, worker, error, data].join(' ').toLowerCase().includes(wanted),
  )
  const all = wanted === '' ? `all ${found.length}` : `these ${found.length}`
  const obstacle = obstacleOf(props, 'retry') ?? obstacleOf(props, 'discard')

  return (
    <>
      {(jobs.length > SHORT_LIST || search !== '') && (
        <Search name="Find a job or an error" value={search} onInput={setSearch} />
      )}
      {found.length > 1 && <Actions {...props} jobs={found} name={all} />}
      {obstacle !== obstacleOf(props, 'list') && <p>{obstacle}</p>}
      <table class="jobs" aria-label={`Failed jobs of ${label(queue.name)}`}>
        <thead>
          <tr>
            <th scope="col">Job</th>
            <th scope="col">Error</th>
            <td />
          </tr>
        </thead>
        <tbody>
          {found.slice(0, countMax).map((job) => (
            <JobRow key={job.id} {...props} job={job} />
          ))}
        </tbody>
      </table>
      {found.length === 0 && <p>Nothing matches this search.</p>}
      {found.length > countMax && (
        <button type="button" onClick={() => setCountMax(countMax + MORE_ROWS)}>
          Show more ({numberOf(found.length - countMax)})
        </button>
      )}
    </>
  )
}

function JobRow(props: TableProps & { readonly job: FailedJob }): VNode {
  const { id, data, error, attempt, worker } = props.job
  return (
    <tr>
      <th scope="row">
        <Name of={id} />
        <small>
          <bdi>{plain(data)}</bdi>
        </small>
      </th>
      <td>
        <bdi>{plain(error)}</bdi>
        <small>
          attempt {attempt}
          {worker && ` on ${label(worker)}`}
        </small>
      </td>
      <td>
        <Actions {...props} jobs={[props.job]} name={label(id)} />
      </td>
    </tr>
  )
}

/** @param props `name` stands for the jobs. The buttons of a single job only speak it. */
function Actions(props: TableProps & { readonly name: string }): VNode {
  const { list, jobs, name } = props
  const act = (action: JobAction, { detail }: MouseEvent): void => {
    // The second tap of a double tap could hit the job that has moved up.
    if (detail > 1) return
    const what = jobs.length === 1 ? `the job ${name}` : counted(jobs.length, 'job')
    if (action === 'retry' || confirm(`Discard ${what}? This cannot be undone.`))
      void list.act(action, jobs)
  }

  return (
    <div class="tags job-actions">
      {(['retry', 'discard'] as const).map((action) => (
        <button
          key={action}
          type="button"
          aria-label={`${VERBS[action]} ${name}`}
          disabled={list.isActing || obstacleOf(props, action) !== undefined}
          onClick={(event) => act(action, event)}
        >
          {VERBS[action]}
          {jobs.length > 1 && ` ${name}`}
        </button>
      ))}
    </div>
  )
}

/** Why the page cannot call a method of the queue. */
function obstacleOf(props: QueueProps, method: JobAction | 'list'): string | undefined {
  const { pageState, viewModel, operator, queue } = props
  const call = `${queue.name}.${method}`
  if (!viewModel.canAct) return 'This page only shows, so it cannot list the jobs.'
  if (!pageState.isConnected) return 'No connection to the server.'
  if (operator.overview?.forbidden.includes(call))
    return `This page lacks the right to call ${label(call)}.`
  const isHere = viewModel.nodes.some(
    ({ id, condition }) => id === queue.uuid && condition === 'here',
  )
  return isHere ? undefined : `${label(queue.node)} does not answer.`
}
