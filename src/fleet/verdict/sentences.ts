// Tells a person of a finding: what is wrong, and then what to do.

import { basename } from 'node:path'
import { listNames } from '../../base/wording.ts'
import { describeCrash } from '../../libraries/updates/deploy/rollout-crashes.ts'
import type { Project } from '../../project/model.ts'
import { WRITE_ADVICE } from '../../project/write-advice.ts'
import { commandFor, ownCommand, typedWord } from '../common/typed-commands.ts'
import { adviseInstall, describeDifferences, removalCommand } from '../plan/comparison.ts'
import { describeCodeOn } from '../plan/running-code.ts'
import type { Finding, Kind } from './findings.ts'

/** @param project without it, a finding that only a project can have is told without its advice. */
export function describeFinding(finding: Finding, project: Project | undefined): string {
  const command = (...words: readonly string[]): string =>
    project ? commandFor(project, ...words) : [ownCommand(), ...words.map(typedWord)].join(' ')
  const file = basename(project?.file ?? 'lyre.jsonc')
  const describe = SENTENCES[finding.kind] as (finding: Finding, words: Words) => string
  return describe(finding, { project, file, command })
}

interface Words {
  readonly project: Project | undefined
  /** The name of the project file. */
  readonly file: string
  command(...words: readonly string[]): string
}

type Sentences = { readonly [One in Kind]: (finding: Finding<One>, words: Words) => string }

const SENTENCES: Sentences = {
  'machine-absent'({ machine }, { project, command }) {
    const programs = project?.machines.find(({ name }) => name === machine)?.programs ?? []
    const names = programs.map(({ name }) => name).join(', ') || 'no program'
    return `${machine} is missing (${names}): check its power and network. If it is new, run ${command('install', machine)}, with --replace for a new SD card`
  },
  'machine-unfound': ({ machine }) => `this computer does not find ${machine} in the network`,
  'machine-unlisted'({ machine, absent }, { project, file, command }) {
    const [name = 'NAME'] = absent.length === 1 ? absent : []
    const rename = `If you have renamed it, run ${command('devices', 'set', machine, '--rename', name)} if there is a list of devices, and then ${command('install', name)}. Otherwise, to`
    return `${machine} runs ${project?.name} and gets its deploys, but is not in ${file}. ${absent.length > 0 ? rename : 'To'} end that, run: ${project && removalCommand(project, machine)}`
  },
  'name-taken': ({ machine, address }) =>
    `the machine at ${address} is also called ${machine}: choose another name with --as`,
  'node-hidden': ({ cause }) => cause,
  'node-unseen': ({ machine }) =>
    `a program runs, but this computer does not find its node: see with lyre output ${machine} whether it hangs before startLyre()`,
  'no-answer': ({ node }) => `${node} does not answer`,
  incomplete: ({ doubts }) => `this may be incomplete: ${doubts.join('; ')}`,

  'settings-differ': describeSettings,
  'settings-unknown': describeSettings,
  'rights-missing': ({ rights }, { command }) =>
    `the list of devices lacks rules: ${rights.join(', ')}. An owner adds them with: ${command('install')}`,
  'rights-surplus': ({ rights }, { file, command }) =>
    `the list of devices still gives what ${file} does not: ${rights.join(', ')}. To remove that, run: ${command('install', '--prune')}`,
  'code-differs': ({ versions }) =>
    `the machines run different versions (${versions.join(', ')}): send the same one to all with lyre deploy`,
  'code-unknown': ({ versions }) =>
    `the machines run different versions (${versions.join(', ')}): send the same one to all with lyre deploy. Their code may be the same, because the dates of files are part of a version`,
  'replacement-differs': ({ machine, rest }, { command }) =>
    `${machine} runs other code than the rest: ${describeCodeOn(rest)}. Check out the code that all should run, and run: ${command('deploy')}`,
  'code-edited': ({ machine, problem }) => `on ${machine}, ${problem.text}`,

  crashed: describeCrashes,
  'crashed-earlier': describeCrashes,
  'machine-problem': describeReport,
  problem: describeReport,
  aftermath: describeReport,
  loss: describeReport,
  refused: describeReport,
  'early-problem': describeReport,
  'past-loss': describeReport,
  warning: describeReport,
  'foreign-problem': describeReport,

  'secret-unsent': ({ secret, machines }, { command }) =>
    `the secret ${secret} has changed on this computer, and ${listNames(machines)} may lack the new value: to send it, run: ${command('deploy', '--replace-secret', secret)}`,
  'secret-unconfirmed': ({ secret, machines }, { command }) =>
    `the secret ${secret} on ${listNames(machines)} is not known to have the value of this computer. To compare them over ssh, run: ${command('deploy', '--apply')}. To send yours, add --replace-secret ${secret}, and to keep theirs, --keep-secret ${secret}`,
  'secret-differs': ({ secret, program, machines }, { command }) =>
    `the copies of ${program} on ${listNames(machines)} have different values for the secret ${secret}. To give all the value of this computer, run: ${command('deploy', '--replace-secret', secret)}`,
}

function describeSettings(
  { comparison }: Finding<'settings-differ' | 'settings-unknown'>,
  { project }: Words,
): string {
  return `${describeDifferences(comparison)}. ${project && adviseInstall(project, [comparison])}`
}

function describeCrashes(
  crash: Finding<'crashed' | 'crashed-earlier'>,
  { command }: Words,
): string {
  return `${describeCrash(crash)}: see why with ${command('output', crash.machine)}`
}

function describeReport({
  node,
  problem,
}: Extract<Finding, { readonly problem: unknown }>): string {
  const advice = /^(EACCES|EROFS)\b/.test(problem.cause ?? '') ? `. ${WRITE_ADVICE}` : ''
  return `${node}: ${problem.text} [${problem.code}]${advice}`
}
