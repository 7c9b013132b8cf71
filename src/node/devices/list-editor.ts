// The changes that an owner makes to the list of devices. Each change is saved to disk before it
// takes effect.
// Spec: device.md 3.

import { VIAS } from '../../../protocol/devices/device.ts'
import {
  type EffectiveRights,
  type Granted,
  SHORT_ID_DIGITS,
} from '../../../protocol/devices/effective-rights.ts'
import {
  ENTRY_BYTES_MAX,
  type Entry,
  type Grant,
  REPLACED,
  type Statement,
  signEntry,
} from '../../../protocol/devices/list-entries.ts'
import { mergesOf } from '../../../protocol/devices/list-merge.ts'
import {
  covers,
  EVERYONE,
  KEY_ONLY,
  OWNER,
  RIGHTS,
  type Right,
  type Rule,
} from '../../../protocol/devices/rights.ts'
import { fits, TEXT_BYTES_MAX } from '../../../protocol/zre/zre.ts'
import { shown } from '../../base/argument-checks.ts'
import { quoted } from '../../base/wording.ts'
import { UsageError } from '../../errors.ts'
import type { OwnDevice } from './own-device.ts'

/** What an owner says about a device. */
export type Description = Pick<Grant, 'name' | 'roles' | 'nodes' | 'invitation'>

/** A single item, or an array. */
export type Some<Item> = Item | readonly Item[]

/** Reserved words, which can be neither granted as roles nor used as device names. */
const BUILT_IN: readonly string[] = [OWNER, EVERYONE, KEY_ONLY, ...VIAS]
const WORD = /^[\p{L}\p{N}][\p{L}\p{M}\p{N}_.@-]{0,62}$/u

/**
 * Signs changes with the key of this machine. All methods throw a UsageError if the machine is no
 * owner, or its disk fails.
 */
export class ListEditor {
  readonly #device: OwnDevice

  /** @param device its prepare() must have been called. */
  constructor(device: OwnDevice) {
    this.#device = device
  }

  /**
   * The list with everything that programs of this machine have saved.
   * @throws UsageError unless this machine is an owner.
   */
  get effectiveRights(): EffectiveRights {
    this.checkOwner()
    this.merge()
    return this.#device.list.effectiveRights
  }

  /**
   * On an owner, signs entries that merge concurrent changes. Until then, only what all of those
   * changes allow is in effect.
   */
  merge(): void {
    const { list, id, doubt } = this.#device
    if (doubt !== undefined || !list.effectiveRights.devices.get(id)?.isOwner) return
    for (const merge of mergesOf(list)) {
      try {
        this.#sign(merge)
      } catch (error) {
        // Ignore a disk error or an exceeded limit here: the next change on this machine reports
        // it.
        if (!(error instanceof UsageError)) throw error
      }
    }
  }

