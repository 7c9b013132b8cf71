/**
 * Nodes with defects that the checker has to find. Each mutant replaces methods of classes that all
 * nodes of this process share, so the product needs no hooks for them.
 */

import { LogBatchSender } from '../../protocol/log/log-batch-sender.ts'
import { SlowPrograms } from '../../protocol/peers/delivery/slow-programs.ts'
import { Harmony } from '../../protocol/peers/harmony.ts'
import { StalledSessions } from '../../protocol/peers/liveness/stalled-sessions.ts'
import { Mailbox } from '../../protocol/peers/peer/mailbox.ts'
import { Flow } from '../../protocol/peers/sending/flow.ts'
import { Caller } from '../../protocol/services/caller.ts'
import { Delays } from '../../protocol/values/delays.ts'
import type { Invariant } from '../../sim/checker/findings.ts'
import type { WorkloadName } from '../../sim/runs/workloads.ts'
import { BeaconDiscovery } from '../../src/node/discovery/beacon-discovery.ts'
import { EventStream } from '../../src/node/events/event-stream.ts'
import { LateReaders } from '../../src/node/events/late-readers.ts'
import { ListQueries } from '../../src/node/lists/list-queries.ts'
import { Lyre } from '../../src/node/lyre.ts'
import { Lifecycle } from '../../src/node/run/lifecycle.ts'
import { Membership } from '../../src/node/security/membership.ts'
import { ValueDelivery } from '../../src/node/stopping/value-delivery.ts'
import { Mesh } from '../../src/node/transport/mesh.ts'
import { Values } from '../../src/node/values/values.ts'
import { Problems } from '../../src/node/warnings/problems.ts'

export type Mutant = {
  readonly name: string
  /** The checker may find any of these first. */
  readonly breaks: readonly Invariant[]
  /** The options of the run. Default: `soak` without faults. */
  readonly faults?: string
  readonly workload?: WorkloadName
  readonly fidelity?: 'wire' | 'message'
  /** For a defect that shows only in rare runs. */
  readonly seeds?: readonly number[]
  /**
   * Replaces the methods.
   * @returns a function that restores them.
   */
  readonly make: () => () => void
}

type Methods = Record<string, (...args: never[]) => unknown>

/**
 * Wraps a method.
 * @returns a function that restores it.
 */
function wrap(
  prototype: object,
  name: string,
  around: (original: (...args: never[]) => unknown, self: object, args: never[]) => unknown,
): () => void {
  const methods = prototype as Methods
  const original = methods[name] as Methods[string]
  methods[name] = function (this: object, ...args: never[]) {
    return around(original.bind(this), this, args)
  }
  return () => {
    methods[name] = original
  }
}

const ended = new WeakSet<EventStream>()

/** An effect of Harmony, which may be about a peer. */
type AnyEffect = {
  type: string
  connection?: number
  peer?: { uuid: string }
  cause?: string
  content?: Uint8Array[]
}
type AnyMessage = { command: { type: string; status?: number }; sequence: number }
type AnyLetter = { type: string }

/** Changes the effects of each Harmony. `change` returns undefined to remove an effect. */
function effects(change: (effect: AnyEffect, self: object) => AnyEffect | undefined): () => void {
  return wrap(Harmony.prototype, 'pollEffect', (original, self) => {
    for (;;) {
      const effect = original() as AnyEffect | undefined
      if (effect === undefined) return undefined
      const changed = change(effect, self)
      if (changed !== undefined) return changed
    }
  })
}

/** Repeats the chosen effects. */
function twice(choose: (effect: AnyEffect) => boolean): () => void {
  const again = new WeakMap<object, AnyEffect>()
  return wrap(Harmony.prototype, 'pollEffect', (original, self) => {
    const repeated = again.get(self)
    again.delete(self)
    if (repeated !== undefined) return repeated
    const effect = original() as AnyEffect | undefined
    if (effect !== undefined && choose(effect)) again.set(self, effect)
    return effect
  })
}

