// Passes the key of a sealed network to another machine. Each machine runs a dedicated, unencrypted
// node; the pairing protocol itself keeps the key secret.
// Spec: pairing.md.

import { EventEmitter } from 'eventemitter3'
import type { Ciphers } from '../../../protocol/security/ciphers.ts'
import { PAIRING_PORT } from '../../../protocol/security/pairing.ts'
import {
  PairingMember,
  type PairingMemberEffect,
} from '../../../protocol/security/pairing-member.ts'
import {
  PairingNewcomer,
  type PairingOutcome,
} from '../../../protocol/security/pairing-newcomer.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import { checkInteger, checkSignal, checkType } from '../../base/argument-checks.ts'
import { type CallSite, captureSite, withSite } from '../../base/call-site.ts'
import { type OptionNames, refuseUnknownOptions } from '../../base/unknown-options.ts'
import { PairingError, TimeoutError, UsageError } from '../../errors.ts'
import type { Host } from '../../host/host.ts'
import { findDevicePath, readDeviceKey } from '../devices/device-key.ts'
import { checkDeviceName, checkNodes, checkRoles } from '../devices/list-editor.ts'
import type { Lyre } from '../lyre.ts'
import type { LyreOptions } from '../options/options.ts'
import { readKeyFile, writeKeyFile } from '../security/key-file.ts'
import {
  copyOfKey,
  formatForNewcomer,
  NetworkKey,
  needsDeviceKey,
  parseAsNewcomer,
} from '../security/network-key.ts'
import { AdmissionConversation, type PairingSide } from './admission-conversation.ts'
import { joinAsDevice } from './admission-newcomer.ts'
import {
  AdmissionOwner,
  type Admitted,
  type Describe,
  networkKeyOf,
  type OwnerKeys,
} from './admission-owner.ts'
import { pairingName } from './pairing-names.ts'
import { PairingNode } from './pairing-node.ts'

/**
 * The options that both sides of a pairing have. `scan`, `seeds` and `mailboxPort` are for networks
 * without broadcasts, and for firewalls.
 */
export interface PairingNetwork
  extends Pick<LyreOptions, 'interface' | 'mailboxPort' | 'scan' | 'seeds'> {
  /** The UDP port on which the two machines find each other. Default: 5669. */
  readonly beaconPort?: number | undefined
  /** Ends the pairing when it is aborted. */
  readonly signal?: AbortSignal | undefined
}

/** Options of openPairing(). */
export interface PairingOptions extends PairingNetwork, OwnerKeys {
  /**
   * Admits the other machine as a device with this name. Only an owner can. Default: it gets the
   * network key alone.
   */
  readonly as?: string | undefined
  /** With `as`: its roles. Default: none, or those that it has already. */
  readonly roles?: readonly string[] | undefined
  /** With `as`: the names that its nodes may have without a prefix. Default: as for `roles`. */
  readonly nodes?: readonly string[] | undefined
  /**
   * With `as`: the other machine replaces the broken device of that name, and inherits its roles
   * and names. The old device's key is revoked, but readers still get its feed entries.
   */
  readonly replace?: boolean | undefined
  /**
   * How long to wait for a machine, in milliseconds, 1 to 3,600,000. Default: 300,000, which is 5
   * minutes.
   */
  readonly forMs?: number | undefined
}

/** Options of pairWith(). */
export interface PairWithOptions extends PairingNetwork {
  /**
   * The name that the other machine shows beside its code. Needed only if several machines are
   * pairing.
   */
  readonly from?: string | undefined
  /**
   * What the other machine calls this one when it reports who joined. Default: two random words.
   */
  readonly name?: string | undefined
  /**
   * This machine's previous network key. If the network still accepts that key after a rotation,
   * this machine accepts it too, and stays in touch with machines that do not have the new key yet.
   */
  readonly formerKey?: NetworkKey | undefined
  /**
   * The path of the file in which to save the network key. A machine needs it to become a device,
   * because it then also saves its own key and the list. Default: nothing is saved.
   */
  readonly saveTo?: string | undefined
  /** The path of the device key. Default: `saveTo` with `.device` at its end. */
  readonly deviceKey?: string | undefined
  /** Called if this machine has become a device. */
  readonly onAdmitted?: ((device: Admitted) => void) | undefined
  /** How long to try, in milliseconds, 1 to 3,600,000. Default: 30,000, and with `scan` 120,000. */
  readonly timeoutMs?: number | undefined
}

/** The handlers of a {@link Pairing}. */
export interface PairingEvents {
  /**
   * The former code is no longer valid, because a machine used a wrong one or left. Show this one.
   */
  code: (code: string) => void
}

/** The surroundings of a pairing: those of this machine, or of a simulation. */
export interface PairingPlace {
  readonly host: Host
  readonly createLyre: (options: LyreOptions) => Lyre
}

