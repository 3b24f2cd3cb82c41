/**
 * Subscribes a computation to signals whose values it does not use. They count the changes of data that is mutated in
 * place.
 */
export function reads(..._values: readonly unknown[]): void {}
