/**
 * The job of a program of the benchmark `link`. The screen prints `picture`, `command` and `value`
 * for each arrival, with the instants of its sending and its arrival as `values`. The robot begins
 * at the word `go`. link.h does the same in C.
 */

import type { LyreOptions } from 'lyre'

export interface LinkTask {
  readonly role: 'robot' | 'screen'
  /** The IP address of the first screen. */
  readonly address: string
  /** How many screens there are. Only a robot of Lyre serves several. */
  readonly memberCount: number
}

/** A robot of Lyre also sets a value and makes a call with each command. */
export interface LyreLinkTask extends LinkTask {
  /** The main entry of the build. */
  readonly lyre: string
  readonly style: Style
}

/** How a robot of Lyre deals with a link that cannot carry all its pictures. */
export const STYLES = ['keep-latest', 'loop', 'skip', 'drop-oldest'] as const
export type Style = (typeof STYLES)[number]

/** The interface of both machines. */
export const INTERFACE = 'eth0'
export const GROUP = 'CAMERA'
export const PICTURE_BYTES = 100_000
/** A camera with this interval sends 24 Mbit/s. */
export const PICTURE_INTERVAL_MS = 33
export const COMMAND_BYTES = 16
export const COMMAND_INTERVAL_MS = 250

/** Milliseconds on CLOCK_MONOTONIC, which all processes and network namespaces share. */
export function now(): number {
  return Number(process.hrtime.bigint()) / 1e6
}

export function optionsFor(style: Style): LyreOptions {
  if (style === 'loop' || style === 'skip') return {}
  return { overflow: { [GROUP]: style } }
}

/** The arguments of a program in C. */
export function argumentsOf({ role, address }: LinkTask): string[] {
  const traffic = [PICTURE_BYTES, PICTURE_INTERVAL_MS, COMMAND_BYTES, COMMAND_INTERVAL_MS]
  return [role, address, ...traffic.map(String)]
}