  checkOwner(): void {
    this.#device.refresh()
    const {
      doubt,
      list: { effectiveRights },
    } = this.#device
    if (doubt !== undefined) throw new UsageError(doubt)
    if (effectiveRights.devices.get(this.#device.id)?.isOwner) return
    const owners = [...effectiveRights.devices.values()].filter(({ isOwner }) => isOwner)
    const names = owners.map(({ name }) => name).join(' or ')
    throw new UsageError(
      `only an owner can change the list of devices: do this on ${names || 'its machine'}, or make this machine an owner with lyre devices recover`,
    )
  }

  /** The listed device with a name, or with an id that begins so. */
  find(word: string): Granted {
    return findDevice(this.effectiveRights, word)
  }

  /**
   * Admits a device, or changes it.
   * @param replaced the device whose place it takes, in the same change.
   */
  grant(id: string, description: Description, replaced?: Granted): void {
    const { devices } = this.effectiveRights
    const before = devices.get(id)
    const { name, roles, nodes, invitation } = description
    checkDeviceName(name)
    if (name !== before?.name && name !== replaced?.name && this.isTaken(name)) {
      throw new UsageError(
        `another device is called ${name}: choose another name, add --replace if that one has broken, or first run lyre revoke ${quoted(name)}`,
      )
    }
    const fields = { name, roles: checkRoles(roles), nodes: checkNodes(nodes), invitation }
    const isSame = (field: 'name' | 'roles' | 'nodes'): boolean =>
      JSON.stringify(before?.[field]) === JSON.stringify(fields[field])
    const isListed = before !== undefined && before.heads.length > 0 && !before.isContested
    if (isListed && !replaced && isSame('name') && isSame('roles') && isSame('nodes')) return
    const grant = { type: 'grant', device: id, ...fields, replaces: before?.heads ?? [] } as const
    if (replaced === undefined) this.#sign(grant)
    else this.#sign({ type: 'revoke', device: replaced.id, name: replaced.name + REPLACED }, grant)
  }

  isTaken(name: string): boolean {
    return [...this.#device.list.effectiveRights.devices.values()].some(
      (device) => device.name === name,
    )
  }

  /**
   * Whether this is a device's present or former name, or a node name granted to a device. A
   * machine must not choose it for itself.
   */
  isUsed(name: string): boolean {
    const { devices, revoked } = this.#device.list.effectiveRights
    const isNode = [...devices.values()].some(({ nodes }) => nodes.includes(name))
    return isNode || this.isTaken(name) || [...revoked.values()].includes(name)
  }

  /**
   * Revokes a device, even if another owner already has, because a recovery can void that owner's
   * revocation.
   */
  revoke(word: string): void {
    const { revoked } = this.effectiveRights
    const earlier = this.isTaken(word)
      ? []
      : [...revoked].filter(([id, name]) => isCalled({ id, name }, word))
    for (const [id, name] of earlier) this.#sign({ type: 'revoke', device: id, name })
    if (earlier.length > 0) return
    const { id, name, isOwner } = this.find(word)
    if (isOwner) {
      throw new UsageError(
        `${name} is an owner, which only the recovery key removes: run lyre devices recover --without ${quoted(name)} on another machine`,
      )
    }
    this.#sign({ type: 'revoke', device: id, name })
  }

  /** Gives a role each of the rights for each of the patterns, in one change. */
  allow(role: string, rights: Some<Right>, patterns: Some<string>): void {
    const added = checkRules(role, rights, patterns)
    checkWrites(added)
    const { rules = [], heads = [], isContested } = this.effectiveRights.roles.get(role) ?? {}
    const fresh = added.filter((rule) => !rules.some((other) => isSameRule(other, rule)))
    if (fresh.length === 0 && !isContested) return
    this.#sign({ type: 'role', name: role, rules: [...rules, ...fresh], replaces: heads })
  }

  /**
   * Removes rules and those that they cover.
   * @throws UsageError if a wider rule would still allow the same, or a rule never existed.
   */
  disallow(role: string, rights: Some<Right>, patterns: Some<string>): void {
    const removed = checkRules(role, rights, patterns)
    const { rules = [], heads = [], isContested } = this.effectiveRights.roles.get(role) ?? {}
    const others = rules.filter((other) => !covers(removed, other.right, other.pattern))
    for (const rule of removed) {
      const { right, pattern } = rule
      const wider = others.find((other) => covers([other], right, pattern))
      if (wider !== undefined) {
        throw new UsageError(
          `${role} also has the rule ${right} ${quoted(wider.pattern)}, and rules only allow: remove that one, and allow what should stay`,
        )
      }
      if (!isContested && !rules.some((other) => covers([rule], other.right, other.pattern))) {
        throw new UsageError(
          `the role ${role} has no rule ${right} ${quoted(pattern)}: lyre devices lists all rules`,
        )
      }
    }
    this.#sign({ type: 'role', name: role, rules: others, replaces: heads })
  }

  /** Replaces all rules of a role, in one change. */
  setRules(role: string, wanted: readonly Rule[]): void {
    if (!Array.isArray(wanted)) throw new UsageError(`rules has to be a list, not ${shown(wanted)}`)
    const { rules = [], heads = [], isContested } = this.effectiveRights.roles.get(role) ?? {}
    // Rules that stay are not checked, because a later version may have added their right.
    const kept = rules.filter((rule) => wanted.some((other) => isSameRule(other, rule)))
    const fresh = wanted
      .filter((rule) => !kept.some((other) => isSameRule(other, rule)))
      .map(({ right, pattern }) => checkRule(role, right, pattern))
    checkWrites(fresh)

    if (fresh.length === 0 && kept.length === rules.length && !isContested) return
    this.#sign({ type: 'role', name: role, rules: [...kept, ...fresh], replaces: heads })
  }

  enforce(): void {
    if (!this.effectiveRights.isEnforced) this.#sign({ type: 'enforce' })
  }

  #sign(...contents: readonly Statement[]): void {
    const { list, folder } = this.#device
    const entries = contents.map((content) => this.#entryOf(content))
    folder.write([...list.entries.values(), ...entries])
    list.add(entries)
  }

  #entryOf(content: Statement): Entry {
    const { list, networkSignatures } = this.#device
    const bytes = signEntry(networkSignatures, this.#device.pair(), content)
    if (bytes.length > ENTRY_BYTES_MAX) {
      throw new UsageError(
        `a role or a device can have ${ENTRY_BYTES_MAX} bytes of rules or names: use patterns with *, or several roles`,
      )
    }
    const entry: Entry = list.decode(bytes)
    if (!list.hasRoomFor(entry)) {
      throw new UsageError(
        'this owner has signed the most changes or bytes that it may: lyre devices recover keeps them all, and makes room for more',
      )
    }
    return entry
  }
}

/** @throws UsageError unless exactly one listed device has this name, or an id that begins so. */
export function findDevice({ devices, revoked }: EffectiveRights, word: string): Granted {
  const all = [...devices.values()]
  const [found, ...others] = all.filter((device) => isCalled(device, word))
  if (found !== undefined && others.length === 0) return found
  if (found !== undefined) {
    const ids = [found, ...others].map(({ id }) => id.slice(0, SHORT_ID_DIGITS))
    throw new UsageError(
      `several devices are called ${word}: use one of their ids, ${ids.join(' or ')}`,
    )
  }
  if ([...revoked.values()].includes(word)) {
    throw new UsageError(`${word} is revoked: admit it again with lyre pair --as ${quoted(word)}`)
  }
  const names = all.map(({ name }) => name).sort()
  const some = names.slice(0, 20).join(', ') + (names.length > 20 ? ', ...' : '')
  throw new UsageError(`no device is called ${String(word)}. The devices are: ${some}`)
}

/** Whether a word is the name of a device, or the beginning of its id. */
export function isCalled({ id, name }: Pick<Granted, 'id' | 'name'>, word: string): boolean {
  return name === word || (String(word).length >= SHORT_ID_DIGITS && id.startsWith(word))
}

/** @throws UsageError unless a device can have this name. */
export function checkDeviceName(name: string): string {
  if (!BUILT_IN.includes(checkWord('the name of a device', name))) return name
  throw new UsageError(`${name} is a built-in role, and cannot be the name of a device`)
}

/** A name for a device that is made from any text, such as the name of a host. */
export function deviceNameFrom(text: string): string {
  const word = text.replace(/[^\p{L}\p{M}\p{N}_.@-]+/gu, '-').replace(/^[^\p{L}\p{N}]+/u, '')
  const name = [...word].slice(0, 50).join('')
  return name === '' || BUILT_IN.includes(name) ? 'device' : name
}

/** @throws UsageError unless a grant can give these roles. */
export function checkRoles(roles: readonly string[]): string[] {
  if (!Array.isArray(roles)) throw new UsageError(`roles has to be a list, not ${shown(roles)}`)
  const wrong = roles.find((role) => BUILT_IN.includes(checkWord('a role', role)))
  if (wrong === undefined) return [...new Set(roles)]
  const advice =
    wrong === OWNER ? 'lyre devices recover makes a machine an owner' : 'choose another name'
  throw new UsageError(`${wrong} is a built-in role, which a device cannot be given: ${advice}`)
}

/** @throws UsageError unless a grant can list these names of nodes. */
export function checkNodes(nodes: readonly string[]): string[] {
  if (!Array.isArray(nodes)) throw new UsageError(`nodes has to be a list, not ${shown(nodes)}`)
  for (const node of nodes) {
    if (typeof node === 'string' && /^[^/*\p{Cc}]+$/u.test(node) && fits(node, TEXT_BYTES_MAX))
      continue
    throw new UsageError(
      `the listed name of a node has 1 to 255 bytes, without / and *, not ${shown(node)}`,
    )
  }
  return [...new Set(nodes)]
}

function checkWord(what: string, word: string): string {
  if (typeof word === 'string' && WORD.test(word) && fits(word, TEXT_BYTES_MAX)) return word
  throw new UsageError(
    `${what} has 1 to 63 letters, digits and _.@-, and begins with a letter or digit, not ${shown(word)}`,
  )
}

function checkRules(role: string, rights: Some<Right>, patterns: Some<string>): Rule[] {
  const allRights = new Set([rights].flat())
  const allPatterns = new Set([patterns].flat())
  if (allRights.size === 0) throw new UsageError(`name a right: ${RIGHTS.join(', ')}`)
  if (allPatterns.size === 0) allPatterns.add('')
  return [...allRights].flatMap((right) =>
    [...allPatterns].map((pattern) => checkRule(role, right, pattern)),
  )
}

/** @throws UsageError unless the role can have this rule. */
export function checkRule(role: string, right: Right, pattern: string): Rule {
  if (checkWord('a role', role) === OWNER)
    throw new UsageError('owners have all rights, and no rules')
  if (!RIGHTS.includes(right)) {
    throw new UsageError(`there is no right ${shown(right)}. The rights are: ${RIGHTS.join(', ')}`)
  }

  if (right === 'join') {
    if (role === KEY_ONLY) return { right, pattern: '*' }
    throw new UsageError(
      `all listed devices may join, so only the role ${KEY_ONLY} can have that right`,
    )
  }

  if (
    typeof pattern !== 'string' ||
    !/^\P{Cc}+$/u.test(pattern) ||
    !fits(pattern, TEXT_BYTES_MAX)
  ) {
    throw new UsageError(`the right ${right} needs a name of 1 to 255 bytes, or a pattern with *`)
  }
  // cmd.exe passes single quotes on, and the rule would never match.
  if (/^'.*'$/.test(pattern))
    throw new UsageError(`${pattern} still has its quotes: use double quotes`)
  if (right === 'call' && !/[.*]/.test(pattern)) {
    throw new UsageError(
      `a rule for calls names a service and a method, such as ${quoted(`${pattern}.*`)}`,
    )
  }

  return { right, pattern }
}

/** @throws UsageError if a rule for writes names only a map. */
export function checkWrites(rules: readonly Rule[]): void {
  const map = rules.find(({ right, pattern }) => right === 'write' && !/[/*]/.test(pattern))
  if (map === undefined) return
  throw new UsageError(
    `a rule for writes names a map and a key, such as ${quoted(`${map.pattern}/*`)}`,
  )
}

function isSameRule(one: Rule, other: Rule): boolean {
  return one.right === other.right && one.pattern === other.pattern
}
