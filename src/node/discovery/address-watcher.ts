// Chooses the interfaces of a node, opens an inbox on each, and follows changes. Every two seconds
// it compares the addresses of the machine, and detects whether the machine or the process slept:
// operating systems do not report that. A lost address may return within seconds, so its
// connections are kept for a while, unless another address has replaced it.

import { isLinkLocal } from '../../../protocol/base/addresses.ts'
import {
  formatEndpoint,
  type OwnEndpoint,
  parseEndpoint,
  publicEndpoint,
} from '../../../protocol/base/endpoints.ts'
import { isAlmostDue } from '../../../protocol/base/time.ts'
import { prefixOf } from '../../../protocol/discovery/subnets.ts'
import { createWarning } from '../../base/warn.ts'
import { NetworkError, UsageError } from '../../errors.ts'
import type { Host, NetworkInterface } from '../../host/host.ts'
import type { InboxAddress, NodeAddresses } from '../node-addresses.ts'
import type { PortRange } from '../transport/inbox-ports.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'
import { failureCodeOf } from './failure-codes.ts'
import {
  chooseInterfaces,
  type InterfaceChoice,
  isOffline,
  isSame,
  listInterfaces,
  type SkippedInterface,
  withAdviceToWait,
} from './interfaces.ts'

/** The addresses that a node uses. */
export interface AddressState extends NodeAddresses {
  readonly choice: InterfaceChoice
  readonly ownEndpoints: readonly OwnEndpoint[]
}

/** The settings about addresses. */
export interface AddressWatcherOptions {
  readonly interfaces: readonly string[]
  readonly ipv6: boolean | undefined
  readonly awaitInterface?: boolean
  readonly mailboxPorts: PortRange
  readonly advertise: string | undefined
}

/** Opens and closes inboxes, as the mesh does. */
export interface Inboxes {
  /**
   * Opens an inbox at this address, unless one is open there.
   * @returns its port.
   */
  listen(address: string, ports: PortRange): Promise<number>
  /** Accepts no more connections at this address. Existing connections stay open. */
  unlisten(address: string): void
  /** Closes the inbox and its connections. */
  leave(address: string): void
}

/** The result of check(). */
export interface AddressCheck {
  /** How long the machine or the process slept. 0 if it did not, or only for a moment. */
  readonly sleptMs: number
  /** Whether to call follow(). */
  readonly mustFollow: boolean
}

/** The result of follow(). */
export interface Move {
  /** Whether the node's addresses or ports have changed. */
  readonly isElsewhere: boolean
  /** A lost address has returned. Its old sockets may no longer receive anything. */
  readonly isBack: boolean
  /** Why the node could not move to new addresses. Empty if nothing failed. */
  readonly failure: string
}

type Unlisted = NonNullable<InterfaceChoice['unlisted']>

/**
 * How often to poll the addresses. Listing them takes a tenth of a millisecond, and they seldom
 * change.
 */
const CHECK_INTERVAL_MS = 2_000
/**
 * The shortest delay that counts as a sleep. A shorter one means that the process was only busy.
 */
const SLEEP_MIN_MS = 5_000
/**
 * How long a lost address is kept, because a cable may be plugged in again, or WiFi may roam to
 * another access point.
 */
const GRACE_MS = 10_000

/**
 * The state of a node that has had no interface since its start. This endpoint is never announced
 * to peers.
 */
const OFFLINE: AddressState = {
  choice: { chosen: [], skipped: [] },
  inboxAddresses: [],
  ownEndpoints: [],
  endpoint: 'tcp://0.0.0.0:0',
}

