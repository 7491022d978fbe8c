// The parts of Node.js that Clients/javascript imports, so that checking its types needs no npm package.
declare module 'node:buffer' {
  export const Buffer: {
    byteLength(value: string | Uint8Array): number;
    concat(chunks: Uint8Array[]): Uint8Array;
    from(value: string | Uint8Array, encoding?: string): Uint8Array & { toString(encoding: string): string };
  };
}
declare module 'node:crypto' {
  export class X509Certificate { constructor(text: string); }
  export function randomBytes(count: number): { readBigUInt64BE(): bigint };
  export function randomUUID(): string;
}
declare module 'node:fs' {
  export function existsSync(path: string): boolean;
  export function readFileSync(path: string): Uint8Array;
  export function statSync(path: string): { isFile(): boolean, ino: number, size: number, ctimeMs: number };
}
declare module 'node:http';
declare module 'node:https';
declare module 'node:os' {
  export function hostname(): string;
}
declare module 'node:process' {
  export const env: Record<string, string | undefined>;
  export const hrtime: { bigint(): bigint };
  export const pid: number;
  export const versions: Record<string, string | undefined>;
}
declare module 'node:timers' {
  export function setImmediate(callback: (value: undefined) => void): void;
}
declare module 'node:tls' {
  export function createSecureContext(options: { ca?: string, cert?: string, key?: string }): object;
}
declare module 'node:worker_threads' {
  export class Worker {
    constructor(source: string, options: { eval: true, execArgv: string[], env: object });
    on(event: 'error', listener: (error: Error) => void): void;
    postMessage(message: object): void;
    terminate(): void;
    unref(): void;
  }
}
