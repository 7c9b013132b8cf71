// Compares the native packages of a deploy with what the machines have built.
// Spec: facts.md.

import type { Peer } from '../../../../protocol/peers/peer/peer-record.ts'
import type { FileStore } from '../../files/file-store.ts'
import { filesOf } from '../../files/hub.ts'
import { emitOfferWarning } from '../../files/warnings.ts'
import { type Lyre, type Scope, UsageError } from '../../kit.ts'
import { installationsOf, trustedAmong } from './installations.ts'
import { type MissingBuild, type NativePlan, type NativeTarget, planNative } from './native-plan.ts'
import type { DeployOptions } from './options.ts'

interface Order extends Pick<DeployOptions, 'exclude' | 'expect' | 'folderName'> {
  readonly group: string
  readonly name: string
  readonly folder: string
}

/**
 * @returns the facts for the version.
 * @throws UsageError if a machine lacks a build.
 */
export async function checkNativePackages(
  store: FileStore,
  scope: Scope,
  order: Order,
): Promise<NativePlan['facts']> {
  const { folder, exclude } = order
  const { lyre, signal } = scope
  const machines = machinesOf(lyre, order)
  const { facts, missing, unbuilt } = await planNative(store, folder, { machines, exclude, signal })

  const describe = (builds: readonly MissingBuild[]): string => {
    const ids = [...new Set(builds.map(({ name, version }) => `${name}@${version}`))]
    const names = [...new Set(builds.map(({ machine }) => machines[machine]?.peer.name))]
    const hosts = names.map((name) => `${name}.local`).join(' ')
    const app = /\s/.test(folder) ? `"${folder}"` : folder
    // Only a project file installs a folder under another name, and it knows the hosts.
    const words = order.folderName === undefined ? `${hosts} --app ${app}` : names.join(' ')
    return `${ids.join(', ')} must be built on ${names.join(', ')}: run lyre install ${words}`
  }
  const required = missing.filter(({ isOptional }) => !isOptional)
  if (required.length > 0) throw new UsageError(describe(required))

  const warn = (text: string): void => emitOfferWarning(scope, text)
  if (missing.length > 0) warn(`to be of use, the optional ${describe(missing)}`)
  for (const id of unbuilt) {
    warn(`${id} has no native addon: run lyre install, which builds it on each machine`)
  }
  return facts
}

/** The machines that may stop the rollout, also those that announce no installation. */
function machinesOf(
  lyre: Lyre,
  { group, name, expect = [] }: Order,
): (NativeTarget & { readonly peer: Peer })[] {
  const { machines } = filesOf(lyre)
  const installed = installationsOf(lyre, group, name)
  const others = machines
    .list()
    .filter((one) => one.group === group && one.value.name === name)
    .filter(({ peer }) => !installed.some((one) => one.peer.uuid === peer.uuid))

  return trustedAmong(lyre, [...installed, ...others], expect)
}