/** The addresses of one node, from one start to the next stop. */
export class AddressWatcher {
  readonly #host: Host
  readonly #options: AddressWatcherOptions
  readonly #inboxes: Inboxes
  #situation: AddressState | undefined
  /** The last list of interfaces. */
  #interfaces: readonly NetworkInterface[] = []
  /** Set if the operating system has refused to list the interfaces. */
  #unlisted: (Omit<Unlisted, 'msAgo'> & { readonly at: number }) | undefined
  /** The interfaces at the last check, as a string for comparison. */
  #fingerprint = ''
  /** The time of the last check, by the monotonic clock and by the wall clock. */
  #checkedAt = 0
  #wallAt = 0
  /** When each lost address was first missing. */
  readonly #gone = new Map<string, number>()
  /** The `heard` argument of the last check(). See {@link InterfacePreferences}. */
  #heard: readonly string[] = []
  #isDueNow = false
  /** Wakes open() while it waits for an interface. */
  #endPause: (() => void) | undefined
  #abandoned: { readonly reason: unknown } | undefined
  /** Whether an inbox failed to open on a chosen interface, so that the next check tries again. */
  #isPartial = false

  constructor(host: Host, options: AddressWatcherOptions, inboxes: Inboxes) {
    this.#host = host
    this.#options = options
    this.#inboxes = inboxes
  }

  /** The current addresses. Available after open(). */
  get addressState(): AddressState {
    return this.#situation as AddressState
  }

