/**
 * A simulated network with a key for each device, whose owner changes the list while programs run.
 */

import type { Test } from 'tap'
import { Simulation } from '../../sim/index.ts'
import { devices } from '../../src/libraries/devices/index.ts'
import { simulatedDevices } from './devices.ts'

/**
 * @param machines each is admitted with the role of its name.
 * @param rules such as `door serve lock`. A `-` before one removes it.
 */
export async function household(
  t: Test,
  machines: readonly string[],
  rules: readonly string[] = [],
  { enforce = true } = {},
) {
  const simulation = new Simulation({ seed: 1, fidelity: 'message' })
  t.teardown(() => simulation.stop())
  const network = await simulatedDevices(simulation, { enforce })

  const apply = (editor, rule: string) =>
    editor[rule.startsWith('-') ? 'disallow' : 'allow'](...rule.replace(/^-/, '').split(' '))
  for (const rule of rules) apply(network, rule)
  for (const machine of machines) network.admit(machine, { roles: [machine] })
  const until = (promise) => simulation.runUntil(promise, { timeoutMs: 60_000 })

  /** A node that has met its peers. `refusals` has its warnings about rights, as `code: text`. */
  const node = async (machine: string, options = {}) => {
    const lyre = network.node(machine, options)
    const refusals: string[] = []
    lyre.on('warning', ({ code, text }) => {
      if (code === 'forbidden' || code === 'would-refuse') refusals.push(`${code}: ${text}`)
    })
    await until(lyre.start())
    await simulation.run(300)
    return Object.assign(lyre, { refusals })
  }

  const laptop = await node('laptop')
  const spread = async (change) => {
    await until(change)
    await simulation.run(500)
  }

  return {
    ...{ simulation, network, laptop, node, until },
    change: (rule: string) => spread(apply(devices(laptop), rule)),
    revoke: (machine: string) => spread(devices(laptop).revoke(machine)),
    /** Resolves with the result, or with the code and the message of the error. */
    outcome: (promise) => until(promise.catch(({ code, message }) => `${code}: ${message}`)),
  }
}
