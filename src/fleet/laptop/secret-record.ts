// Remembers which value this computer had for each secret when a machine last got it, or kept its
// own. So only a change here counts, and a stale `.env` of a colleague never does. It also
// remembers the ids of its values, which machines announce.

import { createHash, createHmac, randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { systemHost } from '../../host/system/index.ts'
import { userKeyFile } from '../../index.ts'
import type { Installation } from '../../libraries/files/index.ts'
import { unreadValueWarnings } from '../../project/env-file.ts'
import type { Changes } from '../../project/installed-settings.ts'
import type { Project } from '../../project/model.ts'
import { announcedIdOf, createSecretId } from '../plan/secret-ids.ts'
import type { FoundSecret } from '../plan/secrets.ts'
import type { MachineSecret } from '../plan/wanted.ts'
import type { OpenSecrets } from '../verdict/sight.ts'
import { readKey } from './key-file.ts'
import { readLocalSecrets } from './local-secrets.ts'
import type { Operator } from './operator.ts'

interface Entry extends MachineSecret {
  readonly digest: string
  /** Whether the machine has kept another value, because the user has declined to send this one. */
  readonly isDeclined?: true
}

interface Stored {
  readonly salt: string
  readonly entries: readonly Entry[]
  /** The values that this computer has sent or compared. A record of 0.7 has none. */
  readonly values: readonly {
    readonly name: string
    readonly digest: string
    readonly id: string
  }[]
}

type Machines = readonly (Pick<Installation, 'secretIds'> & {
  readonly peer: { readonly name: string }
})[]

/**
 * The record of one application and group in one network. It lies in the user's folder, so it never
 * travels, and stays when the project moves.
 */
export class SecretRecord {
  readonly local: ReadonlyMap<string, FoundSecret>
  readonly #project: Project
  readonly #operator: Pick<Operator, 'variables' | 'warn' | 'key'>

  constructor(project: Project, operator: Pick<Operator, 'variables' | 'warn' | 'key'>) {
    const names = project.programs.flatMap(({ secrets }) => secrets)
    // Reading `.env` can make a password manager ask its user.
    const found =
      names.length > 0 ? readLocalSecrets(join(project.root, '.env'), operator.variables) : []
    this.local = new Map([...found].filter(([name]) => names.includes(name)))
    this.#project = project
    this.#operator = operator
  }

  /** Names the values of `.env` that could not be read, and so are not compared. */
  get warnings(): string[] {
    const hasSecrets = this.#project.programs.some(({ secrets }) => secrets.length > 0)
    return hasSecrets ? unreadValueWarnings(this.#project, '.env') : []
  }

  /** @param machines what they announce. */
  compare(secrets: readonly MachineSecret[], machines: Machines): OpenSecrets {
    const withValues = secrets.filter(({ name }) => this.local.has(name))
    const changed: MachineSecret[] = []
    const unconfirmed: MachineSecret[] = []
    if (withValues.length === 0) return { changed, unconfirmed }

    const stored = this.#read()
    for (const secret of withValues) {
      const id = this.#idIn(stored, secret.name)
      const announced = announcedIdOf(secret, machines)
      if (id !== undefined && id === announced) continue

      const history = this.#historyOf(stored, secret)
      if (history === 'changed') changed.push(secret)
      else if (history === 'none' || id === undefined || announced === undefined)
        unconfirmed.push(secret)
    }
    return { changed, unconfirmed }
  }

  /** The id of this computer's value, if it has ever sent or compared that. */
  idOf(name: string): string | undefined {
    return this.local.has(name) ? this.#idIn(this.#read(), name) : undefined
  }

  /**
   * Whether an id stands for an earlier value of this computer, so that no comparison is needed.
   */
  isEarlierId(name: string, id: string | undefined): boolean {
    const stored = this.#read()
    const isKnown = stored.values.some((one) => one.name === name && one.id === id)
    return isKnown && id !== this.#idIn(stored, name)
  }

  /**
   * Learns from the values that a machine has, as ssh has shown or sent them. Another value than
   * this computer's settles nothing, unless it was settled before.
   */
  learn(machine: string, { secrets = [], secretIds = {} }: Changes): void {
    const stored = this.#read()
    const settled = secrets.flatMap(([name, value]) => {
      const secret = { machine, name }
      if (this.local.get(name)?.value === value) return { ...secret, id: secretIds[name] }
      return this.#historyOf(stored, secret) === 'same' ? secret : []
    })
    this.settle(settled)
  }

  /** From now on, only another value than the present one is a change. */
  settle(secrets: readonly (MachineSecret & { readonly id?: string | undefined })[]): void {
    this.#settle(secrets, false)
  }

  /** Like settle(), for machines that keep another value. */
  decline(secrets: readonly MachineSecret[]): void {
    this.#settle(secrets, true)
  }

  /** The machines for which the user has declined the present value of a secret. */
  get declined(): MachineSecret[] {
    const { salt, entries } = this.#read()
    return entries
      .filter(({ name, digest, isDeclined }) => isDeclined && digest === this.#digestOf(name, salt))
      .map(({ machine, name }) => ({ machine, name }))
  }

  #settle(
    secrets: readonly (MachineSecret & { readonly id?: string | undefined })[],
    isDeclined: boolean,
  ): void {
    const former = this.#read()
    const { salt } = former
    const entries = new Map(former.entries.map((one) => [`${one.name} ${one.machine}`, one]))
    const values = new Map(former.values.map((one) => [`${one.name} ${one.digest}`, one]))

    for (const { machine, name, id } of secrets.filter((one) => this.local.has(one.name))) {
      const digest = this.#digestOf(name, salt)
      const key = `${name} ${digest}`
      const last = entries.get(`${name} ${machine}`)
      // Only the id of a machine's own value shows that it has got this one after all.
      const staysDeclined = id === undefined && last?.isDeclined && last.digest === digest
      const marks = (isDeclined || staysDeclined) && ({ isDeclined: true } as const)
      entries.set(`${name} ${machine}`, { machine, name, digest, ...marks })
      values.set(key, { name, digest, id: id ?? values.get(key)?.id ?? createSecretId() })
    }

    const stored = { salt, entries: [...entries.values()], values: [...values.values()] }
    if (JSON.stringify(stored) !== JSON.stringify(former)) this.#write(stored)
  }

  /** How this computer's value relates to the one that it had when the secret was last settled. */
  #historyOf(
    { salt, entries }: Stored,
    { machine, name }: MachineSecret,
  ): 'none' | 'same' | 'changed' {
    if (!this.local.has(name)) return 'none'
    // In a record of 0.7, an empty digest stands for no value.
    const named = entries.filter((one) => one.name === name && one.digest !== '')
    // A machine that is new to a secret gets its value from the others.
    const own = named.filter((one) => one.machine === machine)
    const known = own.length > 0 ? own : named
    if (known.length === 0) return 'none'
    return known.every(({ digest }) => digest === this.#digestOf(name, salt)) ? 'same' : 'changed'
  }

  #idIn({ salt, values }: Stored, name: string): string | undefined {
    const digest = this.#digestOf(name, salt)
    return values.find((one) => one.name === name && one.digest === digest)?.id
  }

  #digestOf(name: string, salt: string): string {
    return createHmac('sha256', salt)
      .update(this.local.get(name)?.value ?? '')
      .digest('hex')
  }

  /** A first install creates the network key, so this is computed each time. */
  get #path(): string | undefined {
    const { name, group } = this.#project
    return this.#pathFor(JSON.stringify([readKey(this.#operator)?.publicKey, name, group]))
  }

  #pathFor(owner: string): string | undefined {
    const keyFile = userKeyFile(this.#operator.variables)
    const name = createHash('sha256').update(owner).digest('hex').slice(0, 16)
    return keyFile && join(dirname(keyFile), 'secrets', `${name}.json`)
  }

  #read(): Stored {
    try {
      // 0.7 kept a record for each project file.
      const own = this.#path ?? ''
      const path = existsSync(own) ? own : this.#pathFor(realpathSync(this.#project.file))
      const { salt, entries, values = [] } = JSON.parse(readFileSync(path ?? '', 'utf8'))
      return { salt: String(salt), entries: entries.map(Object), values: values.map(Object) }
    } catch {
      // A damaged record is like none: the user hears that secrets were not compared.
      return { salt: randomBytes(16).toString('hex'), entries: [], values: [] }
    }
  }

  #write(stored: Stored): void {
    const path = this.#path
    if (path === undefined) return
    try {
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
      const folder = systemHost.storage.folder(dirname(path))
      folder.write(basename(path), JSON.stringify(stored), { isSecret: true })
    } catch (error) {
      this.#operator.warn(
        `a later change of a secret may go unnoticed: ${(error as Error).message}`,
      )
    }
  }
}