const DURATION = { min: 1, max: 3_600_000 }
const JOIN_MS = 30_000
/**
 * The default timeout with `scan`. One round on the largest subnet takes 51 s, and longer while
 * other nodes scan.
 */
const SCAN_JOIN_MS = 120_000
/** Errors name at most this many machines. */
const NAMES_MAX = 10
export const NETWORK_OPTIONS: OptionNames<Omit<PairingNetwork, 'signal'>> = {
  interface: true,
  mailboxPort: true,
  scan: true,
  seeds: true,
  beaconPort: true,
}

/** The machine that got the key. */
export interface JoinedMachine {
  /** What it calls itself: the option `name` of pairWith(). */
  readonly name: string
  /** Set if it was admitted as a device. */
  readonly device?: Admitted
}

/** Admits the newcomer that has proved the code. */
type Admit = (conversation: AdmissionConversation) => Promise<Admitted>

/**
 * Starts a pairing. It is not a method, because programs only get pairings that have already
 * started.
 */
let startPairing: (pairing: Pairing) => Promise<void>

/** Waits for a machine that gets the key of the network. Create it with openPairing(). */
export class Pairing extends EventEmitter<PairingEvents> {
  /**
   * What this machine is called during the pairing, such as `heron-violin`. The other one needs it
   * if several are pairing.
   */
  readonly name: string
  /**
   * Resolves once a machine has the key. Rejects with a TimeoutError if none joined in time or the
   * pairing was closed, with a PairingError after ten wrong codes, and with the reason of the
   * signal if it is aborted.
   */
  readonly done: Promise<JoinedMachine>
  readonly #member: PairingMember
  readonly #node: PairingNode<Outcome>
  readonly #signal: AbortSignal | undefined
  #resolve: (joined: JoinedMachine) => void = () => {}
  #reject: (error: unknown) => void = () => {}
  #ended: Promise<void> | undefined
  #admitting: Promise<void> | undefined
  readonly #side: PairingSide
  readonly #admit: Admit | undefined
  /**
   * The stack at creation, attached to errors so that they point to the program that awaits
   * openPairing().
   */
  readonly #site: CallSite = captureSite()

  static {
    startPairing = async (pairing) => {
      const signal = pairing.#signal
      await pairing.#node.start(signal)
      signal?.addEventListener('abort', pairing.#abort)
    }
  }

  /**
   * Use openPairing().
   * @internal
   */
  constructor(
    node: PairingSide & { readonly host: Host },
    member: PairingMember,
    signal: AbortSignal | undefined,
    admit?: Admit,
  ) {
    super()
    this.#side = node
    this.#admit = admit
    this.name = node.lyre.name
    this.#member = member
    this.#signal = signal
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    // Avoid an unhandled rejection, because programs need not await `done`.
    this.done.catch(() => {})
    this.#node = new PairingNode<Outcome>(node, member, (effect) => this.#handle(effect))
  }

  /** The code to type on the other machine: six digits. */
  get code(): string {
    return this.#member.code
  }

  /**
   * Ends the pairing. After the first call, or after a machine has joined, it only waits for the
   * end.
   */
  close(): Promise<void> {
    return this.#end(() =>
      this.#fail(new TimeoutError('the pairing was closed before a machine joined')),
    )
  }

  /**
   * Calls close() at the end of the block:
   * `await using pairing = await openPairing({ networkKey })`.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  readonly #abort = (): void => {
    void this.#end(() => this.#reject(this.#signal?.reason))
  }

  #fail(error: Error): void {
    this.#reject(withSite(error, this.#site))
  }

  #handle(effect: Outcome): void {
    if (effect.type === 'code') {
      // A newcomer leaves as soon as it has sent its last message, which the admission may not have
      // read yet.
      if (this.#admitting === undefined) this.emit('code', effect.code)
      else
        void this.#admitting.then(() => this.#ended !== undefined || this.emit('code', effect.code))
      return
    }
    if (effect.type === 'proved') {
      this.#admitting = this.#handleProved(
        new AdmissionConversation(this.#side, effect.uuid, 'owner'),
        effect.key,
      )
      return
    }
    void this.#end(() => {
      if (effect.type === 'joined') this.#resolve({ name: effect.name })
      else if (effect.type === 'late') this.#fail(new TimeoutError('no machine joined in time'))
      else this.#fail(new PairingError('guesses', 'the pairing ended after ten wrong codes'))
    })
  }

  async #handleProved(conversation: AdmissionConversation, key: Uint8Array): Promise<void> {
    conversation.useKey(key)
    try {
      const device = await conversation.run(() => (this.#admit as Admit)(conversation))
      await this.#end(() => this.#resolve({ name: device.name, device }))
    } catch (error) {
      // If the newcomer has left, it can try again with the next code.
      if (error instanceof PairingError && error.reason === 'ended') return
      await this.#end(() => this.#fail(error as Error))
    }
  }

  /** Settles `done` after the node has stopped, so that the program can exit then. */
  #end(settle: () => void): Promise<void> {
    this.#signal?.removeEventListener('abort', this.#abort)
    this.#ended ??= this.#node.stop().then(settle)
    return this.#ended
  }

  /** Keeps Vue from wrapping this object in a Proxy, which would lack its private fields. */
  protected get [Symbol.toStringTag](): string {
    return 'Pairing'
  }
}

