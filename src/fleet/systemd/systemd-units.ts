// Generates the systemd units, and the shell scripts that the units and users run.

import {
  isDashboard,
  type Program,
  type Settings,
  type Variable,
} from '../../project/installed-settings.ts'
import {
  APPS,
  currentOf,
  INVITATION,
  NETWORK_KEY,
  stateNameOf,
  unitOf,
  updatesUnitOf,
} from '../../project/machine-paths.ts'
import { effectiveSettingsOf } from '../../project/machine-settings.ts'
import { describeProgram } from '../../project/program-description.ts'
import { shellWord } from '../common/typed-commands.ts'
import { HEARTBEAT_VARIABLE } from './first-command.ts'
import { heartbeatFolderOf } from './heartbeats.ts'
import { KEY_GROUP } from './machine.ts'
import { mountWaitScript } from './mount-wait.ts'
import { privilegeLines } from './program-user.ts'

/** The inputs for generating the units and scripts. */
export interface UnitInputs {
  readonly app: string
  readonly settings: Settings
  /** The Unix groups of the machine. */
  readonly groups: readonly string[]
  /** Whether the machine waits for its admission at its first boot. */
  readonly isInvited: boolean
}

export const GENERATED_HEADER =
  '# Written by lyre install, which replaces this file. Add settings with systemctl edit.'
export const MAIN = 'lyre/dist/src/cli/main.js'

/** The text of each unit, by name. The updater's unit comes last. */
export function unitsOf(installation: UnitInputs): Map<string, string> {
  const { app, settings } = installation
  const units = settings.programs.map(
    (one) => [unitOf(app, one), programUnit(installation, one)] as const,
  )
  return new Map([...units, [updatesUnitOf(app), updatesUnit(installation)]])
}

function programUnit({ app, settings, groups }: UnitInputs, program: Program): string {
  const description = describeProgram(app, settings, program)
  const { kind, command, folder, variables } = description
  const [file = '', ...args] = command
  const isCommand = kind === 'lyre'
  const state = stateNameOf(app, program)
  // Use a relative path. The working folder is resolved without symlinks, so process.argv[1]
  // matches the program's real path.
  const start = isCommand ? [`${currentOf(app)}/${MAIN}`, file] : [`./${file}`]
  const words = [...start, ...args].map(unitWord)
  const { writable: outer } = effectiveSettingsOf(settings)
  return unit(app, unitOf(app, program), `Lyre program ${state}`, [
    [`ExecStartPre=+/bin/sh ${currentOf(app)}/data.sh`, ...outer.map(unitWord)].join(' '),
    ...(outer.length > 0 ? ['TimeoutStartSec=10min'] : []),
    `ExecStart=${currentOf(app)}/node --max-semi-space-size=2 ${words.join(' ')}`,
    `WorkingDirectory=${folder}`,
    ...privilegeLines(app, description, groups),
    `RuntimeDirectory=lyre-${unitOf(app, program).replace(/\.service$/, '')}`,
    `Environment=${HEARTBEAT_VARIABLE}=${heartbeatFolderOf(unitOf(app, program))}`,
    '# If memory runs out, the kernel ends a program, so that the updater can still roll back.',
    'OOMScoreAdjust=500',
    `StateDirectory=${state}`,
    'StateDirectoryMode=0750',
    `Environment=${variables.defaults.map((pair) => pair.join('=')).join(' ')}`,
    ...(isCommand ? commandLines(app, program) : []),
  ])
}

function commandLines(app: string, program: Program): string[] {
  return [
    '# Only Lyre gets SIGTERM, because lyre pipe ends its child in order.',
    'KillMode=mixed',
    '# The application brings the optional packages of Lyre, such as mqtt.',
    `Environment=NODE_PATH=${APPS}/${app}/node_modules`,
    ...(isDashboard(program)
      ? [`Environment=LYRE_WEB_LINK_FILE=${linkFileOf(unitOf(app, program))}`]
      : []),
  ]
}

/** A dashboard writes its link here, because its token must stay out of the journal. */
export function linkFileOf(unit: string): string {
  return `${heartbeatFolderOf(unit)}/link`
}

