// What the answers cost for a program that asks each second for ten minutes.

import type { Lyre, LyreOptions } from 'lyre'
import type * as Services from 'lyre/services'
import type { Figures } from '../../sheet.ts'
import type { Field, Situations } from '../field.ts'
import { keepBusy, startBehindNat, startHub } from '../neighbours.ts'
import { pollEachSecond } from '../polling.ts'
import { Zyre } from '../zyre.ts'

const DOOR_COUNT = 3

interface Lockable {
  lock(): boolean
}

export const QUESTIONS: Situations = {
  'panel-polls': {
    seedCount: 1,
    async play(field) {
      await startDoors(field)
      const panel = await field.start()
      await field.settle()
      return pollDoors(field, panel)
    },
  },

  /** A server of another service computes most of the time. */
  'panel-beside-busy-server': {
    seedCount: 1,
    async play(field) {
      const worker = await startServer(field, 'safe')
      await startDoors(field)
      const panel = await field.start()
      await field.settle()
      field.simulation.schedule(500, () => keepBusy(field, worker))
      return pollDoors(field, panel)
    },
  },

  /** No peer can vouch for the second network of the panel, and its calls have little time. */
  'panel-with-short-timeout': {
    seedCount: 1,
    async play(field) {
      await startDoors(field)
      const panel = await field.start({}, { subnet: ['lan', 'uplink'] })
      await field.settle()
      return pollDoors(field, panel, { timeoutMs: 500 })
    },
  },

  /** The gossip hub has lost power, and the other nodes stay connected. */
  'panel-without-hub': {
    seedCount: 1,
    async play(field) {
      const { hub, gossip } = await startHub(field)
      await startDoors(field, gossip)
      const panel = await field.start(gossip)
      await field.settle()
      field.simulation.crash(hub)
      await field.settle(90_000)
      return pollDoors(field, panel)
    },
  },

  /** Jobs make one call and stop, some of them before the panel has met them. */
  'panel-beside-jobs': {
    seedCount: 1,
    world: { links: { loss: 0.02, latencyMs: 3 } },
    async play(field) {
      await startDoors(field)
      const panel = await field.start()
      await field.settle()
      field.every(15_300, () => void runJob(field))
      return pollDoors(field, panel)
    },
  },

  /** A Zyre node behind a firewall greets all nodes, but none can dial it. */
  'panel-beside-blocked-zyre': {
    seedCount: 1,
    world: { fidelity: 'wire' },
    async play(field) {
      await startDoors(field)
      await new Zyre(field).start({ isDialable: false })
      const panel = await field.start()
      await field.settle()
      return pollDoors(field, panel)
    },
  },

  /** A display lists the values of the doors, and no peer can vouch for its second network. */
  'display-finds-values': {
    seedCount: 1,
    async play(field) {
      for (const door of await field.startMany(DOOR_COUNT)) door.set('door', 'open')
      const display = await field.start({}, { subnet: ['lan', 'uplink'] })
      await field.settle()
      return pollEachSecond(field, display, async () => {
        const { items, isComplete } = await display.findValues('door')
        return isComplete && items.length === DOOR_COUNT
      })
    },
  },

  /** Commands run on two laptops that cannot dial each other, and one asks who is there. */
  'laptop-beside-laptop': {
    seedCount: 1,
    async play(field) {
      const { gossip } = await startHub(field)
      const visitor = { ...gossip, headers: { 'lyre-visitor': 'yes' } }
      await startBehindNat(field, visitor)
      await field.settle()
      const laptop = await startBehindNat(field, visitor)
      return pollEachSecond(field, laptop, async () => (await laptop.synced()).isComplete)
    },
  },
}

async function startServer(field: Field, service: string, options?: LyreOptions): Promise<Lyre> {
  const { defineService, serve } = field.load<typeof Services>('lyre/services')
  const node = await field.start(options)
  serve(node, defineService<Lockable>(service), { lock: () => true })
  return node
}

async function startDoors(field: Field, options?: LyreOptions): Promise<void> {
  for (let count = 0; count < DOOR_COUNT; count++) await startServer(field, 'door', options)
}

async function runJob(field: Field): Promise<void> {
  const { defineService, use } = field.load<typeof Services>('lyre/services')
  const job = await field.start({}, { machine: 'cron' })
  await use(job, defineService<Lockable>('door')).lock()
  await job.stop()
}

/** Polls with all(). A right answer has a reply of each door, and no error. */
function pollDoors(
  field: Field,
  panel: Lyre,
  options: { readonly timeoutMs?: number } = {},
): Promise<Figures> {
  const { all, defineService } = field.load<typeof Services>('lyre/services')
  const doors = all(panel, defineService<Lockable>('door'), options)
  return pollEachSecond(field, panel, async () => {
    const replies: Services.Reply<boolean>[] = []
    for await (const reply of doors.lock()) replies.push(reply)
    return replies.length === DOOR_COUNT && replies.every(({ value }) => value)
  })
}
