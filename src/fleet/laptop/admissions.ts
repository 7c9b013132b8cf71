// Gives machines their keys.

import { readFileSync } from 'node:fs'
import { type NetworkKey, openPairing } from '../../index.ts'
import { PAIRING_MS } from '../installer/keys.ts'
import type { MachinePlan } from '../plan/machine-plan.ts'
import { readKey } from './key-file.ts'
import type { Operator } from './operator.ts'
import type { Target } from './ssh.ts'

/** Admits one machine at a time, because each change of the list of devices builds on the last. */
export class Admissions {
  readonly #operator: Operator
  #last: Promise<unknown> = Promise.resolve()

  constructor(operator: Operator) {
    this.#operator = operator
  }

  /** @returns warnings. */
  admit(target: Target, plan: MachinePlan): Promise<string[]> {
    const admitted = this.#last.then(() => this.#perform(target, plan))
    this.#last = admitted.catch(() => {})
    return admitted
  }

  async #perform(target: Target, { admission, settings }: MachinePlan): Promise<string[]> {
    // The key may be younger than the plan.
    const key = readKey(this.#operator) as NetworkKey
    if (admission.kind === 'key') await target.saveKey(key.format(), admission.isOfOtherNetwork)
    if (admission.kind === 'invitation')
      await target.saveInvitation(readFileSync(admission.path, 'utf8'))
    if (admission.kind !== 'pair') return []

    const { name, roles, nodes, isReplacement, isCopy } = admission
    // After the pairing, nothing shows any more that the SD card is a copy.
    if (isCopy) await target.dropIdentities()

    const { signal, pairing: place, finishReplacement } = this.#operator
    const terms = { as: name, roles, nodes, replace: isReplacement, forMs: 2 * PAIRING_MS }
    const pairing = await openPairing({ ...place, ...terms, networkKey: key, signal })
    try {
      await Promise.all([
        pairing.done,
        target.join({ code: pairing.code, from: pairing.name }, settings),
      ])
    } catch (error) {
      throw new Error(`it was not admitted over the local network: ${(error as Error).message}`)
    } finally {
      await pairing.close()
    }

    if (!isReplacement || (await finishReplacement(name))) return []
    return ['not all devices have confirmed the replacement: run lyre map review later']
  }
}
