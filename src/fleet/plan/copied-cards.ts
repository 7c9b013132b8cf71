// Recognizes an SD card that is a copy of another machine's, so that a plan takes it for blank.

import type { Installation } from '../../libraries/files/index.ts'
import type { Variable } from '../../project/installed-settings.ts'
import { addressOf } from '../common/program-nodes.ts'
import { deviceWith } from './admission.ts'
import type { Findings } from './findings.ts'
import type { Membership, SeenMachine } from './seen.ts'
import { entriesOf, machineSecretsOf, type Order, type WantedMachine } from './wanted.ts'

type Card = Pick<SeenMachine, 'findings' | 'copyOf'>

/** With --replace, a card with the key of another machine of the project is a copy. */
export function recognizeCard(
  { replace, local, settingsOnly }: Order,
  { devices = [] }: Membership,
  machine: WantedMachine,
  findings: Findings,
): Card {
  if (!replace || local || settingsOnly) return { findings }
  const owner = deviceWith(findings.keys, devices)?.name
  const isOfProject = machine.described?.project.machines.some(({ name }) => name === owner)
  if (!isOfProject || owner === machine.name) return { findings }
  return { findings: asBlank(machine, findings), copyOf: owner }
}

/** Of the application, only the secrets that the new programs name are left. */
function asBlank(machine: WantedMachine, findings: Findings): Findings {
  const { secrets = [], variables = [], secretIds } = findings.settings
  const named = machineSecretsOf(entriesOf([machine])).map(({ name }) => name)
  const isNamed = ([name]: Variable): boolean => named.includes(name)
  return {
    ...findings,
    // An installation with flags has its secrets among the variables.
    settings: { secrets: secrets.filter(isNamed), variables: variables.filter(isNamed), secretIds },
    keptFiles: [],
    units: [],
    links: {},
    withState: [],
    isRunning: false,
    hasReplacementMark: false,
    packageNames: [],
  }
}

/** Leaves out the updater of each copy, which announces itself under the name of the original. */
export function withoutCopies(
  installations: readonly Installation[],
  cards: readonly Card[],
): Installation[] {
  let others = [...installations]
  for (const { copyOf, findings } of cards) {
    const there = others.filter(
      ({ peer }) => peer.name === copyOf && findings.addresses.includes(addressOf(peer)),
    )
    // Containers can share an address.
    const own =
      there.find(({ versions }) => versions?.[0]?.id.startsWith(findings.activeVersion)) ?? there[0]
    others = others.filter((one) => one !== own)
  }
  return others
}
