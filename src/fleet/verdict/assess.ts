// Compares what is wanted with what is seen. It does no I/O, and decides no exit code.

import type { Installation } from '../../libraries/files/index.ts'
import { missingRules } from '../../project/list-differences.ts'
import type { Project } from '../../project/model.ts'
import { formatRule } from '../../project/rights.ts'
import { addressOf, programsAt } from '../common/program-nodes.ts'
import { compareMachines, namesWith, needsSettings } from '../plan/comparison.ts'
import { compareRights } from '../plan/rights-comparison.ts'
import type { MachineSecret } from '../plan/wanted.ts'
import type { Finding } from './findings.ts'
import { assessNodes } from './node-findings.ts'
import { Owners } from './owners.ts'
import { compareCode, compareWithRest, type Runner } from './same-code.ts'
import { isInScope } from './scope.ts'
import type { Expected, Installed, Sight } from './sight.ts'

export function assess(expected: Expected, sight: Sight): Finding[] {
  const { project, installed, scope } = expected
  const machines = [...(project?.machines ?? []), ...(installed ?? [])]
  const own = sight.installations.filter(({ peer }) =>
    machines.some(({ name }) => name === peer.name),
  )
  const isHere = ({ name }: { readonly name: string }): boolean =>
    own.some(({ peer }) => peer.name === name)
  const isPartial = !(project?.machines.every(isHere) ?? true)

  const ofFleet = [...(project ? assessSettings(project, sight) : []), ...assessCode(own, sight)]
  const isBehind = ofFleet.some(({ kind }) => kind === 'settings-differ' || kind === 'code-differs')
  const ofNodes = assessNodes(sight, new Owners(expected, sight), {
    isPartial,
    mayLackPeers: (machine) =>
      project === undefined ||
      (installed !== undefined && isBehind) ||
      (installed ?? []).some((one) => one.name === machine && one.isFirst && !one.isReplacement),
  })

  const findings = [
    ...(installed ?? []).flatMap((one) => assessArrival(one, sight)),
    ...ofFleet,
    ...(installed && !isPartial ? assessReplacements(installed, own, sight) : []),
    ...assessDevices(project, sight),
    ...own.flatMap((one) => assessCrashes(one, installed, isPartial)),
    ...ofNodes,
    ...(project ? [...assessRights(project, sight), ...assessSecrets(project, own, sight)] : []),
  ]
  return findings.filter((finding) => scope === undefined || isInScope(finding, scope))
}

function assessArrival(installed: Installed, { peers, installations }: Sight): Finding[] {
  const { name: machine, addresses, programCount, causes } = installed
  const findings: Finding[] = []

  const updaters = installations.map(({ peer }) => peer)
  if (!updaters.some((peer) => peer.name === machine && addresses.includes(addressOf(peer))))
    findings.push({ kind: 'machine-unfound', machine })
  const twin = peers.find((peer) => peer.name === machine && !addresses.includes(addressOf(peer)))
  if (twin) findings.push({ kind: 'name-taken', machine, address: addressOf(twin) })

  if (programsAt(peers, addresses).length >= programCount) return findings
  const hidden = causes.map((cause): Finding => ({ kind: 'node-hidden', machine, cause }))
  return [
    ...findings,
    ...(hidden.length > 0 ? hidden : [{ kind: 'node-unseen', machine } as const]),
  ]
}

function assessSettings(project: Project, { installations, listing, survey }: Sight): Finding[] {
  const comparisons = compareMachines(project, installations, listing)
  const absent = namesWith(comparisons, 'missing')
  const mayBeAway = (name: string): boolean =>
    survey.devices?.some((device) => device.name === name && device.state === 'away') ?? false

  return comparisons.flatMap((comparison): Finding[] => {
    const { name: machine, state } = comparison
    if (state === 'missing') return mayBeAway(machine) ? [] : [{ kind: 'machine-absent', machine }]
    if (state === 'unlisted') return [{ kind: 'machine-unlisted', machine, absent }]
    const kind = needsSettings(comparison) ? 'settings-differ' : 'settings-unknown'
    return state === 'ok' ? [] : [{ kind, machine, comparison }]
  })
}

