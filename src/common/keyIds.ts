/** A heartbeat names its key by one byte: the number in authkeys, with a flag if it is the key of the witness. */
const witnessFlag = 128

export const witnessKeyId = (number: number): number => number | witnessFlag
export const keyNumberOf = (id: number): number => id & ~witnessFlag
export const isWitnessKey = (id: number): boolean => id !== keyNumberOf(id)
