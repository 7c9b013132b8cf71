/**
 * A simulated network whose nodes have something for each list, and the questions that a new node
 * can ask about it.
 */

import { Simulation } from '../../sim/index.ts'
import { findFeeds, openFeed } from '../../src/libraries/feeds/index.ts'
import { findOffers, publish } from '../../src/libraries/files/index.ts'
import { findRoles, whileLeader } from '../../src/libraries/leaders/index.ts'
import { findMaps, openMap } from '../../src/libraries/maps/index.ts'
import { all, defineService, findServers, serve } from '../../src/libraries/services/index.ts'

export const DOOR = defineService('door')

/** Each returns how many nodes are in its answer, and whether it claims to be complete. */
export const QUESTIONS = {
  async peers(lyre) {
    const { isComplete } = await lyre.synced({ group: 'DOORS' })
    return { count: lyre.peersInGroup('DOORS').length, isComplete }
  },
  async all(lyre) {
    const replies = []
    for await (const reply of all(lyre, DOOR, { findMs: 20_000 }).lock()) replies.push(reply)
    const count = replies.filter(({ error }) => error === undefined).length
    return { count, isComplete: count === replies.length }
  },
  values: (lyre) => counted(lyre.findValues('door')),
  servers: (lyre) => counted(findServers(lyre)),
  feeds: (lyre) => counted(findFeeds(lyre)),
  roles: (lyre) => counted(findRoles(lyre)),
  maps: (lyre) => counted(findMaps(lyre)),
  offers(lyre) {
    lyre.join('FILES')
    return counted(findOffers(lyre))
  },
}

async function counted(finding) {
  const { items, isComplete } = await finding
  return { count: items.length, isComplete }
}

/** Starts `count` doors in the group DOORS, and lets them meet. */
export async function startDoors(t, count, { options = {}, ...settings } = {}) {
  const simulation = new Simulation({ seed: 1, ...settings })
  t.teardown(() => simulation.stop())
  const doors = Array.from({ length: count }, (_, index) => {
    const door = simulation.createLyre({ name: `door-${index + 1}`, ...options })
    door.join('DOORS')
    door.set('door', 'open')
    serve(door, DOOR, { lock: () => 'locked' })
    return door
  })
  await simulation.runUntil(Promise.all(doors.map((door) => door.start())))
  await simulation.run(20_000)
  /** Starts a new node, and runs until `question` has answered. */
  const ask = async (question, more = {}) => {
    const lyre = simulation.createLyre({ name: 'laptop', ...options, ...more })
    await simulation.runUntil(lyre.start())
    const begunAt = simulation.now
    const answer = await simulation.runUntil(question(lyre), { timeoutMs: 120_000 })
    const tookMs = simulation.now - begunAt
    await simulation.runUntil(lyre.stop())
    return { ...answer, tookMs }
  }
  return { simulation, doors, ask }
}

/** Gives each door a feed, an offer, a role and a map of its own. */
export async function equip(simulation, doors) {
  const opened = doors.map(async (door) => {
    const { name } = door
    await openFeed(door, name, { memory: true })
    await simulation.disk(door).writeFile(`${name}.txt`, new Uint8Array([1]))
    await publish(door, 'FILES', [`${name}.txt`])
    void whileLeader(door, name, () => new Promise(() => {}), { voters: 'none' })
    await openMap(door, name, { memory: true })
  })
  await simulation.runUntil(Promise.all(opened), { timeoutMs: 120_000 })
  await simulation.run(10_000)
}
