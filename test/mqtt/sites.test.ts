/** Linked sites on a real mosquitto, while the broker and the bridges are killed in turn. */

import t from 'tap'
import { text } from '../../src/index.ts'
import { defineService, use } from '../../src/libraries/services/index.ts'
import type { Command } from '../support/command.ts'
import { eventually } from '../support/heard.ts'
import type { Node } from '../support/nodes.ts'
import { startBroker } from './mosquitto.ts'
import { createSite, sees, serveLamp, warned } from './site.ts'

const CROSSING = '--value * --group CHAT --call lamp.set'
const REMOTE_LAMP = defineService<{ set(on: boolean): string }>('barn/lamp')

t.jobs = 4

function shoutsOf({ heard }: Node, name: string): string[] {
  return heard.items.flatMap((event) =>
    event.type === 'shout' && event.peer.name === name ? text(event.content) : [],
  )
}

/**
 * Waits until one of two bridges is connected and the other stands by.
 * @returns them in this order.
 */
async function settle(bridges: Command[]): Promise<Command[]> {
  const find = (state: string) => bridges.find(({ lines }) => lines.items.at(-1)?.includes(state))
  const both = () => ['is connected', 'stands by'].flatMap((state) => find(state) ?? [])
  await eventually('a bridge and its standby', () => both().length === 2)
  return both()
}

t.test('three sites with two bridges each get 10,000 shouts once and in order', async (t) => {
  const broker = await startBroker(t)
  const names = ['house', 'barn', 'shed']
  const bridges: Command[] = []

  const startSite = async (name: string) => {
    const site = await createSite(t, name)
    const node = await site.node('radio', { on: true })
    node.lyre.join('CHAT')
    const links = names.filter((other) => other !== name).map((other) => `--link ${other}`)
    const pair = [1, 2].map(() => site.bridge(broker.url, `${CROSSING} ${links.join(' ')}`))
    bridges.push(...(await settle(pair)))
    return node
  }

  const [house, ...others] = await Promise.all(names.map(startSite))
  for (const node of others) await sees(node, 'house/radio', 'on', true)

  // If this process stands still for seconds, a bridge loses its turn. Then shouts may be lost, but
  // still not repeated.
  const countStates = () => bridges.flatMap(({ lines }) => lines.items).length
  const stateCount = countStates()
  const hasFailedOver = () => countStates() > stateCount

  const sent: string[] = []
  while (sent.length < 10_000 && !hasFailedOver()) {
    // mosquitto drops messages if more than 1,000 wait for a client.
    for (let index = 0; index < 500; index++) {
      sent.push(`${sent.length}`)
      house.lyre.shout('CHAT', sent.at(-1) as string)
    }
    const hasAll = (node: Node) => shoutsOf(node, 'house/radio').length >= sent.length
    await eventually(`${sent.length} shouts`, () => others.every(hasAll) || hasFailedOver())
  }

  for (const shouts of others.map((node) => shoutsOf(node, 'house/radio'))) {
    const expected = hasFailedOver() ? sent.filter((shout) => shouts.includes(shout)) : sent
    t.equal(shouts.join(), expected.join())
  }
  t.notOk(house.story.some((line) => line.startsWith('shout')))
  t.equal(Object.keys(await broker.retained('lyre/+/node/+/status')).length, 3)
})

t.test('a standby takes over from a killed bridge, and the will follows the last', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const barn = await createSite(t, 'barn')
  const display = await house.node('display')
  const door = await barn.node('door', { on: false })
  const calls = serveLamp(door.lyre)
  const status = await broker.subscribe('lyre/barn/status')
  house.bridge(broker.url, '--link barn')
  const [first, second] = await settle([1, 2].map(() => barn.bridgeProcess(broker.url, CROSSING)))
  await sees(display, 'barn/door', 'on', false)

  first.process.kill('SIGKILL')
  await first.exited
  door.lyre.set('on', 'changed')
  await sees(display, 'barn/door', 'on', 'changed')
  await status.has('lyre/barn/status', 'online')
  t.equal(await use(display.lyre, REMOTE_LAMP, { findMs: 60_000 }).set(true), 'door is on')
  t.same(calls, [true])

  second.process.kill('SIGKILL')
  await status.has('lyre/barn/status', 'offline')
  await eventually('the door exits', () => display.lyre.peersByName('barn/door').length === 0)
  await door.lyre.stop()
  barn.bridge(broker.url, CROSSING)
  await status.has('lyre/barn/status', 'online')
  t.match(await broker.retained('lyre/barn/#'), { 'lyre/barn/node/door/status': 'offline' })
})

t.test('the sites go on without their broker, and replay nothing when it is back', async (t) => {
  const broker = await startBroker(t)
  const house = await createSite(t)
  const barn = await createSite(t, 'barn')
  const display = await house.node('display')
  const door = await barn.node('door', { on: false })
  const calls = serveLamp(door.lyre)
  const cow = await barn.node('cow')
  for (const { lyre } of [display, cow]) lyre.join('CHAT')
  await broker.kill()
  const bridges = [
    house.bridge(broker.url, '--group CHAT --link barn'),
    barn.bridge(broker.url, CROSSING),
  ]
  for (const bridge of bridges) await warned(bridge, /ECONNREFUSED/)
  await broker.start()
  await sees(display, 'barn/door', 'on', false)

  await broker.kill()
  await display.next('exit', 'barn/door')
  await t.rejects(use(display.lyre, REMOTE_LAMP, { findMs: 1 }).set(true))
  door.lyre.shout('CHAT', 'lost')
  door.lyre.set('on', 'changed')
  await cow.next('shout', 'door')
  await broker.start()
  await sees(display, 'barn/door', 'on', 'changed')
  door.lyre.shout('CHAT', 'back')
  t.equal(text((await display.next('shout', 'barn/door')).content), 'back')
  t.same(calls, [])
})

t.test('two networks with one site name are told so', async (t) => {
  const broker = await startBroker(t)
  const sites = [await createSite(t), await createSite(t)]
  const bridges = sites.map((site) => site.bridge(broker.url))
  const findEvicted = () => bridges.find(({ errors }) => errors.includes('has taken over'))
  await eventually('a bridge is evicted', () => findEvicted() !== undefined)
  t.match(findEvicted()?.errors, 'the same site name')
})
