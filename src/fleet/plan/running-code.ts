// Says which code the machines run, from what they announce.

import type { Installation, VersionOrigin } from '../../libraries/files/index.ts'

/** The machines whose active versions have one origin. */
export interface RunningCode extends VersionOrigin {
  readonly machines: readonly string[]
}

export function runningCodeOf(installations: readonly Installation[]): RunningCode[] {
  const all = new Map<string, RunningCode>()
  for (const { peer, versions } of installations) {
    const origin = versions?.[0]?.origin
    const key = JSON.stringify(origin)
    if (origin)
      all.set(key, { ...origin, machines: [...(all.get(key)?.machines ?? []), peer.name] })
  }
  return [...all.values()]
}

export function describeRunningCode({ machines, commit, hasChanges, sender }: RunningCode): string {
  const code = commit ? `the commit ${commit.slice(0, 10)}` : 'code without a commit'
  const changes = hasChanges ? ' with uncommitted changes' : ''
  return `${machines.join(', ')} ${machines.length === 1 ? 'runs' : 'run'} ${code}${changes}, sent by ${sender}`
}

/** Like describeRunningCode(), but it also names the machines that tell no origin. */
export function describeCodeOn(installations: readonly Installation[]): string {
  const untold = installations
    .filter(({ versions }) => versions?.[0]?.origin === undefined)
    .map(({ peer }) => `${peer.name} tells no commit`)
  return [...runningCodeOf(installations).map(describeRunningCode), ...untold].join('; ')
}