/** The effects of the member's state machine, except whispers. */
type Outcome = Exclude<PairingMemberEffect, { readonly type: 'whisper' }>

/** Implements openPairing(). */
export async function openPairingAt(
  place: PairingPlace,
  options: PairingOptions,
): Promise<Pairing> {
  refuseUnknownOptions('openPairing()', options, {
    networkKey: true,
    deviceKey: true,
    as: true,
    roles: true,
    nodes: true,
    replace: true,
    forMs: true,
    ...NETWORK_OPTIONS,
    signal: true,
  })

  const { forMs = 300_000, signal } = options
  checkSignal(signal)?.throwIfAborted()
  checkInteger('forMs', forMs, DURATION)

  const keyText = formatForNewcomer(networkKeyOf(place.host, options))
  const admit = await admitOf(place.host, options)
  const node = await createPairingNode(place, options)
  const { ciphers, host, lyre } = node
  const until = host.clock.now() + forMs
  const member = new PairingMember({
    ciphers,
    uuid: lyre.uuid,
    keyText,
    until,
    admits: admit !== undefined,
  })

  const pairing = new Pairing(node, member, signal, admit)
  await startPairing(pairing)
  return pairing
}

/** @returns undefined unless the newcomer is to become a device. */
async function admitOf(host: Host, options: PairingOptions): Promise<Admit | undefined> {
  const { as: name, roles, nodes, replace = false } = options
  checkType('replace', replace, 'boolean')
  if (name === undefined) {
    if (roles === undefined && nodes === undefined && !replace) return undefined
    throw new UsageError(
      'roles, nodes and replace are for a device: give it a name with the option as (--as)',
    )
  }

  checkDeviceName(name)
  checkRoles(roles ?? [])
  checkNodes(nodes ?? [])

  const admissionOwner = await AdmissionOwner.open(host, options)
  if (replace && admissionOwner.editor.find(name).isOwner) {
    throw new UsageError(`${name} is an owner, which only lyre devices recover replaces`)
  }

  const describe: Describe = (listed) => {
    if (listed?.isOwner && listed.name !== name) {
      throw new UsageError(
        `that machine has the key of the owner ${listed.name}: delete its device key there if it is a copy`,
      )
    }
    // A clone of another device must not take over that one's entry.
    if (listed !== undefined && listed.name !== name) return undefined

    // A machine that is already listed under this name is repeating an interrupted pairing, so it
    // replaces no device.
    const replaced = replace && listed === undefined ? admissionOwner.editor.find(name) : undefined
    const before = listed ?? replaced ?? { roles: [], nodes: [] }
    return {
      name,
      roles: roles ?? before.roles,
      nodes: nodes ?? before.nodes,
      invitation: listed?.invitation ?? '',
      replaced,
    }
  }

  return (conversation) => admissionOwner.admit(conversation, describe)
}