  /**
   * Opens an inbox on each interface. With `awaitInterface`, it warns and waits for a fitting
   * interface. Otherwise, if the machine is offline, it warns and returns a state without
   * addresses.
   * @throws UsageError if no interface has the wanted name, NetworkError if no inbox can be opened;
   *   the reason of `signal` or abandon().
   */
  async open(signal?: AbortSignal, warn?: (warning: WarningEvent) => void): Promise<AddressState> {
    const abort = () => this.abandon(signal?.reason)
    signal?.addEventListener('abort', abort)
    if (signal?.aborted) abort()

    try {
      for (let count = 0; ; count++) {
        try {
          return await this.#open()
        } catch (error) {
          if (!isAbsent(error)) throw error
          const warnOf = (code: WarningEvent['code'], plan: string) =>
            warn?.(createWarning(code, `${error.message}; ${plan}`))
          if (!this.#options.awaitInterface) {
            if (!isOffline(this.#interfaces, this.#options.interfaces))
              throw withAdviceToWait(error)
            this.#situation = OFFLINE
            // Retry at each check, because a listed address may become usable while the list stays
            // the same.
            this.#isPartial = error instanceof NetworkError
            warnOf('no-interface', 'the node joins the network when an interface comes up')
            return OFFLINE
          }

          if (this.#abandoned !== undefined) throw this.#abandoned.reason
          if (count === 0) warnOf('interface-awaited', 'the node waits for it')
          await this.#pause()
        }
      }
    } finally {
      signal?.removeEventListener('abort', abort)
    }
  }

  /** Makes open() reject with `reason` instead of waiting for an interface. */
  abandon(reason: unknown): void {
    this.#abandoned ??= { reason }
    this.#endPause?.()
  }

  async #pause(): Promise<void> {
    const { clock } = this.#host
    const timer = clock.timer(() => this.#endPause?.())
    await new Promise<void>((resolve) => {
      this.#endPause = resolve
      timer.set(clock.now() + CHECK_INTERVAL_MS)
    })
    timer.set(Number.POSITIVE_INFINITY)
    this.#endPause = undefined
  }

  async #open(): Promise<AddressState> {
    const interfaces = listInterfaces(this.#host, this.#options.interfaces)
    this.#interfaces = interfaces
    this.#remember(interfaces)
    this.#situation = await this.#listen(this.#choose(interfaces, []), interfaces)
    return this.#situation
  }

  /** Makes the next check due at once. */
  checkSoon(): void {
    this.#isDueNow = true
  }

  /**
   * Compares the addresses of the machine with those at the last check. Does nothing until
   * shortly before pollTimeout().
   * @param heard see {@link InterfaceChoice}.
   */
  check(now: number, heard: readonly string[] = []): AddressCheck | undefined {
    if (!isAlmostDue(now, this.pollTimeout(), CHECK_INTERVAL_MS)) return undefined
    const elapsedMs = now - this.#checkedAt
    // While a machine sleeps, only the wall clock goes on. While a process is paused, both do.
    const lateMs = elapsedMs - CHECK_INTERVAL_MS
    const jumpMs = this.#host.clock.wall() - this.#wallAt - elapsedMs
    const restMs = Math.max(lateMs, jumpMs)
    const sleptMs = restMs >= SLEEP_MIN_MS ? restMs : 0
    const seen = this.#fingerprint
    const isHeardElsewhere = heard.join() !== this.#heard.join()
    this.#heard = heard
    this.#remember(this.#list())
    const isOver = [...this.#gone.values()].some((since) => now - since >= GRACE_MS)
    const hasChanged = seen !== this.#fingerprint || isHeardElsewhere
    return { sleptMs, mustFollow: hasChanged || this.#isPartial || isOver }
  }

  /** The time of the next check. */
  pollTimeout(): number {
    return this.#isDueNow ? this.#checkedAt : this.#checkedAt + CHECK_INTERVAL_MS
  }

  /**
   * Moves the inboxes to the machine's current addresses. If no address fits, the node keeps its
   * old ones.
   */
  async follow(): Promise<Move> {
    const interfaces = this.#list()
    const before = this.addressState

    let isBack = false
    for (const address of this.#gone.keys()) {
      if (!interfaces.some((found) => found.address === address)) continue
      isBack = true
      this.#gone.delete(address)
    }

    for (const { chosen } of before.inboxAddresses) {
      // A socket at a link-local address is tied to the interface index, so it has to be reopened
      // if that changes.
      const now = interfaces.find(({ address }) => address === chosen.address)
      if (now === undefined || now.index === chosen.index) continue
      isBack = true
      this.#inboxes.leave(chosen.address)
    }

    let failure = ''
    try {
      this.#situation = await this.#listen(
        this.#choose(interfaces, before.inboxAddresses),
        interfaces,
      )
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof UsageError)) throw error
      failure = error.message
      this.#isPartial = error instanceof NetworkError
    }

    this.#leave(before.inboxAddresses, interfaces)
    return { isElsewhere: !isSamePlace(before, this.addressState), isBack, failure }
  }

  /** The interfaces that the node uses, and the others with reasons. */
  diagnostics(): InterfaceChoice {
    const { choice } = this.addressState
    if (this.#unlisted === undefined) return choice
    const { at, ...unlisted } = this.#unlisted
    return { ...choice, unlisted: { ...unlisted, msAgo: this.#host.clock.now() - at } }
  }

  /**
   * Lists the interfaces, or returns the last list on failure. Listing needs a file descriptor, and
   * those may run out for a moment.
   */
  #list(): readonly NetworkInterface[] {
    try {
      this.#interfaces = this.#host.interfaces()
    } catch (error) {
      const count = (this.#unlisted?.count ?? 0) + 1
      const code = failureCodeOf(error)
      const at = this.#host.clock.now()
      this.#unlisted = { count, error: (error as Error).message, code, at }
    }
    return this.#interfaces
  }

  #remember(interfaces: readonly NetworkInterface[]): void {
    const { clock } = this.#host
    this.#checkedAt = clock.now()
    this.#isDueNow = false
    this.#wallAt = clock.wall()
    this.#fingerprint = interfaces
      .map(({ name, address, netmask, index }) => `${name} ${address} ${netmask} ${index}`)
      .join()
  }

  /** Prefers addresses that the node already uses. */
  #choose(
    interfaces: readonly NetworkInterface[],
    inboxAddresses: readonly InboxAddress[],
  ): InterfaceChoice {
    const { interfaces: wanted, ipv6 } = this.#options
    const held = inboxAddresses.map(({ chosen }) => chosen.address)
    return chooseInterfaces(interfaces, wanted, { ipv6, held, heard: this.#heard })
  }

  async #listen(
    { chosen, skipped }: InterfaceChoice,
    interfaces: readonly NetworkInterface[],
  ): Promise<AddressState> {
    const { advertise, mailboxPorts } = this.#options
    const inboxAddresses: InboxAddress[] = []
    const ownEndpoints: OwnEndpoint[] = []
    const failed: SkippedInterface[] = []
    let failure: unknown

    for (const found of chosen) {
      const { name, address } = found
      try {
        const port = await this.#inboxes.listen(address, mailboxPorts)
        const endpoint = advertise ?? formatEndpoint(address, port)
        inboxAddresses.push({ chosen: found, inboxPort: parseEndpoint(endpoint)?.port ?? port })
        ownEndpoints.push({ endpoint, bits: advertise === undefined ? prefixOf(found) : 0 })
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error
        failure ??= error
        failed.push({ name, address, code: 'cannot-listen', reason: error.message })
      }
    }

    const [ownEndpoint] = ownEndpoints
    if (ownEndpoint === undefined) throw failure

    // A new address may not be usable at once, so the next check tries again.
    this.#isPartial = failed.length > 0
    const choice = {
      chosen: inboxAddresses.map((inboxAddress) => inboxAddress.chosen),
      skipped: [...skipped, ...failed],
    }
    const isUsed = (address: string) => choice.chosen.some((one) => one.address === address)
    const unused = interfaces.filter(({ address }) => !isUsed(address))
    return {
      choice,
      inboxAddresses,
      ownEndpoints,
      endpoint: publicEndpoint(ownEndpoint.endpoint),
      unused,
    }
  }

  /** Closes inboxes at addresses that the machine has lost. */
  #leave(before: readonly InboxAddress[], interfaces: readonly NetworkInterface[]): void {
    const now = this.#host.clock.now()
    const { inboxAddresses } = this.addressState

    for (const { chosen } of before) {
      const { address } = chosen
      if (interfaces.some((found) => found.address === address)) {
        // The machine still has the address, but the node chose a better one. Existing connections
        // still work.
        if (!inboxAddresses.some((inboxAddress) => inboxAddress.chosen.address === address)) {
          this.#inboxes.unlisten(address)
        }
      } else if (interfaces.some((found) => isInPlaceOf(found, chosen))) {
        this.#inboxes.leave(address)
        this.#gone.delete(address)
      } else if (!this.#gone.has(address)) {
        this.#gone.set(address, now)
      }
    }

    for (const [address, since] of [...this.#gone]) {
      if (now - since < GRACE_MS) continue
      // The node has no other address, so it keeps the lost address until a new one replaces it.
      if (inboxAddresses.some((inboxAddress) => inboxAddress.chosen.address === address)) {
        this.#gone.set(address, now)
      } else {
        this.#inboxes.leave(address)
        this.#gone.delete(address)
      }
    }
  }
}

/** Whether waiting may help: no interface fits yet, or its address is not usable yet. */
function isAbsent(error: unknown): error is Error {
  if (error instanceof UsageError) return true
  if (!(error instanceof NetworkError)) return false
  const { cause } = error
  return cause instanceof Error && 'code' in cause && cause.code === 'EADDRNOTAVAIL'
}

/**
 * Whether an address may have replaced another. Link-local addresses exist beside other ones, so
 * they only replace each other.
 */
function isInPlaceOf(found: NetworkInterface, gone: NetworkInterface): boolean {
  const isAlike = found.name === gone.name && found.family === gone.family
  return isAlike && isLinkLocal(found.address) === isLinkLocal(gone.address)
}

function isSamePlace(one: AddressState, other: AddressState): boolean {
  if (one.endpoint !== other.endpoint || one.inboxAddresses.length !== other.inboxAddresses.length)
    return false
  return one.inboxAddresses.every(({ chosen, inboxPort }, index) => {
    const inboxAddress = other.inboxAddresses[index] as InboxAddress
    return isSame(chosen, inboxAddress.chosen) && inboxPort === inboxAddress.inboxPort
  })
}
