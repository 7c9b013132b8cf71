// Gives each value of a secret a random id. Machines announce these ids, so laptops can compare
// secrets although nothing that is derived from a value reaches the network.

import { randomBytes } from 'node:crypto'
import type { Installation } from '../../libraries/files/index.ts'
import type { Changes, Variable } from '../../project/installed-settings.ts'
import type { MachineSecret } from './wanted.ts'

type Secrets = Pick<Changes, 'secrets' | 'secretIds'>

export function createSecretId(): string {
  return randomBytes(8).toString('hex')
}

export function announcedIdOf(
  { machine, name }: MachineSecret,
  machines: readonly (Pick<Installation, 'secretIds'> & {
    readonly peer: { readonly name: string }
  })[],
): string | undefined {
  const { secretIds = {} } = machines.find(({ peer }) => peer.name === machine) ?? {}
  return new Map(Object.entries(secretIds)).get(name)
}

/** The ids of one run. Equal values get one id. */
export class SecretIds {
  readonly #ids = new Map<string, string>()

  /** @param known what the machines and this computer have. */
  constructor(known: readonly Secrets[]) {
    for (const { secrets = [], secretIds = {} } of known) {
      for (const secret of secrets) {
        const key = JSON.stringify(secret)
        const ids = [new Map(Object.entries(secretIds)).get(secret[0]), this.#ids.get(key)]
        // All laptops choose the smallest, so their choices converge.
        const [id] = ids.filter((one) => one !== undefined).sort()
        if (id !== undefined) this.#ids.set(key, id)
      }
    }
  }

  /** @returns undefined if there are no secrets. */
  of(secrets: readonly Variable[] = []): Secrets['secretIds'] {
    const pairs = secrets.map((secret) => {
      const key = JSON.stringify(secret)
      const id = this.#ids.get(key) ?? createSecretId()
      this.#ids.set(key, id)
      return [secret[0], id] as const
    })
    return pairs.length > 0 ? Object.fromEntries(pairs) : undefined
  }
}
