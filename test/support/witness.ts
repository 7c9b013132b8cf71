/** Checks all effects of one Harmony, and throws if one breaks a rule that always holds. */

import type { PeerEvent } from '../../protocol/peers/effects.ts'
import type { ConnectionId } from '../../protocol/peers/peer/connection-states.ts'
import { orderBrokenBy } from '../../sim/checker/event-order.ts'
import { type Deed, isEvent } from './harmony.ts'

type Watched = {
  readonly endpoint: string
  up: boolean
  /** 0 if the next message must be a HELLO. */
  sentSequence: number
  /** Whether a contact may continue over it, without a new HELLO. */
  continues: boolean
}

export class Witness {
  /** Connections that the machine knows as open: dialled, or accepted and up. */
  readonly connections = new Map<ConnectionId, Watched>()
  /** Entered peers by uuid, with their groups. */
  readonly present = new Map<string, Set<string>>()
  #dialledCount = 0

  get dials(): number {
    return [...this.connections.values()].filter(({ up }) => !up).length
  }

  /** A connection was accepted, or a dialled one is up. */
  up(connection: ConnectionId): void {
    const watched = this.connections.get(connection)
    if (watched === undefined) {
      this.connections.set(connection, {
        endpoint: '',
        up: true,
        sentSequence: 0,
        continues: false,
      })
    } else watched.up = true
  }

  see(effect: Deed): void {
    switch (effect.type) {
      case 'dial': {
        const { connection, endpoint } = effect
        expect(connection === ++this.#dialledCount, 'dialled connections are 1, 2, 3, ...')
        const endpoints = [...this.connections.values()].map((watched) => watched.endpoint)
        expect(!endpoints.includes(endpoint), `one link to ${endpoint}`)
        this.connections.set(connection, {
          endpoint,
          up: false,
          sentSequence: 0,
          continues: effect.continues !== undefined,
        })
        break
      }

      case 'send': {
        const watched = this.#open(effect.connection)
        const { up, sentSequence, continues } = watched
        expect(up && (effect.connection > 0 || continues), `${effect.connection} can be written to`)
        const isHello = effect.command.type === 'hello'
        if (sentSequence > 0 || !continues) {
          expect(isHello === (sentSequence === 0), 'HELLO first, and once')
          expect(effect.sequence === sentSequence + 1, `${effect.sequence} follows ${sentSequence}`)
        }
        watched.sentSequence = effect.sequence
        break
      }

      case 'hold':
      case 'resume':
        this.#open(effect.connection)
        break
      case 'zmtp-ping':
        this.#open(effect.connection)
        break
      case 'share':
        expect(effect.connection < 0, 'what is shared is an accepted connection')
        this.#open(effect.connection).continues = true
        break
      case 'close':
        this.#open(effect.connection)
        this.connections.delete(effect.connection)
        break
      default:
        if (isEvent(effect)) this.#hear(effect)
    }
  }

  #hear(event: PeerEvent): void {
    const { uuid, groups: listed } = event.peer
    const groups = this.present.get(uuid)
    const told = `${event.type} of ${uuid.slice(0, 4)}`
    const broken = orderBrokenBy(event, groups)
    expect(broken === undefined, `${broken}, at ${told}`)
    if (event.type === 'enter') this.present.set(uuid, new Set())
    else if (event.type === 'exit') this.present.delete(uuid)
    else if (event.type === 'join') {
      expect(listed.includes(event.group), told)
      groups?.add(event.group)
    } else if (event.type === 'leave') {
      expect(!listed.includes(event.group), told)
      groups?.delete(event.group)
    }
  }

  #open(connection: ConnectionId): Watched {
    const watched = this.connections.get(connection)
    if (watched === undefined) throw new Error(`connection ${connection} is not open`)
    return watched
  }
}

export function expect(holds: boolean, what: string): void {
  if (!holds) throw new Error(`does not hold: ${what}`)
}
