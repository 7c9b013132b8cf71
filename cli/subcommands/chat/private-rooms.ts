// Private rooms share one map with group rooms. Their keys are longer than any group name, so the
// two cannot collide.

const START = '@'.repeat(256)

/** The key of a private room. */
export type PrivateRoom = `@${string}`

export function privateRoom(number: number): PrivateRoom {
  return `@${START}${number}`
}

export function isPrivateRoom(room: string | undefined): room is PrivateRoom {
  return room?.startsWith(START) === true
}
