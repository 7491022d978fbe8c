// Compiled, but never run. Each line after a `@ts-expect-error` must be refused by the type checker.
import { Rast } from 'rast-client';
import type { OperationResult, Transaction } from 'rast-client';

const rast = new Rast({ cacert: 'ca.pem', timeoutMs: 1000 });

export async function accepted(): Promise<unknown[]> {
  const next: number = await rast.add('n') + 1;
  const text: string = await rast.update('k', value => `${value ?? ''}x`, { timeoutMs: 500 });
  const settings: ReadonlyMap<string, string> = await rast.view('config/');
  const first: Map<string, string> = (await rast.follow('config/').next()).value;
  const { results } = await rast.transaction<OperationResult>({
    if: [{ key: 'stock', value: { ge: 5 } }, { prefix: 'a/', exists: false }],
    then: [{ add: { key: 'stock', by: -5, ttl: '1h' } }],
  });
  const stock: number = results[0].add.value;
  await rast.lock('lock/a', lock => rast.transaction({ if: [lock.guard] }), { ttl: '30s' });
  await rast.deletePrefix('tenants/1', { partial: true });
  // Transactions that are built at run time need no types.
  const operations: object[] = [];
  const transaction: Transaction = { if: operations, then: operations };
  return [next, text, settings, first, stock, (await rast.transaction(transaction)).results[0].get.value];
}

export async function refused(): Promise<void> {
  // @ts-expect-error
  await rast.put('k', 'v', { tll: '30s' });
  // @ts-expect-error
  await rast.get('k', { timeout: 2 });
  // @ts-expect-error
  await rast.add('n', 1, { ifRevision: 4 });
  // @ts-expect-error
  await rast.update('k', () => 5);
  // @ts-expect-error
  rast.watch('a/', { timeoutMs: 1000 });
  // @ts-expect-error
  (await rast.view('config/')).set('k', 'v');
  // @ts-expect-error
  await rast.transaction({ then: [{ set: { key: 'k' } }] });
  // @ts-expect-error
  await rast.transaction({ then: [{ put: { key: 'k', value: 'v', tll: '30s' } }] });
  // @ts-expect-error
  await rast.transaction({ if: [{ key: 'k', value: { gte: 5 } }] });
}
