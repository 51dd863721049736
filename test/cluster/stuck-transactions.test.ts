import { expect, test } from 'vitest';
import { decisionRefusal } from '../../cluster/stuck-transactions.ts';
import { nodeStatus } from '../support/node-status.ts';

const uuid = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
const gtid = `${uuid}:9`;

function stopped(kind: string) {
  const standstill = { gtid, kind, number: 1032, error: '', statement: '', isReplayed: false };
  const mysql = { role: 'replica', version: '8.4.2', gtidExecuted: `${uuid}:1-8`, standstill };
  return nodeStatus({ node: 'n3', mysql });
}

function past(role: string, version = '8.4.2') {
  return nodeStatus({ node: 'n1', mysql: { role, version, gtidExecuted: `${uuid}:1-9` } });
}

test('a transaction can be replaced if only the primary, or another version, could apply it', () => {
  expect(decisionRefusal(gtid, [stopped('data')])).toBeNull();
  expect(decisionRefusal(gtid, [stopped('data'), past('primary')])).toBeNull();
  expect(decisionRefusal(gtid, [stopped('server'), past('replica', '8.0.33')])).toBeNull();
});

test('the fault of one replica, or a full disk, is no reason to change a transaction', () => {
  expect(decisionRefusal(gtid, [stopped('data'), past('replica')])).toContain('n3 can be repaired');
  expect(decisionRefusal(gtid, [stopped('passing')])).toContain('no node has stopped');
  expect(decisionRefusal(`${uuid}:10`, [stopped('data')])).toContain('no node has stopped');
});
