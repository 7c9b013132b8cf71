// Generates the systemd units, and the shell scripts that the units and users run.

import { commandOf, type Program, type Settings, type Variable } from '../settings.ts'
import { APPS, currentOf, INVITATION, KEY_GROUP, NETWORK_KEY } from './machine.ts'
import { privilegeLines } from './program-user.ts'

/** The inputs for generating the units and scripts. */
export interface Installation {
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

export function unitOf(app: string, { name }: Program): string {
  return name === '' ? `${app}.service` : `${app}@${name}.service`
}

export function updatesUnitOf(app: string): string {
  return `${app}-updates.service`
}

/** The state folder of a program, relative to /var/lib. */
export function stateOf(app: string, { name }: Program): string {
  return name === '' ? app : `${app}/${name}`
}

/** The text of each unit, by name. The updater's unit comes last. */
export function unitsOf(installation: Installation): Map<string, string> {
  const { app, settings } = installation
  const units = settings.programs.map(
    (one) => [unitOf(app, one), programUnit(installation, one)] as const,
  )
  return new Map([...units, [updatesUnitOf(app), updatesUnit(installation)]])
}

function programUnit({ app, settings, groups }: Installation, program: Program): string {
  const [file, ...args] = commandOf(program, settings)
  const state = stateOf(app, program)
  // Use a relative path. The working folder is resolved without symlinks, so process.argv[1] matches the program's real path.
  const words = [`./${file}`, ...args].map(unitWord)
  return unit(app, unitOf(app, program), `Lyre program ${state}`, [
    `ExecStartPre=+/bin/sh ${currentOf(app)}/data.sh`,
    `ExecStart=${currentOf(app)}/node --max-semi-space-size=2 ${words.join(' ')}`,
    `WorkingDirectory=${APPS}/${app}`,
    ...privilegeLines(app, settings, groups),
    `RuntimeDirectory=lyre-${state.replace('/', '@')}`,
    `StateDirectory=${state}`,
    'StateDirectoryMode=0750',
    `Environment=LYRE_STATE=/var/lib/${state} HOME=/var/lib/${state}`,
  ])
}

function updatesUnit({ app, settings: { name, group }, isInvited }: Installation): string {
  const current = currentOf(app)
  const flags = [
    `${unitWord(`--group=${group}`)} ${name === undefined ? '--name=%H' : unitWord(`--name=${name}`)}`,
    `--to ${APPS} --overwrite --packages --watch --trial 5m --installation ${current}`,
    `--then "sh ${current}/trial.sh" --check "sh ${current}/trial.sh"`,
    `--monitor "sh ${current}/monitor.sh"`,
  ]
  return unit(app, updatesUnitOf(app), `Lyre updates of ${app}`, [
    `ExecStart=${isInvited ? `/bin/sh ${current}/join.sh ` : ''}${current}/node ${current}/${MAIN} fetch ${app} ${flags.join(' \\\n  ')}`,
    `RuntimeDirectory=${app}-updates`,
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
Restart=always
RestartSec=5

[Install]
WantedBy=multi-user.target
`
}

/** The command of `--then` and `--check`. It is a shell script because a check runs every two seconds, and Node.js starts slowly. */
export function trialScript({ app, settings }: Installation): string {
  return `# Restarts the programs for a trial. A check fails unless the same processes still run, because systemd restarts those that crash.
units='${settings.programs.map((one) => unitOf(app, one)).join(' ')}'

check() {
  read -r now _ < /proc/uptime
  now=\${now%.*} pids=
  for unit in $units; do
    seen=$RUNTIME_DIRECTORY/$unit
    state=$(echo $(systemctl show --property=SubState,InvocationID,MainPID "$unit"))
    pid=\${state#*MainPID=}
    pids="$pids \${pid%% *}" at=0 before=
    [ -f "$seen" ] && read -r at before < "$seen"
    # A deploy of the same files checks without a trial, and an earlier probation says nothing about that.
    [ -n "$before" ] && [ $((now - at)) -lt 120 ] || before=$state
    case $state in *SubState=running*) [ "$state" = "$before" ] && echo "$now $state" > "$seen" && continue ;; esac
    rm -f "$seen"
    id=\${before#*InvocationID=}
    journalctl --sync
    journalctl --quiet --no-pager --output=cat --lines=40 "_SYSTEMD_INVOCATION_ID=\${id%% *}" >&2
    echo "$unit has ended" >&2
    exit 1
  done
}

[ "$LYRE_UPDATE_STEP" = check ] && { check; exit 0; }
for unit in $units; do rm -f "$RUNTIME_DIRECTORY/$unit"; done
systemctl restart $units
check
# A slow machine could spend the whole probation on loading. So the trial lasts until the programs mostly wait, or for two minutes.
end=$((now + 120)) quiet=0 busy=0
while [ $quiet -lt 3 ] && [ $now -lt $end ]; do
  sleep 1
  last=$busy busy=0 quiet=$((quiet + 1))
  for pid in $pids; do
    read -r ran waited _ < /proc/$pid/schedstat && busy=$((busy + (ran + waited) / 1000000))
    read -r line < /proc/$pid/stat && case $line in *') '[RD]' '*) quiet=0 ;; esac
  done 2> /dev/null
  since=$now
  check
  [ $((busy - last)) -lt $((now > since ? 500 * (now - since) : 500)) ] || quiet=0
done
`
}

/** The command of `--monitor`. It fails if a program has crashed, or has restarted since the last run. One that was stopped is no fault. */
export function monitorScript({ app, settings }: Installation): string {
  return `code=0
for unit in ${settings.programs.map((one) => shellWord(unitOf(app, one))).join(' ')}; do
  seen=$RUNTIME_DIRECTORY/$unit.monitor before=
  state=$(echo $(systemctl show --property=SubState,InvocationID "$unit"))
  [ -f "$seen" ] && read -r before < "$seen"
  echo "$state" > "$seen"
  case $state in
    *SubState=dead|*'SubState=dead '*) continue ;;
    *SubState=running*) [ "$state" = "\${before:-$state}" ] && continue ;;
  esac
  echo "$unit does not keep running: see journalctl --unit $unit"
  code=1
done
exit $code
`
}

/** A script that gives the data paths to the user of the program that starts. */
export function dataScript(app: string): string {
  return `home=$(readlink ${APPS}/${app})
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

/** The wrapper script that provides the `lyre` command in shells. @param variables the variables that select the network. */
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

export function shellWord(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}

function unitWord(text: string): string {
  return `"${text.replaceAll(/["\\]/g, '\\$&').replaceAll(/[%$]/g, '$&$&')}"`
}
