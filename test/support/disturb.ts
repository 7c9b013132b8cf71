/** Random faults for nodes of a simulation, one at a time. */

import type { Lyre, Random, Simulation } from '../../sim/index.ts'

/** A stop waits for peers that are paused. */
const STOP = { timeoutMs: 120_000 }

/**
 * One fault for some seconds.
 * @param revive is called with the successor of a node that crashed, before it starts.
 */
export async function disturb(
  simulation: Simulation,
  random: Random,
  nodes: Lyre[],
  revive: (next: Lyre, index: number) => void,
): Promise<void> {
  const index = random.below(nodes.length)
  const node = nodes[index] as Lyre
  const ms = random.below(random.chance(0.2) ? 45_000 : 5_000)
  const fault = random.pick(['crash', 'partition', 'pause', 'suspend', 'reset', 'restart'] as const)

  // Its process may be computing.
  await simulation.runUntil(() => simulation.node(node).state === 'running')
  if (fault === 'pause' || fault === 'suspend') {
    simulation.pause(node, { by: fault === 'pause' ? 'stop' : 'suspend' })
    await simulation.run(ms)
    simulation.resume(node)
  } else if (fault === 'partition') {
    const heal = simulation.partition([[node]])
    await simulation.run(ms)
    heal()
  } else if (fault === 'reset') {
    simulation.reset(node, nodes[(index + 1) % nodes.length] as Lyre)
  } else if (fault === 'restart') {
    await simulation.runUntil(Promise.all([node.stop(), simulation.sleep(2_000)]), STOP)
    await node.start()
  } else {
    simulation.crash(node, { by: random.pick(['power', 'kill']) })
    const next = simulation.restart(node, { keepUuid: random.chance(0.5) })
    revive(next, index)
    nodes[index] = next
    await next.start()
  }
}