/** Changes the messages that a mailbox writes. `change` returns undefined to remove a message. */
function messages(change: (message: AnyMessage) => AnyMessage | undefined): () => void {
  const told = new WeakMap<object, number>()
  const field = Object.getOwnPropertyDescriptor(Mailbox.prototype, 'sequence')
  const sequenceOf = (self: object): number => field?.get?.call(self)
  Object.defineProperty(Mailbox.prototype, 'sequence', {
    configurable: true,
    get(this: object) {
      return told.get(this) ?? sequenceOf(this)
    },
  })
  return all(
    () => Object.defineProperty(Mailbox.prototype, 'sequence', field ?? {}),
    // Without a direct connection to the wire, the mailbox is asked for each message.
    wrap(Mailbox.prototype, 'attach', () => undefined),
    wrap(Mailbox.prototype, 'poll', (original, self) => {
      const command = original() as AnyMessage['command'] | undefined
      const message = command && change({ command, sequence: sequenceOf(self) })
      told.set(self, message?.sequence ?? sequenceOf(self))
      return message?.command
    }),
  )
}

function all(...restores: readonly (() => void)[]): () => void {
  return () => {
    for (const restore of restores) restore()
  }
}

/** Returns true at each `count`th call. */
function nth(count: number): () => boolean {
  let calls = 0
  return () => ++calls % count === 0
}

/** Changes the time that each Harmony gets. */
function timeouts(change: (ms: number) => number): () => void {
  // Its timeouts are private, but a wrong time has the same effect.
  const restores = ['handleTimeout'].map((name) =>
    wrap(Harmony.prototype, name, (original, _self, args) => {
      const at = args.length - 1
      const changed = [...args] as unknown[]
      changed[at] = change(args[at] as unknown as number)
      return original(...(changed as never[]))
    }),
  )
  return all(...restores)
}