function updatesUnit({ app, settings: { name, group }, isInvited }: UnitInputs): string {
  const current = currentOf(app)
  const flags = [
    `${unitWord(`--group=${group}`)} ${name === undefined ? '--name=%H' : unitWord(`--name=${name}`)}`,
    `--to ${APPS} --overwrite --packages --watch --installation ${current}`,
  ]
  return unit(app, updatesUnitOf(app), `Lyre updates of ${app}`, [
    `ExecStart=${isInvited ? `/bin/sh ${current}/join.sh ` : ''}${current}/node ${current}/${MAIN} fetch ${app} ${flags.join(' \\\n  ')}`,
    'OOMScoreAdjust=-900',
    '# With one pool of memory for all threads, the updater keeps less of what it has freed.',
    'Environment=MALLOC_ARENA_MAX=1',
    '# These options are for the programs, and may load a package that the updater lacks.',
    'UnsetEnvironment=NODE_OPTIONS',
    '# Only lyre fetch gets SIGTERM, so it can tell a shutdown from a failed trial.',
    'KillMode=mixed',
  ])
}

function unit(app: string, name: string, description: string, lines: readonly string[]): string {
  return `${GENERATED_HEADER}

[Unit]
Description=${description}
# A unit of an unfinished installation does not start.
ConditionPathExists=${currentOf(app)}/units/${name}
StartLimitIntervalSec=0

[Service]
Type=exec
${lines.join('\n')}
EnvironmentFile=-/etc/default/${app}
EnvironmentFile=${currentOf(app)}/variables
EnvironmentFile=${currentOf(app)}/units/${name}
Restart=always
RestartSec=5

[Install]
WantedBy=multi-user.target
`
}

/**
 * A script that waits for the disks of the folders that are its arguments, and gives the data paths
 * to the user of the program that starts.
 */
export function dataScript(app: string): string {
  return `${mountWaitScript(app)}home=$(readlink ${APPS}/${app})
data=${APPS}/\${home%%/*}/data
[ ! -d "$data" ] || chown --recursive --no-dereference --reference="$RUNTIME_DIRECTORY" "$data" || true
`
}

/** Waits for the admission of an invited machine, and then runs its arguments. */
export function joinScript(app: string): string {
  return `set -e
${currentOf(app)}/node ${currentOf(app)}/${MAIN} pair --join --invitation ${INVITATION}
chgrp -R ${KEY_GROUP} ${NETWORK_KEY}*
chmod -R g+rX ${NETWORK_KEY}*
exec "$@"
`
}

/**
 * The wrapper script that provides the `lyre` command in shells.
 * @param variables the variables that select the network.
 */
export function commandScript(app: string, variables: readonly Variable[]): string {
  const defaults = [['LYRE_KEY_FILE', NETWORK_KEY] as const, ...variables].map(
    ([name, value]) => `[ -n "$${name}" ] || export ${name}=${shellWord(value)}`,
  )
  const lyre = `${currentOf(app)}/node ${currentOf(app)}/${MAIN}`
  return `#!/bin/sh
${defaults.join('\n')}
# A session that began before the installation lacks the group that may read the key.
if [ ! -r ${NETWORK_KEY} ] && command -v sg > /dev/null && id -nG "$(id -un)" | tr ' ' '\\n' | grep -qx ${KEY_GROUP}; then
  count=0 words=
  for word; do
    count=$((count + 1))
    export "WORD_$count=$word"
    words="$words \\"\\$WORD_$count\\""
  done
  exec sg ${KEY_GROUP} -c "exec ${lyre}$words"
fi
exec ${lyre} "$@"
`
}

/** The text of an `EnvironmentFile`. */
export function variablesFile(variables: readonly Variable[]): string {
  return variables
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\$`]/g, '\\$&')}"\n`)
    .join('')
}

function unitWord(text: string): string {
  return `"${text.replaceAll(/["\\]/g, '\\$&').replaceAll(/[%$]/g, '$&$&')}"`
}
