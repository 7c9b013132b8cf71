// What the page and its server exchange about queues of jobs.

import type { Invocation, ServiceRow } from './operations.ts'

/** A queue is a service, and its workers call a second one whose name ends with this. */
const WORK_SUFFIX = '/work'

/** A queue on one host. */
export interface QueueRow {
  readonly name: string
  /** The uuid of its host. */
  readonly uuid: string
  /** The name of its host. */
  readonly node: string
}

/** The value of the command `failedJobs`, which calls the method `list` of a queue. */
export interface FailedJobsQuery extends Pick<Invocation, 'id' | 'service' | 'node' | 'startBy'> {
  /** The `next` of the previous page. */
  readonly after?: number | undefined
}

export interface FailedJob {
  readonly id: string
  /** The number of its last attempt. */
  readonly attempt: number
  readonly worker: string
  /** The beginning of its error's message. */
  readonly error: string
  /** The beginning of its data. */
  readonly data: string
}

/** The reply to `{ failedJobs }`. */
export interface FailedJobs {
  readonly jobs: readonly FailedJob[]
  /** Missing on the last page. */
  readonly next?: number | undefined
}

export function queuesOf(services: readonly ServiceRow[]): QueueRow[] {
  return services.flatMap(({ name, nodes }) => {
    const hosts = services.find((other) => other.name === workServiceOf(name))?.nodes ?? []
    return nodes
      .filter(
        ({ uuid, methods }) => methods.includes('retry') && hosts.some((one) => one.uuid === uuid),
      )
      .map(({ uuid, name: node }) => ({ name, uuid, node }))
  })
}

export function workServiceOf(queue: string): string {
  return queue + WORK_SUFFIX
}
