// The names of Linux capabilities. systemd ignores a misspelled one, so they are checked here.

import { UsageError } from '../../../src/index.ts'

const NAMES = `
  AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE
  DAC_READ_SEARCH FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN
  MAC_OVERRIDE MKNOD NET_ADMIN NET_BIND_SERVICE NET_BROADCAST NET_RAW PERFMON SETFCAP SETGID
  SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE
  SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM
`
  .trim()
  .split(/\s+/)

/** Parses --capability: `CAP_NET_RAW` or `net_raw`. `none` gives no name. @throws UsageError */
export function parseCapability(text: string): string[] {
  const name = text.toUpperCase().replace(/^CAP_/, '')
  if (name === 'NONE') return []
  if (NAMES.includes(name)) return [`CAP_${name}`]
  throw new UsageError('It has to be a capability of Linux, such as CAP_NET_RAW, or none.')
}
