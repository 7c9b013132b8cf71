/** A simulated warehouse for the tests of jobs. */

import { z } from 'zod'
import { Simulation } from '../../../../sim/index.ts'
import { defineQueue, hostQueue, useQueue, work } from '../../../../src/libraries/jobs/index.ts'

export const picks = defineQueue('picks', {
  job: z.object({ item: z.string() }),
  result: z.object({ by: z.string() }),
})

/** Rejects when the signal is aborted. */
export function untilAborted(signal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
}

export const codesOf = (lyre) => lyre.problems().map(({ code }) => code)

/** It has a host on the machine `office`, and a client on the machine `shop`. */
export async function openWarehouse(
  t,
  options = {},
  definition = picks,
  network = { fidelity: 'message' },
) {
  const simulation = new Simulation({ seed: 1, ...network })
  t.teardown(() => simulation.stop())
  const until = (promise) => simulation.runUntil(Promise.resolve(promise), { timeoutMs: 900_000 })

  const node = async (name, more = { state: '/state' }) => {
    const lyre = simulation.createLyre({ name, ...more }, { machine: name })
    await until(lyre.start())
    return lyre
  }
  const host = async (settings = {}, queue = definition, name = 'office') => {
    const lyre = await node(name)
    await until(hostQueue(lyre, queue, settings))
    return lyre
  }

  /** Each start of a handler, as `worker id attempt`. */
  const starts = []
  const worker = async (name, handle = () => {}, { queue = definition, ...settings } = {}) => {
    const lyre = await node(name)
    const sleep = (ms) => new Promise((resolve) => lyre.clock.schedule(ms, resolve))
    const handler = async (job, context) => {
      starts.push(`${name} ${context.id} ${context.attempt}`)
      return (await handle(context, sleep, job)) ?? { by: name }
    }
    await until(work(lyre, queue, handler, settings))
    return lyre
  }

  const office = await host(options)
  const shop = await node('shop', {})
  const queue = useQueue(shop, definition)
  const add = (id, more = {}) => until(queue.add({ item: id }, { id, ...more }))
  const result = (id) => until(queue.result(id))
  const run = (ms) => simulation.run(ms)
  return { simulation, until, run, node, host, worker, starts, office, shop, queue, add, result }
}
