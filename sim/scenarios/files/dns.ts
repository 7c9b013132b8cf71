// The settings of node:dns in a program file. The real ones would show the host, and a change would outlive the process.

import type { Machine } from './process-interface.ts'

const made = new WeakMap<Machine, object>()

/** The functions that node:dns and node:dns/promises share. The simulated network has no name server. */
export function dnsSettingsOf(machine: Machine): object {
  const settings = made.get(machine) ?? createSettings()
  made.set(machine, settings)
  return settings
}

function createSettings(): object {
  let servers: readonly string[] = []
  let order = 'verbatim'
  return {
    getServers: () => [...servers],
    setServers(given: readonly string[]) {
      servers = [...given]
    },
    getDefaultResultOrder: () => order,
    setDefaultResultOrder(given: string) {
      order = given
    },
  }
}
