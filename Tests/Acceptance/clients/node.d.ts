// The parts of Node.js that Clients/javascript imports, so that checking its types needs no npm package.
declare module 'node:buffer' {
  export const Buffer: {
    concat(chunks: Uint8Array[]): Uint8Array;
    from(value: string | Uint8Array, encoding?: string): Uint8Array & { toString(encoding: string): string };
  };
}
declare module 'node:crypto' {
  export function randomUUID(): string;
}
declare module 'node:fs' {
  export function closeSync(file: number): void;
  export function openSync(path: string, flags: string): number;
  export function readSync(file: number, buffer: Uint8Array): number;
  export function statSync(path: string): { isFile(): boolean };
}
declare module 'node:process' {
  export const env: Record<string, string | undefined>;
}
