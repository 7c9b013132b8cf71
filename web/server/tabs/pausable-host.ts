// A host that can suspend its node, as if the process were stopped. Peers, also Zyre ones, notice
// the silence by their normal timeouts.

import type { Host, Stream, StreamHandlers, Timer } from '../../../src/host/host.ts'

/** Holds back everything that would make a node run. */
export class SleepingHost {
  readonly host: Host
  /** What has to happen when the node wakes. Undefined while it is awake. */
  #waiting: (() => void)[] | undefined

  constructor(real: Host) {
    const { clock, datagrams, streams } = real
    this.host = derive(real, {
      clock: derive(clock, { timer: (callback) => this.#timer(real, callback) }),
      datagrams: {
        open: (options, handlers) =>
          datagrams.open(options, {
            receive: (bytes, from) => this.#waiting ?? handlers.receive(bytes, from),
            fail: (error) => handlers.fail(error),
          }),
      },
      streams: {
        listen: (at, accept) =>
          streams.listen(at, (stream) => {
            let handlers: StreamHandlers
            this.#whenAwake(() => {
              handlers = accept(stream)
            })
            return this.#guard(
              () => stream,
              () => handlers,
            )
          }),
        connect: (to, handlers) => {
          const stream: Stream = streams.connect(
            to,
            this.#guard(
              () => stream,
              () => handlers,
            ),
          )
          return stream
        },
      },
    })
  }

  sleep(): void {
    this.#waiting ??= []
  }

  wake(): void {
    const waiting = this.#waiting ?? []
    this.#waiting = undefined
    for (const act of waiting) this.#whenAwake(act)
  }

  #whenAwake(act: () => void): void {
    if (this.#waiting === undefined) act()
    else this.#waiting.push(act)
  }

  #timer({ clock }: Host, callback: () => void): Timer {
    let isDue = false
    const timer = clock.timer(() => {
      isDue = true
      this.#whenAwake(() => {
        if (!isDue) return
        isDue = false
        callback()
      })
    })
    return {
      set(at) {
        isDue = false
        timer.set(at)
      },
    }
  }

  #guard(stream: () => Stream, handlers: () => StreamHandlers): StreamHandlers {
    return {
      open: () => this.#whenAwake(() => handlers().open()),
      drain: () => this.#whenAwake(() => handlers().drain()),
      close: (...why) => this.#whenAwake(() => handlers().close(...why)),
      receive: (bytes) => {
        if (this.#waiting !== undefined) {
          // Backpressure: further data waits at the sender.
          stream().pause()
          this.#whenAwake(() => stream().resume())
        }
        this.#whenAwake(() => handlers().receive(bytes))
      },
    }
  }
}

/** An object with some members replaced. The other methods still run on the original. */
function derive<Whole extends object>(original: Whole, changes: Partial<Whole>): Whole {
  return new Proxy(original, {
    get(_, key) {
      const member: unknown = Reflect.get(key in changes ? changes : original, key)
      return typeof member === 'function' ? member.bind(original) : member
    },
  })
}
