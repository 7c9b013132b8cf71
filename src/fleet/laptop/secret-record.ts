// Remembers which value this computer had for each secret when a machine last got it, or kept its
// own. So only a change here counts, and a stale `.env` of a colleague never does.

import { createHash, createHmac, randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, realpathSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { userKeyFile } from '../../index.ts'
import type { Project } from '../../project/model.ts'
import type { FoundSecret } from '../plan/secrets.ts'
import type { MachineSecret } from '../plan/wanted.ts'
import { readLocalSecrets } from './local-secrets.ts'
import type { Operator } from './operator.ts'

interface Stored {
  readonly salt: string
  readonly entries: readonly (MachineSecret & { readonly digest: string })[]
}

/** The digest of a secret for which this computer had no value. */
const NO_VALUE = ''

/** The record of one project file. It lies in the user's folder, so it never travels. */
export class SecretRecord {
  readonly local: ReadonlyMap<string, FoundSecret>
  readonly #path: string | undefined
  readonly #warn: Operator['warn']

  constructor({ root, file }: Project, { variables, warn }: Pick<Operator, 'variables' | 'warn'>) {
    const keyFile = userKeyFile(variables)
    const name = createHash('sha256').update(realpathSync(file)).digest('hex').slice(0, 16)
    this.local = readLocalSecrets(join(root, '.env'), variables)
    this.#path = keyFile && join(dirname(keyFile), 'secrets', `${name}.json`)
    this.#warn = warn
  }

  /** `unknown` has the secrets that cannot be compared until they are settled once. */
  compare(secrets: readonly MachineSecret[]): Record<'changed' | 'unknown', MachineSecret[]> {
    const { salt, entries } = this.#read()
    const changed: MachineSecret[] = []
    const unknown: MachineSecret[] = []

    for (const secret of secrets) {
      const digest = this.#digestOf(secret, salt)
      const named = entries.filter(
        (one) => one.name === secret.name && (one.digest !== NO_VALUE || digest === NO_VALUE),
      )
      // A machine that is new to a secret gets its value from the others.
      const own = named.filter(({ machine }) => machine === secret.machine)
      const known = own.length > 0 ? own : named
      if (known.length === 0) unknown.push(secret)
      else if (digest !== NO_VALUE && known.some((one) => one.digest !== digest))
        changed.push(secret)
    }
    return { changed, unknown }
  }

  /** From now on, only another value than the present one is a change. */
  settle(secrets: readonly MachineSecret[]): void {
    if (this.#path === undefined || secrets.length === 0) return
    const { salt, entries } = this.#read()
    const keyOf = ({ machine, name }: MachineSecret): string => `${name} ${machine}`
    const all = new Map(entries.map((entry) => [keyOf(entry), entry]))
    for (const secret of secrets) {
      const digest = this.#digestOf(secret, salt)
      if (digest !== NO_VALUE || !all.has(keyOf(secret)))
        all.set(keyOf(secret), { ...secret, digest })
    }

    try {
      const draft = `${this.#path}.${process.pid}`
      mkdirSync(dirname(this.#path), { recursive: true, mode: 0o700 })
      writeFileSync(draft, JSON.stringify({ salt, entries: [...all.values()] }), {
        mode: 0o600,
        flush: true,
      })
      renameSync(draft, this.#path)
    } catch (error) {
      this.#warn(`a later change of a secret may go unnoticed: ${(error as Error).message}`)
    }
  }

  #digestOf({ name }: MachineSecret, salt: string): string {
    const found = this.local.get(name)
    return found ? createHmac('sha256', salt).update(found.value).digest('hex') : NO_VALUE
  }

  #read(): Stored {
    try {
      const { salt, entries } = JSON.parse(readFileSync(this.#path ?? '', 'utf8'))
      return { salt: String(salt), entries: entries.map(Object) }
    } catch {
      // A damaged record is like none: the user hears that secrets were not compared.
      return { salt: randomBytes(16).toString('hex'), entries: [] }
    }
  }
}