/** A missing device of the project file is found as an absent machine. */
function assessDevices(project: Project | undefined, { survey, installations }: Sight): Finding[] {
  const absent = namesWith(project ? compareMachines(project, installations) : [], 'missing')
  const problem = { code: 'peer-missing', subject: '', text: 'no node of this device is here' }
  return (survey.devices ?? [])
    .filter(({ name, state }) => state === 'missing' && !absent.includes(name))
    .map(({ name }) => ({ kind: 'foreign-problem', node: name, problem }))
}

function runnersOf(own: readonly Installation[], { survey }: Sight): (Installation & Runner)[] {
  return own.map((one) => ({
    ...one,
    version: survey.nodes.find(({ uuid }) => uuid === one.peer.uuid)?.version ?? null,
  }))
}

function assessCode(own: readonly Installation[], sight: Sight): Finding[] {
  const runners = runnersOf(own, sight)
  const sameness = compareCode(runners)
  if (sameness === 'same' || sight.isRollingOut) return []

  const versions = runners.map(({ peer, version }) => `${peer.name} ${version ?? '?'}`)
  return [{ kind: sameness === 'different' ? 'code-differs' : 'code-unknown', versions }]
}

function assessReplacements(
  installed: readonly Installed[],
  own: readonly Installation[],
  sight: Sight,
): Finding[] {
  if (sight.isRollingOut) return []
  const runners = runnersOf(own, sight)
  const rest = runners.filter(({ peer }) => !installed.some(({ name }) => name === peer.name))
  return runners
    .filter(({ peer }) => installed.some((one) => one.name === peer.name && one.isReplacement))
    .filter((one) => compareWithRest(one, rest) === 'different')
    .map(({ peer }) => ({ kind: 'replacement-differs', machine: peer.name, rest }))
}

function assessCrashes(
  { peer: { name: machine }, runs = [], versions }: Installation,
  installed: Expected['installed'],
  isPartial: boolean,
): Finding[] {
  // At a first install, a program may crash until the machines that it needs are installed.
  const hadPeers = !isPartial && !installed?.some((one) => one.name !== machine && one.isFirst)
  const isJudged = ({ isFirst, isReplacement }: Installed): boolean =>
    !isFirst || (isReplacement && hadPeers)
  const hasHadTurn = installed?.some((one) => one.name === machine && isJudged(one)) ?? true
  return runs.flatMap(({ program, crashes }) =>
    crashes.map((crash): Finding => {
      const isActive = hasHadTurn && versions?.[0]?.id.startsWith(crash.version)
      return { ...crash, kind: isActive ? 'crashed' : 'crashed-earlier', machine, program }
    }),
  )
}

function assessRights(project: Project, { listing }: Sight): Finding[] {
  if (listing === undefined) return []
  const missing = listing.isEnforced ? missingRules(project, listing).map(formatRule) : []
  const { surplus } = compareRights(project, listing)
  const findings = [
    { kind: 'rights-missing', rights: missing },
    { kind: 'rights-surplus', rights: surplus },
  ] as const
  return findings.filter(({ rights }) => rights.length > 0)
}

function assessSecrets(project: Project, own: readonly Installation[], sight: Sight): Finding[] {
  const { changed, unconfirmed } = sight.secrets
  const canTell = ({ machine }: MachineSecret): boolean =>
    own.some(({ peer, runs }) => peer.name === machine && runs !== undefined)

  const findings: Finding[] = [
    ...bySecret('secret-unsent', changed),
    ...bySecret('secret-unconfirmed', unconfirmed.filter(canTell)),
  ]

  for (const { name: program, secrets } of project.programs) {
    const copies = own.filter(({ services }) => services?.some(({ name }) => name === program))
    for (const secret of secrets) {
      const known = copies.filter(({ secretIds = {} }) => Object.hasOwn(secretIds, secret))
      const machines = known.map(({ peer }) => peer.name)
      if (new Set(known.map(({ secretIds }) => secretIds?.[secret])).size > 1)
        findings.push({ kind: 'secret-differs', secret, program, machines })
    }
  }
  return findings
}

function bySecret(
  kind: 'secret-unsent' | 'secret-unconfirmed',
  all: readonly MachineSecret[],
): Finding[] {
  return Array.from(new Set(all.map(({ name }) => name)), (secret) => {
    const machines = all.filter(({ name }) => name === secret).map(({ machine }) => machine)
    return { kind, secret, machines }
  })
}