/** Implements pairWith(). */
export async function pairAt(
  place: PairingPlace,
  typed: string,
  options: PairWithOptions,
): Promise<NetworkKey> {
  refuseUnknownOptions('pairWith()', options, {
    from: true,
    name: true,
    formerKey: true,
    saveTo: true,
    deviceKey: true,
    onAdmitted: true,
    timeoutMs: true,
    ...NETWORK_OPTIONS,
    signal: true,
  })

  const { from, name, formerKey, scan, timeoutMs = scan ? SCAN_JOIN_MS : JOIN_MS, signal } = options
  checkSignal(signal)?.throwIfAborted()
  checkInteger('timeoutMs', timeoutMs, DURATION)

  const code = String(typed).replaceAll(/[\s-]/g, '')
  if (!/^\d{6}$/.test(code)) {
    throw new UsageError('a code has six digits, such as 482 913')
  }
  if (name !== undefined && !(typeof name === 'string' && fits(name, TEXT_BYTES_MAX))) {
    throw new UsageError(`name has to be a string of at most ${TEXT_BYTES_MAX} bytes of UTF-8`)
  }
  if (formerKey !== undefined && !(formerKey instanceof NetworkKey)) {
    throw new UsageError('formerKey has to be a NetworkKey')
  }

  const node = await createPairingNode(place, options)
  const { ciphers, host, lyre } = node
  const newcomer = new PairingNewcomer({
    ciphers,
    uuid: lyre.uuid,
    code,
    from,
    name: name ?? lyre.name,
    until: host.clock.now() + timeoutMs,
  })

  const { saveTo: keyPath, deviceKey } = options
  const join = async (conversation: AdmissionConversation): Promise<NetworkKey> => {
    if (keyPath === undefined) {
      throw new UsageError(
        'pairWith() needs the option saveTo, because this machine is to become a device',
      )
    }
    const { key, device } = await joinAsDevice(node, conversation, {
      keyPath,
      deviceKey,
      formerKey,
      name: name ?? lyre.name,
    })
    options.onAdmitted?.(device)
    return key
  }

  const outcome = await outcomeOf(node, newcomer, { signal, join })
  if (outcome instanceof NetworkKey) return outcome
  const key = parseAsNewcomer(textIn(outcome, from), formerKey)
  if (keyPath === undefined) return key

  // A device that pairs only to get a rotated network key remains a device.
  const isDevice =
    formerKey !== undefined &&
    needsDeviceKey(formerKey) &&
    readDeviceKey(host.storage, deviceKey ?? findDevicePath(host.storage, keyPath)) !== undefined
  writeKeyFile(host.storage, keyPath, copyOfKey(key, isDevice))
  return readKeyFile(host, keyPath) ?? key
}

/** The outcome of a pairing that does not admit the newcomer as a device. */
type PlainOutcome = Exclude<PairingOutcome, { readonly type: 'proved' }>

/**
 * Runs a newcomer to its end, and stops its node.
 * @returns the key if the machine has become a device.
 */
function outcomeOf(
  node: PairingSide & { readonly host: Host },
  newcomer: PairingNewcomer,
  {
    signal,
    join,
  }: {
    readonly signal: AbortSignal | undefined
    readonly join: (conversation: AdmissionConversation) => Promise<NetworkKey>
  },
): Promise<PlainOutcome | NetworkKey> {
  return new Promise((resolve, reject) => {
    const run = new PairingNode<PairingOutcome>(node, newcomer, (outcome) => {
      if (outcome.type !== 'proved') return end(() => resolve(outcome))
      const conversation = new AdmissionConversation(node, outcome.uuid, 'newcomer')
      conversation.useKey(outcome.key)
      conversation
        .run(() => join(conversation))
        .then(
          (key) => end(() => resolve(key)),
          (error: unknown) => end(() => reject(signal?.aborted ? signal.reason : error)),
        )
    })

    const abort = () => end(() => reject(signal?.reason))
    const end = (settle: () => void) => {
      signal?.removeEventListener('abort', abort)
      void run.stop().then(settle)
    }

    run.start(signal).then(() => signal?.addEventListener('abort', abort), reject)
  })
}

/** Creates a node that reveals nothing about its machine. */
export async function createPairingNode(
  { host, createLyre }: PairingPlace,
  { interface: wanted, beaconPort = PAIRING_PORT, mailboxPort, scan, seeds }: PairingNetwork,
  more: LyreOptions = {},
): Promise<{ readonly lyre: Lyre; readonly host: Host; readonly ciphers: Ciphers }> {
  const name = pairingName(host.random(2))
  const network = { interface: wanted, beaconPort, mailboxPort, scan, seeds }
  const lyre = createLyre({
    name,
    networkKey: false,
    ...network,
    lonelyAfterMs: 0,
    isInternal: true,
    ...more,
  })
  return { lyre, host, ciphers: await host.ciphers() }
}

/** @throws PairingError or TimeoutError if the newcomer got no key. */
function textIn(outcome: PlainOutcome, from: string | undefined): string {
  switch (outcome.type) {
    case 'paired':
      return outcome.text

    case 'refused':
      if (outcome.guessesLeft === 0) {
        throw new PairingError(
          'guesses',
          'the other machine ended the pairing: ten codes were wrong',
        )
      }
      throw new PairingError(
        'wrong-code',
        'the code is wrong; the other machine now shows a new one',
      )

    case 'left':
      throw new PairingError('ended', 'the other machine ended the pairing')

    case 'several': {
      const { names } = outcome
      const text = `${names.length} machines are pairing: choose one with the option from`
      throw new PairingError('several', `${text}: ${names.slice(0, NAMES_MAX).join(', ')}`, names)
    }

    case 'late':
      throw new TimeoutError(explainLate(outcome.names, from))
  }
}

function explainLate(names: readonly string[], from: string | undefined): string {
  if (names.length === 0) return 'no machine of this network is pairing'
  if (from === undefined || names.includes(from)) return 'the other machine did not answer in time'
  return `${from} is not pairing. Pairing are: ${names.slice(0, NAMES_MAX).join(', ')}`
}