export const MUTANTS: readonly Mutant[] = [
  {
    name: 'begins with sequence 2',
    breaks: ['I8'],
    make: () =>
      messages((message) =>
        message.command.type === 'hello' ? { ...message, sequence: 2 } : message,
      ),
  },
  {
    name: 'emits enter for each node that it discovers',
    breaks: ['I2', 'I3'],
    make: () => {
      const told = new WeakMap<object, AnyEffect>()
      const restores = [
        wrap(Harmony.prototype, 'handleDiscovered', (original, self, args) => {
          const { uuid, endpoint } = args[0] as unknown as { uuid: string; endpoint: string }
          const peer = { uuid, endpoint, name: '', headers: {}, groups: [], state: 'entered' }
          if (!told.has(self)) told.set(self, { type: 'enter', peer })
          return original(...args)
        }),
        wrap(Harmony.prototype, 'pollEffect', (original, self) => {
          const effect = told.get(self)
          if (effect?.type !== 'enter') return original()
          told.set(self, { type: 'told' })
          return effect
        }),
      ]
      return all(...restores)
    },
  },
  {
    name: 'enters twice',
    breaks: ['I3'],
    make: () => twice((effect) => effect.type === 'enter'),
  },
  {
    name: 'forgets an exit',
    breaks: ['I3', 'I8'],
    workload: 'book',
    make: () => effects((effect) => (effect.type === 'exit' ? undefined : effect)),
  },
  {
    name: 'reports a leave as a join',
    breaks: ['I3', 'I6'],
    workload: 'book',
    make: () =>
      effects((effect) => (effect.type === 'leave' ? { ...effect, type: 'join' } : effect)),
  },
  {
    name: 'doubles a message',
    breaks: ['I4'],
    workload: 'book',
    make: () => twice((effect) => effect.type === 'whisper'),
  },
  {
    name: 'reorders what it writes',
    breaks: ['I4'],
    workload: 'book',
    make: () => {
      const kept = new WeakMap<object, unknown>()
      const choose = nth(7)
      return wrap(Mailbox.prototype, 'push', (original, self, args) => {
        const letter = args[0] as unknown as AnyLetter
        const isContent = letter.type === 'whisper' || letter.type === 'shout'
        if (isContent && !kept.has(self) && choose()) {
          kept.set(self, letter)
          return false
        }
        const told = original(...args)
        const before = kept.get(self)
        if (!isContent || before === undefined) return told
        kept.delete(self)
        return original(before as never) || told
      })
    },
  },
  {
    name: 'skips a sequence number',
    breaks: ['I9'],
    workload: 'book',
    make: () => {
      const choose = nth(40)
      return messages((message) =>
        choose() && message.command.type !== 'hello'
          ? { ...message, sequence: (message.sequence + 1) & 0xffff }
          : message,
      )
    },
  },
  {
    name: 'drops some messages that arrive',
    breaks: ['I4', 'I5', 'I19'],
    workload: 'book',
    make: () => {
      const choose = nth(20)
      return effects((effect) => (effect.type === 'whisper' && choose() ? undefined : effect))
    },
  },
  {
    name: 'accepts a whisper and never sends it',
    breaks: ['I4', 'I5', 'I19'],
    workload: 'book',
    make: () => {
      const choose = nth(20)
      return wrap(Harmony.prototype, 'whisper', (original, _self, args) =>
        choose() ? 1 : original(...args),
      )
    },
  },
  {
    name: 'delivers to the wrong peer',
    breaks: ['I4', 'I5', 'I19'],
    workload: 'book',
    make: () => {
      const choose = nth(20)
      return wrap(Harmony.prototype, 'whisper', (original, self, args) => {
        const [peer] = (self as Harmony).peers()
        if (peer === undefined || !choose()) return original(...args)
        return original(...([peer.uuid, ...args.slice(1)] as never[]))
      })
    },
  },
  {
    name: 'drops some joins of its peers',
    breaks: ['I6', 'I3'],
    workload: 'book',
    make: () => {
      const choose = nth(10)
      return effects((effect) => (effect.type === 'join' && choose() ? undefined : effect))
    },
  },
  {
    name: 'does not announce some of its joins',
    breaks: ['I6'],
    workload: 'book',
    make: () => {
      const choose = nth(10)
      return wrap(Mailbox.prototype, 'push', (original, _self, args) => {
        const { type } = args[0] as unknown as AnyLetter
        return type === 'join' && choose() ? false : original(...args)
      })
    },
  },
  {
    name: 'reports one receiver of a shout too few',
    breaks: ['I6', 'I5', 'I19'],
    workload: 'book',
    make: () =>
      wrap(Harmony.prototype, 'shout', (original, _self, args) =>
        Math.max(0, (original(...args) as number) - 1),
      ),
  },
  {
    name: 'shows a peer under another name',
    breaks: ['I2'],
    make: () =>
      effects((effect) => {
        const { type, peer } = effect
        if (type !== 'enter' || peer === undefined) return effect
        return { ...effect, peer: { ...peer, name: 'nobody' } }
      }),
  },
  {
    name: 'loses the last of several frames',
    breaks: ['I4', 'I5', 'I19'],
    workload: 'book',
    make: () =>
      effects((effect) => {
        const { content } = effect
        if (content === undefined || content.length < 2) return effect
        return { ...effect, content: content.slice(0, -1) }
      }),
  },
  {
    name: 'sends too few beacons',
    breaks: ['I13'],
    make: () =>
      all(
        wrap(BeaconDiscovery.prototype, 'pollTimeout', (original) => (original() as number) + 500),
        // Subtracting the delay again could round below the due time, and the timer would spin.
        wrap(BeaconDiscovery.prototype, 'handleTimeout', (original, self, [now]) =>
          now >= (self as BeaconDiscovery).pollTimeout() ? original(now) : undefined,
        ),
      ),
  },
  {
    name: 'does not see some peers',
    breaks: ['I8', 'I3', 'I6'],
    make: () =>
      effects((effect) =>
        effect.peer !== undefined && effect.peer.uuid < '8' ? undefined : effect,
      ),
  },
  {
    name: 'lets a healthy peer go',
    breaks: ['I9'],
    make: () => {
      const choose = nth(50)
      return wrap(Harmony.prototype, 'handleMessage', (original, _self, args) => {
        const message = args[1] as unknown as { sequence: number }
        const changed = { ...message, sequence: message.sequence + 7 }
        return original(...(choose() ? ([args[0], changed, args[2]] as never[]) : args))
      })
    },
  },
  {
    name: 'exits early',
    breaks: ['I9', 'I10'],
    faults: 'partition=halves',
    make: () => timeouts((now) => now * 1.5),
  },
  {
    name: 'exits late',
    breaks: ['I3', 'I8'],
    faults: 'partition=halves',
    fidelity: 'wire',
    make: () =>
      effects((effect) =>
        effect.type === 'exit' && effect.cause === 'expired' ? undefined : effect,
      ),
  },
  {
    name: 'pings without end',
    breaks: ['I13'],
    make: () =>
      effects((effect, self) => {
        const { type, connection = 0 } = effect
        const mailbox = type === 'zmtp-ping' ? (self as Harmony).mailbox(connection) : undefined
        // Only idle peers get them, so that the answers cause no further pings.
        if (!mailbox?.settled) return effect
        for (let count = 0; count < 200; count++) {
          mailbox.push({ type: 'ping', bytes: 0, referenceCount: 0 })
        }
        return effect
      }),
  },
  {
    name: 'dials new peers too late',
    breaks: ['I11', 'I8'],
    make: () => {
      const first = new WeakMap<object, number>()
      return wrap(Harmony.prototype, 'handleDiscovered', (original, self, args) => {
        const now = args[1] as unknown as number
        if (!first.has(self)) first.set(self, now)
        return now - (first.get(self) as number) < 4_000 ? undefined : original(...args)
      })
    },
  },
  {
    name: 'leaks connections',
    // A leaked connection still answers pings, so its other side may never greet again.
    breaks: ['I8', 'I9', 'I12', 'I13'],
    faults: 'pause=3m',
    make: () => effects((effect) => (effect.type === 'close' ? undefined : effect)),
  },
  {
    name: 'throws',
    breaks: ['I14'],
    make: () => {
      const choose = nth(50)
      return wrap(Harmony.prototype, 'handleMessage', (original, _self, args) => {
        if (choose()) throw new RangeError('broken on purpose')
        return original(...args)
      })
    },
  },
  {
    name: 'holds messages back for some seconds',
    breaks: ['I10', 'I15', 'I5', 'I6', 'I17'],
    make: () => {
      let now = 0
      return all(
        // No message goes to a link directly, so that the mailbox is asked for all of them.
        wrap(Mailbox.prototype, 'attach', () => undefined),
        wrap(Harmony.prototype, 'handleTimeout', (original, _self, args) => {
          now = args[0] as unknown as number
          return original(...args)
        }),
        wrap(Harmony.prototype, 'mailbox', (original, _self, args) =>
          now % 10_000 < 7_000 && now > 10_000 ? undefined : original(...args),
        ),
      )
    },
  },
  {
    name: 'says no goodbye',
    breaks: ['I17', 'I9'],
    workload: 'book',
    make: () =>
      all(
        messages((message) => (message.command.type === 'goodbye' ? undefined : message)),
        wrap(Harmony.prototype, 'handleGoodbyeHint', () => undefined),
      ),
  },
  {
    name: 'keeps its connections after stop()',
    breaks: ['I17', 'I14'],
    workload: 'book',
    make: () => wrap(Mesh.prototype, 'stop', () => Promise.resolve()),
  },
  {
    name: 'counts no message as lost',
    breaks: ['I19', 'I5'],
    faults: 'crash',
    make: () =>
      wrap(Lyre.prototype, 'diagnostics', (original) => {
        const told = original() as { messages: { lost: number; confirmed: number } }
        const { lost, confirmed } = told.messages
        return { ...told, messages: { ...told.messages, lost: 0, confirmed: confirmed + lost } }
      }),
  },
  {
    name: 'accepts every network key',
    breaks: ['I21'],
    workload: 'sealed',
    make: () =>
      all(
        wrap(Membership.prototype, 'accepts', () => true),
        wrap(Membership.prototype, 'sharesKeyWith', () => true),
      ),
  },
  {
    name: 'has a network key and does not encrypt',
    breaks: ['I21'],
    workload: 'sealed',
    // Members then find each other through programs without the key.
    faults: 'partition=halves',
    fidelity: 'wire',
    make: () =>
      all(
        wrap(Membership.prototype, 'dial', (_original, _self, [inner]) => inner),
        wrap(Membership.prototype, 'accept', (_original, _self, [inner]) => inner),
      ),
  },
  {
    name: 'does not accept the former network key',
    breaks: ['I8'],
    workload: 'sealed',
    make: () =>
      all(
        wrap(Membership.prototype, 'accepts', (_original, self, [key]) => {
          const { publicKeyBytes } = self as Membership
          return String(key) === String(publicKeyBytes)
        }),
        wrap(Membership.prototype, 'sharesKeyWith', (_original, self, [other]) => {
          return (self as Membership).publicKey === (other as unknown as Membership).publicKey
        }),
      ),
  },
  {
    name: 'counts unconfirmed messages as confirmed',
    breaks: ['I5', 'I19'],
    workload: 'book',
    faults: 'reset=500ms,latency=60ms',
    make: () =>
      wrap(Mailbox.prototype, 'endSession', (original, self) => {
        const mailbox = self as Mailbox
        mailbox.confirm(mailbox.mark())
        return original()
      }),
  },
  {
    name: 'does not say that a contact stands still',
    breaks: ['I22'],
    faults: 'mtu',
    make: () => wrap(StalledSessions.prototype, 'list', () => []),
  },
  {
    name: 'keeps a problem whose cause is gone',
    breaks: ['I23'],
    faults: 'mtu',
    make: () => wrap(Problems.prototype, 'keep', () => {}),
  },
  {
    name: 'calls its answer complete at once',
    breaks: ['I25'],
    workload: 'questions',
    // In a calm network, the search of the start has found all nodes already.
    faults: 'loss=0.3',
    make: () => wrap(Lyre.prototype, 'synced', async () => ({ isComplete: true, missing: [] })),
  },
  {
    name: 'ends its search at once',
    breaks: ['I26'],
    workload: 'obvious',
    make: () =>
      wrap(ListQueries.prototype, 'sync', async () => ({ isComplete: true, missing: [] })),
  },
  {
    name: 'drops the messages that wait for a loop when it stops',
    breaks: ['I27'],
    workload: 'obvious',
    seeds: [7, 9],
    make: () =>
      wrap(EventStream.prototype, 'end', (original, self: EventStream) => {
        const isFirst = !ended.has(self)
        ended.add(self)
        return isFirst ? self.return() : original()
      }),
  },
  {
    name: 'drops messages whose senders could not know better',
    breaks: ['I27'],
    workload: 'obvious',
    make: () => wrap(Flow.prototype, 'isExcused', () => false),
  },
  {
    name: 'breaks no circle',
    breaks: ['I31'],
    workload: 'obvious',
    make: () => wrap(SlowPrograms.prototype, 'isInCircle', () => false),
  },
  {
    name: 'lets no loop finish after a signal',
    breaks: ['I28'],
    workload: 'obvious',
    seeds: [6, 9],
    make: () => wrap(EventStream.prototype, 'waitingMessages', () => []),
  },
  {
    name: 'takes a signal for a call of stop()',
    breaks: ['I28'],
    workload: 'obvious',
    seeds: [6, 9],
    make: () => wrap(Lifecycle.prototype, 'noteSignal', () => {}),
  },
  {
    name: 'tells late listeners nothing of the present state',
    breaks: ['I29'],
    workload: 'obvious',
    make: () => wrap(LateReaders.prototype, 'add', () => {}),
  },
  {
    name: 'gives a kept value one second at a stop',
    breaks: ['I30'],
    workload: 'obvious',
    faults: 'partition',
    make: () => wrap(ValueDelivery.prototype, 'share', () => []),
  },
  {
    name: 'lets any subscriber confirm a kept value',
    breaks: ['I30'],
    workload: 'obvious',
    faults: 'partition',
    make: () => wrap(Values.prototype, 'isReader', () => false),
  },
  {
    name: 'waits for a viewer of its log at a stop',
    breaks: ['I30'],
    workload: 'obvious',
    faults: 'partition',
    seeds: [6, 9],
    make: () =>
      wrap(LogBatchSender.prototype, 'handleSubscription', (original, _, args) => {
        const [uuid, subscription, instant] = args
        return original(uuid, { ...subscription, keeps: true }, instant)
      }),
  },
  {
    name: 'calls hooks only after the handler of a signal',
    breaks: ['I28'],
    workload: 'obvious',
    make: () =>
      wrap(Lyre.prototype, 'beforeStop', (_, self: Lyre, [hook]) => self.onStop('flush', hook)),
  },
  {
    name: 'fails the calls that never left',
    breaks: ['I32'],
    workload: 'obvious',
    seeds: [5, 13],
    make: () => wrap(Caller.prototype, 'handleUnsent', () => {}),
  },
  {
    name: 'leaves the wait of a value out of its age',
    breaks: ['I33'],
    workload: 'obvious',
    make: () => wrap(Delays.prototype, 'measure', () => 0),
  },
  {
    name: 'writes into dead connections after a block',
    breaks: ['I27', 'I32'],
    workload: 'obvious',
    seeds: [13],
    make: () => wrap(Mesh.prototype, 'withhold', () => {}),
  },
  {
    name: 'emits stop before it has stopped reading',
    breaks: ['I28'],
    workload: 'obvious',
    make: () =>
      wrap(Lyre.prototype, 'stop', (original, self: Lyre, args) => {
        self.emit('stop', { type: 'stop' })
        return original(...args)
      }),
  },
]
