// The flags of `lyre chat`. The chat itself is loaded when it starts.

import {
  withGroups,
  withHeaders,
  withJson,
  withMetrics,
  withName,
  withNetwork,
} from '../../shared/flags.ts'
import type { Subcommand } from '../../shared/subcommand.ts'
import type { ChatSettings } from './chat.ts'

/** Declares the flags and the action of `lyre chat`. */
export function declare(subcommand: Subcommand): void {
  withGroups(withName(subcommand, 'your name (default user@host)'))
    .option('--history <file>', 'keep what you type in a file, for the next session')
    .option('--transcript <file>', 'add everything that is said to a text file')
    .option('--bell', 'ring for whispers, and when somebody writes your name')
    .option('--live-only', 'show no earlier lines, and keep none for latecomers')
  withJson(withMetrics(withHeaders(subcommand)), 'write lines of JSON, as lyre pipe does')
  withNetwork(subcommand).addHelpText(
    'after',
    `
You write to the first --group, which is CHAT by default. Type /help for all
commands. Without a terminal, a message waits up to 5 seconds for somebody to
read it. The exit code is 1 if a message reached nobody, or a command failed.

On a terminal, you also see the recent lines that other chats in a room
remember, marked as earlier. Whispers are never passed on. Only people in your
rooms are announced; /peers lists the others, too.

Examples:
  lyre chat
  lyre chat --name ada
  lyre chat --name ada --group KITCHEN --group CHAT
  lyre chat --name ada --history typed.history
  lyre chat --name ada --interface wlan0 --port 5999
  echo finished | lyre chat --group OPS`,
  )
  subcommand.setAction(async (settings: ChatSettings, { signal }) => {
    const { chat } = await import('./chat.ts')
    return chat(settings, signal)
  })
}
