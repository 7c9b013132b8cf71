// Describes the arguments of the clients' service, for the forms of the dashboard and `lyre call`.

import { JOB_STATES } from '../../../protocol/jobs/jobs.ts'
import { jsonSchemaOf } from '../kit.ts'
import type { MethodOptions } from '../services/index.ts'
import type { QueueDefinition } from './definition.ts'

const ID = { type: 'string', title: 'id', minLength: 1 }

export function describeMethods(queue: QueueDefinition): Record<string, MethodOptions> {
  const byId = takes(1, () => [ID])
  return {
    add: takes(1, () => [
      { title: 'job', ...Object(jsonSchemaOf(queue.job)) },
      optionsWith({ id: ID, to: { type: 'string', minLength: 1 } }),
    ]),
    list: takes(0, () => [
      optionsWith({ state: { enum: JOB_STATES }, after: { type: 'integer' } }),
    ]),
    get: byId,
    result: byId,
    cancel: byId,
    retry: byId,
    discard: byId,
  }
}

function optionsWith(properties: object): object {
  return { type: 'object', title: 'options', properties, additionalProperties: false }
}

/** A validator that only describes, because the methods check their arguments themselves. */
function takes(minItems: number, items: () => readonly object[]): MethodOptions {
  const input = (): object => {
    const prefixItems = items()
    // References in the schema of a job start at the root.
    const { $defs } = Object(prefixItems[0])
    return { type: 'array', prefixItems, minItems, maxItems: prefixItems.length, $defs }
  }
  const validate = (value: unknown): { value: unknown } => ({ value })
  const standard = { version: 1, vendor: 'lyre', validate, jsonSchema: { input } } as const
  return { arguments: { '~standard': standard } }
}
