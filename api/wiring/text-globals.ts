/**
 * Defines the globals `TextEncoder` and `TextDecoder` where they are missing, as in Jest's jsdom environment. The NATS client and msgpackr use them
 * while they load, so entries import this module first.
 */
import { TextDecoder, TextEncoder } from "node:util";

globalThis.TextEncoder ??= TextEncoder;
globalThis.TextDecoder ??= TextDecoder;
