// The parts of Node.js that Examples/javascript imports, so that checking its types needs no package of npm.
declare module 'node:crypto' {
  export function randomUUID(): string;
}
declare module 'node:process' {
  export const env: Record<string, string | undefined>;
}
declare module 'node:timers/promises' {
  export function setTimeout(ms: number, value?: null, options?: { ref: boolean }): Promise<void>;
}
