// What the answers cost for a program that asks each second for ten minutes.

import type { Lyre, LyreOptions } from 'lyre'
import type * as Services from 'lyre/services'
import type { Figures } from '../../sheet.ts'
import type { Field, Situations } from '../field.ts'
import { pollEachSecond } from '../polling.ts'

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
